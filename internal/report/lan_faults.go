package report

import (
	"rhid/cluster"
	"rhid/internal/alarm"
	"rhid/internal/api/control"
)

// blameRouters names the routers as the cause of an outage, if an announcing node has found a fault of its LAN.
func (s *Snapshot) blameRouters(alarms []control.Alarm) {
	for i := range alarms {
		a := &alarms[i]
		if a.Code != control.AlarmClientsFailing && a.Code != control.AlarmUnreachable {
			continue
		}
		for n := range s.liveNodes {
			if fault := describeLANFault(n.Service(a.Service).LANFault, n.Site); fault != "" {
				a.Cause = alarm.CauseRouters
				a.Detail = fault + "; " + a.Detail
				break
			}
		}
	}
}

// describeLANFault returns "" if there is no fault, or one that only a later release knows.
func describeLANFault(fault cluster.LANFault, site string) string {
	switch fault {
	case cluster.GatewayLost:
		return "the hosts' gateway in site " + site + " forwards nothing"
	case cluster.RoutesLost:
		return "the routers of site " + site + " have no OSPF routes for the hosts' LAN"
	default:
		return ""
	}
}
