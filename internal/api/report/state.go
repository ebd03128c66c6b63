package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"rhid/announce/bgp"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

// States returns a lookup of each service's state, which is "" for an unknown name.
func States(s *Snapshot) func(service string) control.ServiceState {
	var byName map[string]*Service // built at the first use: most snapshots have no alarm to describe
	return func(name string) control.ServiceState {
		if byName == nil {
			byName = make(map[string]*Service, len(s.Services))
			for i := range s.Services {
				byName[s.Services[i].Model.Name] = &s.Services[i]
			}
		}
		if r := byName[name]; r != nil {
			return s.service(r, nil).State
		}
		return ""
	}
}

// isCutOff reports whether this node reaches neither a peer nor a router, and so knows nothing about the clients.
func (s *Snapshot) isCutOff() bool {
	return s.View != nil && s.View.Certainty == cluster.Isolated && len(s.Neighbours) > 0 &&
		!slices.ContainsFunc(s.Neighbours, func(n bgp.NeighbourStatus) bool { return n.State == Established })
}

// isStillForwarded reports that probes reach an announcing node although no router has a session, as in a graceful restart.
func (s *Snapshot) isStillForwarded(r *Service) bool {
	paths := s.Paths(r)
	holders := s.holders(r)
	announces := func(node string) bool {
		return slices.ContainsFunc(holders, func(h control.Holder) bool { return h.Node == node })
	}
	return len(paths) > 0 && !slices.ContainsFunc(paths, func(p control.Path) bool {
		return p.State != control.PathReached || !slices.ContainsFunc(p.Nodes, announces)
	})
}

// assess returns the state of a service for its clients, and why it is not up.
func (s *Snapshot) assess(r *Service, v *control.Service) (control.ServiceState, string) {
	switch {
	case s.Shadow != nil:
		return control.StateUnverified, "shadow mode"
	case s.isCutOff():
		return control.StateUnverified, "this node is cut off"
	case !slices.ContainsFunc(v.Holders, control.Holder.Reached) && !s.isStillForwarded(r):
		return assessUnrouted(r)
	}
	if keepsFailedRoute(r) {
		if mayBeServedByUnheardNode(r) {
			return control.StateUnverified, "clients go to a node that this one cannot hear"
		}
		return control.StateDown, "it fails on every node"
	}
	if state, why := assessClients(r, v); state != "" {
		return state, why
	}
	weakness := weaknessOf(r, v)
	switch {
	case len(v.Paths) > 0 && !isProbed(v.Paths):
		return control.StateUnverified, cmp.Or(weakness, "no probe confirms it")
	case weakness != "":
		return control.StateDegraded, weakness
	}
	return control.StateUp, ""
}

// assessUnrouted is assess for a service that no live node has a route of.
func assessUnrouted(r *Service) (control.ServiceState, string) {
	switch {
	case r.Plan.Wanted == 0 && len(r.Plan.Candidates) > 0:
		return control.StateDown, "drained by an operator"
	case r.Plan.Defers():
		return control.StateUnverified, "a silent node has the route"
	case r.Short.IsZero() || r.State.Code == services.CodeRefused:
		return control.StateUnverified, "the active node is not known yet"
	default:
		return control.StateDown, "no node announces it"
	}
}

// isProbed reports whether probes confirm each VIP from at least one site. One site is enough, because another site
// may have no live node to probe from.
func isProbed(paths control.Paths) bool {
	return !slices.ContainsFunc(paths.ByVIP(), func(vip control.Paths) bool {
		return !slices.ContainsFunc(vip, func(p control.Path) bool { return p.State == control.PathReached || p.ServiceVerified })
	})
}

// downIf returns the state of a service with failing clients: down if they fail everywhere, and degraded otherwise.
func downIf(everywhere bool) control.ServiceState {
	if everywhere {
		return control.StateDown
	}
	return control.StateDegraded
}

