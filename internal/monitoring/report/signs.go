package report

import (
	"cmp"
	"slices"
	"time"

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

// The codes of the signs that never become an alarm. The page has a sentence for each, with the key fault.CODE.
const (
	SignNodeStopped  = "node-stopped"
	SignNodeStopping = "node-stopping"
	SignNodeUnheard  = "node-unheard"
	SignCheckFails   = "check-fails"
	SignNameSiteDown = "name-site-down"
)

// Tables is what the status page shows of the whole cluster.
type Tables struct {
	Now       time.Time
	Status    *control.Status
	Nodes     []control.Node
	Explained map[string]*control.Explanation // by service
	Reports   []NodeReport
	Servers   []control.Server
	Early     []control.Alarm // see Early
}

// NodeReport is the local report of one node.
type NodeReport struct {
	*Local

	Node string
}

// Signs returns the signs that the alarms lack, the most telling first.
func (t *Tables) Signs(alarms []control.Alarm) (signs []control.Alarm) {
	// A node that the others refuse knows too little about them, and its own alarm says why.
	if t.Status.State == "starting" || t.hasReason(t.Status.Node, services.CodeRefused) {
		return nil
	}
	known := map[string]bool{}
	for i := range alarms {
		known[alarms[i].ID()] = true
	}
	for _, sign := range slices.Concat(t.Early, t.routerSigns(), t.nodeSigns(), t.serverSigns(), t.checkSigns(), t.nameSigns()) {
		if sign.Node == t.Status.Node { // This node's own alarms name no node.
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
func (t *Tables) nodeSigns() (signs []control.Alarm) {
	for _, h := range t.Nodes {
		sign := control.Alarm{What: h.Name, Node: h.Name, Since: h.Since}
		switch {
		case h.Liveness == string(cluster.Left):
			sign.Code = SignNodeStopped
		case h.Liveness == string(cluster.Unknown) && IsSilent(t.Nodes, h.Site): // The site was lost before this node started.
			sign = control.Alarm{Code: control.AlarmNodeDead, What: h.Name}
			sign.AffectedNode = h.Name
			sign.Cause = alarm.CauseSiteLost
		case h.Liveness == string(cluster.Unknown):
			sign.Code = SignNodeUnheard
		case t.hasReason(h.Name, services.CodeStopping):
			sign.Code = SignNodeStopping
			sign.Since = t.Now
		default:
			continue
		}
		signs = append(signs, sign)
	}
	return signs
}

// IsSilent reports whether a site has several nodes, and this node has heard from none of them since its start.
func IsSilent(all []control.Node, site string) bool {
	nodes := slices.DeleteFunc(slices.Clone(all), func(h control.Node) bool { return h.Site != site })
	return len(nodes) > 1 && !slices.ContainsFunc(nodes, func(h control.Node) bool { return h.Liveness != string(cluster.Unknown) })
}

// hasReason reports whether the election of some service has a reason for a running node.
func (t *Tables) hasReason(node string, code services.Code) bool {
	for _, e := range t.Explained {
		if c := e.Decision.Candidate(node); c.Alive && c.Reason.Code == code {
			return true
		}
	}
	return false
}

// routerSigns returns the BGP and BFD sessions that are down.
func (t *Tables) routerSigns() (signs []control.Alarm) {
	for _, h := range t.Reports {
		if t.hasReason(h.Node, services.CodeStopping) { // It closes its sessions itself.
			continue
		}
		for _, r := range h.Routers {
			sign := control.Alarm{What: r.Name, Node: h.Node, Since: t.Now, AlarmFields: control.AlarmFields{Router: r.Name}}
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
func (t *Tables) serverSigns() (signs []control.Alarm) {
	for i := range t.Servers {
		s := &t.Servers[i]
		for _, at := range s.Nodes {
			if at.State == checks.ServerDown && len(s.Services) > 0 {
				signs = append(signs, control.Alarm{
					Code: control.AlarmServerDown, What: s.Title(), Service: s.Services[0], Node: at.Node, Since: t.Now,
				})
			}
		}
	}
	return signs
}

// checkSigns returns the health checks that are down on a node that can serve nevertheless, such as that of one server in a pool.
func (t *Tables) checkSigns() (signs []control.Alarm) {
	for i := range t.Status.Services {
		s := &t.Status.Services[i]
		for _, h := range t.Reports {
			if role := s.Roles[h.Node]; role != control.RoleActive && role != control.RoleStandby {
				continue
			}
			for _, check := range h.Checks[s.Name] {
				if check.State == checks.Down {
					signs = append(signs, control.Alarm{Code: SignCheckFails, What: check.ID, Service: s.Name, Node: h.Node, Since: t.Now})
				}
			}
		}
	}
	return signs
}

// nameSigns returns the DNS names that are down in some site.
func (t *Tables) nameSigns() (signs []control.Alarm) {
	isDown := func(site control.DNSSite) bool { return site.State == policy.Down }
	for _, n := range cmp.Or(t.Status.DNS, &control.DNS{}).Names {
		if slices.ContainsFunc(n.Sites, isDown) {
			signs = append(signs, control.Alarm{Code: SignNameSiteDown, What: n.Name, Since: t.Now})
		}
	}
	return signs
}
