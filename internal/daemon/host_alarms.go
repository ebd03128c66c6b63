package daemon

import (
	"net/netip"
	"slices"

	"rhid/announce/kernel"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
)

// reversePathProblems checks rp_filter, which applies to IPv4 only.
func reversePathProblems(m *model.Model) []string {
	isIPv4 := func(vip netip.Prefix) bool { return vip.Addr().Is4() }
	if !slices.ContainsFunc(m.Services, func(s *model.Service) bool { return slices.ContainsFunc(s.Conf.VIPs, isIPv4) }) {
		return nil
	}
	var addresses []netip.Addr
	var interfaces []string
	for _, router := range m.Routers {
		if router.Conf.Interface != "" {
			interfaces = append(interfaces, router.Conf.Interface)
		} else {
			addresses = append(addresses, router.Conf.Address)
		}
	}
	return kernel.CheckReversePathFilter(addresses, interfaces)
}

// checkWarnings returns an alarm for each exec check that exits 1 and is up only by the default of warning_is.
func (d *Daemon) checkWarnings(m *model.Model) []control.Alarm {
	var alarms []control.Alarm
	for i := range m.Specs {
		spec := &m.Specs[i]
		if _, lenient := slices.BinarySearch(m.Config.Written.LenientChecks, spec.Name); !lenient {
			continue
		}
		results := d.runner.Recent(spec.ID)
		if len(results) == 0 {
			continue
		}
		if last := results[len(results)-1]; last.OK && last.Warning {
			alarms = append(alarms, control.Alarm{
				Code: control.AlarmCheckWarning, What: spec.ID,
				Detail: "the command exits 1, which counts as up; set warning_is to fail or ok (" + last.Detail + ")",
			})
		}
	}
	return alarms
}