// assessClients returns the state of a service whose clients or probes fail, and why. It returns "" if nothing shows
// a failure. The service is down only if nothing shows that any client is served.
func assessClients(r *Service, v *control.Service) (control.ServiceState, string) {
	onlyPort := len(r.Model.Conf.Ports) <= 1
	if i := slices.IndexFunc(v.Clients, isOutage); i >= 0 {
		c := &v.Clients[i]
		return downIf(len(v.Holders) == 1 && onlyPort), fmt.Sprintf("connections fail at %s", c.Node)
	}
	works := slices.ContainsFunc(v.Paths, func(p control.Path) bool { return p.State == control.PathReached && (p.Port == 0 || !onlyPort) })
	if i := slices.IndexFunc(v.Paths, func(p control.Path) bool { return p.State == control.PathUnreachable && !p.SoleObserver }); i >= 0 {
		p := &v.Paths[i]
		if p.Port != 0 {
			return downIf(!works && onlyPort), fmt.Sprintf("port %d is unreachable", p.Port)
		}
		return downIf(!works), "unreachable from " + cmp.Or(p.Site, strings.Join(p.UnreachableFrom, ", "))
	}
	if !r.Unreachable.IsZero() {
		return downIf(!works), "unreachable; trying another node"
	}
	if i := slices.IndexFunc(v.Paths, func(p control.Path) bool { return p.SoleObserver }); i >= 0 {
		return control.StateUnverified, "the probes of " + v.Paths[i].UnreachableFrom[0] + " are lost"
	}
	if i := slices.IndexFunc(v.Paths, func(p control.Path) bool { return p.Port != 0 }); i >= 0 && !r.RefusedSince.IsZero() {
		return downIf(onlyPort), fmt.Sprintf("nothing listens on port %d", v.Paths[i].Port)
	}
	return "", ""
}

// weaknessOf says why a service whose clients are served is degraded, or returns "".
func weaknessOf(r *Service, v *control.Service) string {
	active := len(slices.DeleteFunc(slices.Clone(v.Holders), func(h control.Holder) bool { return !h.Reached() }))
	standsBy := func(c services.Candidate) bool { return c.Alive && !c.Chosen && c.Fitness >= services.Trial }
	switch {
	case active == 0:
		return "no router has a session"
	case active < r.Plan.Wanted:
		return fmt.Sprintf("%d of %d nodes are active", active, r.Plan.Wanted)
	case active == 1 && len(r.Plan.Candidates) > 1 && !slices.ContainsFunc(r.Plan.Candidates, standsBy):
		return "no standby"
	case slices.ContainsFunc(v.Handovers, func(h control.Handover) bool { return h.State == string(cluster.HandoverBackup) }):
		return "a site uses a backup route"
	}
	return ""
}

func (s *Snapshot) roles(r *Service, v *control.Service) map[string]control.Role {
	roles := make(map[string]control.Role, len(r.Plan.Candidates))
	for i := range r.Plan.Candidates {
		c := &r.Plan.Candidates[i]
		announces := slices.ContainsFunc(v.Holders, func(h control.Holder) bool { return h.Node == c.Node })
		backup := slices.ContainsFunc(v.Handovers, func(h control.Handover) bool {
			return h.Node == c.Node && strings.HasSuffix(h.State, string(cluster.HandoverBackup))
		})
		roles[c.Node] = roleOf(c, announces && (c.Chosen || backup), announces, s.hasLeft(c.Node))
	}
	return roles
}

func (s *Snapshot) hasLeft(node string) bool {
	left := func(n cluster.NodeView) bool { return n.Name == node && n.Liveness == cluster.Left }
	return s.View != nil && slices.ContainsFunc(s.View.Nodes, left)
}

func roleOf(c *services.Candidate, active, announces, stopped bool) control.Role {
	switch {
	case stopped:
		return control.RoleDrained
	case !c.Alive && c.Chosen: // the routers still have its route
		return control.RoleActive
	case !c.Alive, c.Fitness == services.Out:
		return control.RoleFailed
	case active:
		return control.RoleActive
	case announces:
		return control.RoleHandingOver
	case c.Fitness == services.Drained, c.IsDrained(), c.Reason.Code == services.CodeMaintenance:
		return control.RoleDrained
	case c.Fitness == services.Stuck && c.Reason.Code != services.CodeSettling:
		return control.RoleFailed
	case c.Fitness == services.Ready:
		return control.RoleStandby
	default:
		return control.RoleHeldDown
	}
}
