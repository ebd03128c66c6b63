package web

import (
	"cmp"
	"slices"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
	"rhid/services"
)

// This file finds the signs: the faults that the page's tables show, and that have no alarm, or none yet. They have the form
// of alarms, and compete with those for the headline, so that the headline is never calmer than the tables. They are not
// listed under "Alarms", because they notify nobody.

// The codes of the signs that never become an alarm. Each has a sentence with the key fault.CODE.
const (
	signNodeStopped  = "node-stopped"
	signNodeStopping = "node-stopping"
	signNodeUnheard  = "node-unheard"
	signCheckFails   = "check-fails"
	signNameSiteDown = "name-site-down"
)

// signs returns the signs that the alarms lack, the most telling first.
func (v *view) signs(alarms []control.Alarm) (signs []control.Alarm) {
	// A node that the others refuse knows too little about them, and its own alarm says why.
	if !v.Known || v.hasReason(v.Node, services.CodeRefused) {
		return nil
	}
	known := map[string]bool{}
	for i := range alarms {
		known[alarms[i].ID()] = true
	}
	for _, sign := range slices.Concat(v.early, v.routerSigns(), v.nodeSigns(), v.serverSigns(), v.checkSigns(), v.nameSigns()) {
		if sign.Node == v.Node { // This node's own alarms name no node.
			sign.Node = ""
		}
		if !known[sign.ID()] {
			known[sign.ID()] = true
			signs = append(signs, sign)
		}
	}
	return signs
}

// nodeSigns returns the nodes that are stopping, or are not running although they have not failed.
func (v *view) nodeSigns() (signs []control.Alarm) {
	for _, h := range v.Hosts {
		sign := control.Alarm{What: h.Name, Node: h.Name, Since: h.Since}
		switch {
		case h.Liveness == string(cluster.Left):
			sign.Code = signNodeStopped
		case h.Liveness == string(cluster.Unknown) && v.isSilent(h.Site): // The site was lost before this node started.
			sign = control.Alarm{Code: control.AlarmNodeDead, What: h.Name}
			sign.AffectedNode = h.Name
			sign.Cause = alarm.CauseSiteLost
		case h.Liveness == string(cluster.Unknown):
			sign.Code = signNodeUnheard
		case v.hasReason(h.Name, services.CodeStopping):
			sign.Code = signNodeStopping
			sign.Since = v.Now
		default:
			continue
		}
		signs = append(signs, sign)
	}
	return signs
}

// isSilent reports whether a site has several nodes, and this node has heard from none of them since its start.
func (v *view) isSilent(site string) bool {
	nodes := slices.DeleteFunc(slices.Clone(v.Hosts), func(h column) bool { return h.Site != site })
	return len(nodes) > 1 && !slices.ContainsFunc(nodes, func(h column) bool { return h.Liveness != string(cluster.Unknown) })
}

// hasReason reports whether the election of some service has a reason for a running node.
func (v *view) hasReason(node string, code services.Code) bool {
	for _, e := range v.explained {
		if c := e.Decision.Candidate(node); c.Alive && c.Reason.Code == code {
			return true
		}
	}
	return false
}

// routerSigns returns the BGP and BFD sessions that are down.
func (v *view) routerSigns() (signs []control.Alarm) {
	for _, h := range v.Reports {
		if v.hasReason(h.Node, services.CodeStopping) { // It closes its sessions itself.
			continue
		}
		for _, r := range h.Routers {
			sign := control.Alarm{What: r.Name, Node: h.Node, Since: v.Now, AlarmFields: control.AlarmFields{Router: r.Name}}
			switch {
			case !r.Up():
				sign.Code = control.AlarmNeighbourDown
			case r.LacksBFD():
				sign.Code = control.AlarmBFDDown
			default:
				continue
			}
			signs = append(signs, sign)
		}
	}
	return signs
}

// serverSigns returns the servers that some node's HAProxy finds down.
func (v *view) serverSigns() (signs []control.Alarm) {
	for i := range v.allServers {
		s := &v.allServers[i]
		for _, at := range s.Nodes {
			if at.State == checks.ServerDown && len(s.Services) > 0 {
				signs = append(signs, control.Alarm{
					Code: control.AlarmServerDown, What: s.Title(), Service: s.Services[0], Node: at.Node, Since: v.Now,
				})
			}
		}
	}
	return signs
}

// checkSigns returns the health checks that are down on a node that can serve nevertheless, such as that of one server in a pool.
func (v *view) checkSigns() (signs []control.Alarm) {
	for i := range v.Status.Services {
		s := &v.Status.Services[i]
		for _, h := range v.Reports {
			if role := s.Roles[h.Node]; role != control.RoleActive && role != control.RoleStandby {
				continue
			}
			for _, check := range h.Checks[s.Name] {
				if check.State == checks.Down {
					signs = append(signs, control.Alarm{Code: signCheckFails, What: check.ID, Service: s.Name, Node: h.Node, Since: v.Now})
				}
			}
		}
	}
	return signs
}

// nameSigns returns the DNS names that are down in some site.
func (v *view) nameSigns() (signs []control.Alarm) {
	isDown := func(site control.DNSSite) bool { return site.State == policy.Down }
	for _, n := range cmp.Or(v.DNS, &control.DNS{}).Names {
		if slices.ContainsFunc(n.Sites, isDown) {
			signs = append(signs, control.Alarm{Code: signNameSiteDown, What: n.Name, Since: v.Now})
		}
	}
	return signs
}
