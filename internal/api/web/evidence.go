package web

import (
	"cmp"
	"slices"

	"rhid/cluster"
	"rhid/internal/api/control"
)

const maxPathRows = 4 // VIPs of one service in the map

// PathRows returns the probe results under a service in the map, unreachable VIPs first.
// Each row has one entry for each of view.Sites, in that order.
func (r row) PathRows() []control.Paths {
	rows := r.Service.Paths.ByVIP()
	urgency := func(paths control.Paths) float64 { return boolValue(paths.Has(control.PathUnreachable)) }
	slices.SortStableFunc(rows, func(a, b control.Paths) int { return cmp.Compare(urgency(b), urgency(a)) })
	return rows[:min(len(rows), maxPathRows)]
}

// OmittedVIPs counts the VIPs that PathRows leaves out.
func (r row) OmittedVIPs() int { return max(0, len(r.Service.Paths.ByVIP())-maxPathRows) }

// summarisePaths counts the verified services, including those that the page does not list.
func (v *view) summarisePaths() {
	for i := range v.Status.Services {
		switch v.Status.Services[i].Paths.Verification() {
		case control.ServiceVerified:
			v.ServiceVerified++
			v.Verified++
		case control.RouteVerified:
			v.Verified++
		case control.Unverified:
		}
	}
}

// handoverWord labels a node in the map that announces without being elected.
func handoverWord(state cluster.Handover) string {
	switch state {
	case cluster.HandoverBackup, cluster.HandoverColdStartBackup:
		return "backup"
	case cluster.HandoverBlocked:
		return "blocked"
	default:
		return "leaving"
	}
}
