package report

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
	"rhid/internal/sys/prose"
)

// addressesOf returns the addresses by which clients reach a service that has no VIP.
func (s *Snapshot) addressesOf(r *Service) policy.ServiceAddresses {
	if s.DNS.Table == nil {
		return policy.ServiceAddresses{}
	}
	return s.DNS.Table.Services[r.Model.Conf.Of()]
}

// addressEvidence returns the evidence of a service that has no VIP: one entry for each address that its names give out.
func (s *Snapshot) addressEvidence(r *Service, holders []control.Holder) (all []control.Evidence) {
	for _, test := range s.addressesOf(r).InUse {
		e := control.Evidence{VIP: netip.PrefixFrom(test.Address, test.Address.BitLen()), Port: int(test.Port)}
		switch {
		case test.Answers():
			e.State = control.StateUp
			e.Basis = control.BasisAddressProbe
			for _, h := range holders {
				e.Nodes = append(e.Nodes, h.Node)
			}
		case test.Finding == policy.Unreachable:
			e.State = control.StateDown
			e.Basis = control.BasisProbesLost
		default:
			e.State = control.StateUnverified
			e.Basis = control.BasisAddressUntested
		}
		all = append(all, e)
	}
	if all == nil {
		return []control.Evidence{{State: control.StateUnverified, Basis: control.BasisChanging}}
	}
	return all
}

// addressAlarms returns an alarm for each address that has stopped answering, unless its site or its link is the cause.
// A site that cannot tell whether its own way out is at fault gets one alarm, and the addresses none.
func (d *DNS) addressAlarms() (alarms []control.Alarm) {
	const mostNames = 3
	var lost []*policy.AddressTest
	names := map[netip.Addr][]string{}
	blind := map[string]*policy.AddressTest{}
	for _, zone := range d.Table.Zones {
		for i := range zone.Names {
			name := &zone.Names[i]
			for j := range name.Tests {
				switch test := &name.Tests[j]; {
				case test.Explained:
				case test.Finding == policy.Unreachable:
					if names[test.Address] == nil {
						lost = append(lost, test)
					}
					names[test.Address] = append(names[test.Address], strings.TrimSuffix(policy.FQDN(name.Name, zone.Zone), "."))
				case test.Finding == policy.NoWayOut:
					for _, site := range test.From {
						blind[site] = cmp.Or(blind[site], test)
					}
				}
			}
		}
	}
	for _, test := range lost {
		detail := test.Describe() + "; it is the address in site " + test.Site + " of " + prose.List(names[test.Address], mostNames)
		alarms = append(alarms, control.Alarm{Code: control.AlarmDNSAddressDown, What: test.Address.String(), Detail: detail})
	}
	for site, test := range blind {
		detail := fmt.Sprintf("port %d of %s in site %s does not answer its address probes, and it cannot tell whose fault that is; "+
			"no answer changes", test.Port, test.Address, test.Site)
		alarms = append(alarms, control.Alarm{Code: control.AlarmDNSNoWayOut, What: site, Detail: detail})
	}
	slices.SortFunc(alarms, func(a, b control.Alarm) int { return cmp.Or(cmp.Compare(a.Code, b.Code), cmp.Compare(a.What, b.What)) })
	return alarms
}
