package export

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// This file finds whether this node has enough routers to export a service's routes to.

// CountSessions records whether the service has `min_neighbours` BGP sessions, or all the sessions that are configured for it. The argument
// `routers` has this node's configured routers. The result is true when a service that has had no router gets enough sessions.
func (s *Verifier) CountSessions(routers []config.Router, sessions map[string]observed.Session) (first bool) {
	s.sessionShortage = cmp.Or(sessionShortage(s.view, routers, sessions, true), sessionShortage(s.view, routers, sessions, false))
	enough := s.sessionShortage == ""
	isUp := func(r *model.Router) bool { return sessions[r.Place].Established }
	s.anySession = enough || slices.ContainsFunc(s.view.Node.Model.Routers, isUp)
	if enough && s.view.Via(model.ViaBGP) {
		s.table.hadSession = true
		s.table.firstSessionAt = cmp.Or(s.table.firstSessionAt, s.view.Node.Now)
	}
	if s.hasSessions && !enough {
		s.forgetFailedSetup()
	}
	if enough != s.hasSessions {
		s.hasSessions = enough
		s.retryMoves = false
		s.Timers.Reset(s.view.Node.Self())
	}
	first = enough && !s.hadRouter
	s.hadRouter = s.hadRouter || enough
	return first
}

// RouterWasGivenUp records that this node treats its router as lost because the router fails the clients. The node then counts as having
// had a router, even if it has never seen a session or adjacency, so the loss is a failure and not part of the start-up.
func (s *Verifier) RouterWasGivenUp() { s.hadRouter = true }

// forgetFailedSetup treats a node that loses its first session within SessionSetup (1 s) as one that has had none yet.
//
// FRR recreates a neighbour's BFD session when the first BGP session tells FRR the interface, and that resets BGP. If this counted as a
// failure, a standby would start with the service, and the fail-back would later move every client.
func (s *Verifier) forgetFailedSetup() {
	if s.view.Node.Now.Sub(s.table.firstSessionAt) < timing.SessionSetup {
		s.table.hadSession = false
		s.hadRouter = false
	}
}

// sessionShortage says why a service's IPv4 or IPv6 routes have too few sessions, or returns "".
func sessionShortage(v *view.Service, routers []config.Router, sessions map[string]observed.Session, ipv4 bool) string {
	if !slices.ContainsFunc(v.VIPs(), func(vip netip.Prefix) bool { return vip.Addr().Is4() == ipv4 }) {
		return ""
	}
	configured := 0
	established := 0
	family := ""
	for i := range routers {
		if v.Model.AnnouncesTo(&routers[i], ipv4) {
			configured++
		}
	}
	for _, r := range v.Node.Model.Routers {
		session := sessions[r.Place]
		negotiated := session.IPv6
		name := " for IPv6"
		if ipv4 {
			negotiated = session.IPv4
			name = " for IPv4"
		}
		if !session.Established || !r.Conf.Tells(v.Model.Conf.Of()) {
			continue
		}
		if negotiated && v.Model.AnnouncesTo(&r.Conf, ipv4) {
			established++
		} else {
			family = name
		}
	}
	switch needed := v.Node.Model.MinNeighbours; {
	case established >= min(needed, configured):
		return ""
	case needed > 1:
		return fmt.Sprintf("BGP sessions established%s: %d, min_neighbours is %d", family, established, needed)
	default:
		return "no BGP session is established" + family
	}
}

// Disconnected reports whether no route of the service can get to any router.
func (s *Verifier) Disconnected() bool {
	exportable := func(vip netip.Prefix) bool {
		return !slices.ContainsFunc(s.table.daemonFaults, func(fault DaemonFault) bool { return fault.affects(vip) })
	}
	overBGP := s.view.Via(model.ViaBGP)
	overKernel := s.view.Via(model.ViaKernel)
	connected := (overBGP && s.anySession) || (overKernel && slices.ContainsFunc(s.view.VIPs(), exportable))
	return (overBGP || overKernel) && !connected
}

func (f DaemonFault) affects(vip netip.Prefix) bool {
	return (f.IPv4 && vip.Addr().Is4()) || (f.IPv6 && vip.Addr().Is6())
}

// noRouter says why this node has no router for the service. The Code is empty if it has one, and also while a node that
// has just started waits for its first session.
func (s *Verifier) noRouter() services.Reason {
	for _, fault := range s.table.daemonFaults {
		if s.view.Via(model.ViaKernel) && slices.ContainsFunc(s.view.VIPs(), fault.affects) {
			return services.Reason{Code: services.CodeNoRouter, Evidence: fault.Reason}
		}
	}
	node := s.view.Node
	connecting := !s.table.hadSession && node.Fresh()
	needsSessions := node.Clustered() && s.view.Via(model.ViaBGP)
	if !needsSessions || s.hasSessions || connecting {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeNoRouter, Evidence: s.sessionShortage}
}
