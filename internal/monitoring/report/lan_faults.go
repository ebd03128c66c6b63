package report

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
)

// awaitRouters leaves out the critical alarms that begin with a fault of a LAN's routers, for as long as the nodes wait for those routers.
// A failover of the gateway ends such an outage, or else the other site does, so nobody has to act yet.
func (s *Snapshot) awaitRouters(r *Service, alarms []control.Alarm) []control.Alarm {
	lossTime := s.Model.Config.Cluster.LossTime
	if r.LANFaultAt.IsZero() || s.Now.Sub(r.LANFaultAt) >= 2*lossTime+timing.Turn {
		return alarms
	}
	return slices.DeleteFunc(alarms, func(a control.Alarm) bool {
		isOutage := a.Code == control.AlarmClientsFailing || a.Code == control.AlarmUnreachable
		stoodBefore := !a.Since.IsZero() && r.LANFaultAt.Sub(a.Since) >= lossTime
		return isOutage && !stoodBefore
	})
}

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
