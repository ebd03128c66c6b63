package failover

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

// routers is what this node knows about its routers and local routing daemons.
type routers struct {
	sessions     SessionsObserved
	hadSession   bool // some service has had enough sessions
	daemonFaults RoutingDaemonsObserved
	kernel       KernelRoutesObserved

	received   map[netip.Prefix][]ReceivedRoute
	reflecting map[string]bool           // routers that have advertised another node's route, by address
	routesFrom map[string]int            // received routes, by the peer that originates them
	shared     map[string][]sharedRouter // by node; only nodes whose routers are all peers of this node too
}

// sharedRouter is a router of another node that this node also has a session with.
type sharedRouter struct {
	conf    config.Router // as the other node has it
	address string        // of this node's session
}

func newRouters() routers {
	return routers{received: map[netip.Prefix][]ReceivedRoute{}, reflecting: map[string]bool{}, routesFrom: map[string]int{}}
}

// sharedRouters matches routers by address, or by name within a site. A daemon on another node's host is never shared.
func sharedRouters(m *model.Model) map[string][]sharedRouter {
	shared := make(map[string][]sharedRouter, len(m.Config.Nodes))
	for _, node := range m.Config.Nodes {
		for _, r := range m.Config.RoutersOf(node.Name) {
			i := slices.IndexFunc(m.Routers, func(own *model.Router) bool {
				sameAddress := r.Address.IsValid() && own.Conf.Address == r.Address
				return sameAddress || own.Conf.Name == r.Name && node.Site == m.Self.Site
			})
			if onOtherHost := node.Name != m.Self.Name && node.SharesHost(&r); i < 0 || onOtherHost {
				delete(shared, node.Name)
				break
			}
			shared[node.Name] = append(shared[node.Name], sharedRouter{r, m.Routers[i].Place})
		}
	}
	return shared
}

func (e *Engine) applySessions(sessions SessionsObserved) {
	// Connection attempts move Since of a session that is down, which affects no election.
	same := maps.EqualFunc(e.routers.sessions, sessions, func(a, b Session) bool { return a == b || !a.Established && !b.Established })
	if e.routers.sessions = sessions; !same {
		e.countSessions()
		e.markAllDirty()
	}
}

func (e *Engine) applyDaemonFaults(faults RoutingDaemonsObserved) {
	if !slices.Equal(e.routers.daemonFaults, faults) {
		e.routers.daemonFaults = faults
		e.markAllDirty()
	}
}

// countSessions finds the services that have min_neighbours sessions, or all that are configured for them.
func (e *Engine) countSessions() {
	all := e.node.Config().RoutersOf(e.node.Self())
	for _, s := range e.local {
		s.export.sessionShortage = cmp.Or(e.sessionShortage(s, all, true), e.sessionShortage(s, all, false))
		enough := s.export.sessionShortage == ""
		e.routers.hadSession = e.routers.hadSession || enough && s.view.Via(model.ViaBGP)
		if enough && !s.export.hadRouter {
			s.export.hadRouter = true
			s.tracker.Distrust(e.node.Now) // another node may have taken over while this one had no session
		}
		if enough != s.export.hasSessions {
			s.export.hasSessions = enough
			s.resetExportTimer(e.node.Self())
		}
	}
}

// sessionShortage says why a service's IPv4 or IPv6 routes have too few sessions, or returns "".
func (e *Engine) sessionShortage(s *service, all []config.Router, ipv4 bool) string {
	if !slices.ContainsFunc(s.Model.Conf.VIPs, func(vip netip.Prefix) bool { return vip.Addr().Is4() == ipv4 }) {
		return ""
	}
	configured, established, family := 0, 0, ""
	for i := range all {
		if s.Model.AnnouncesTo(&all[i], ipv4) {
			configured++
		}
	}
	for _, r := range e.node.Model.Routers {
		session := e.routers.sessions[r.Place]
		negotiated, name := session.IPv6, " for IPv6"
		if ipv4 {
			negotiated, name = session.IPv4, " for IPv4"
		}
		switch {
		case !session.Established || !r.Conf.Tells(s.Model.Conf.Of()):
		case negotiated && s.Model.AnnouncesTo(&r.Conf, ipv4):
			established++
		default:
			family = name
		}
	}
	switch needed := e.node.Model.MinNeighbours; {
	case established >= min(needed, configured):
		return ""
	case needed > 1:
		return fmt.Sprintf("BGP sessions established%s: %d, min_neighbours is %d", family, established, needed)
	default:
		return "no BGP session is established" + family
	}
}

// noRouterReason says why this node cannot export a service's routes. Its Code is empty if it can.
func (e *Engine) noRouterReason(s *service) services.Reason {
	for _, fault := range e.routers.daemonFaults {
		affected := func(vip netip.Prefix) bool { return inFamilies(vip, fault.IPv4, fault.IPv6) }
		if s.view.Via(model.ViaKernel) && slices.ContainsFunc(s.Model.Conf.VIPs, affected) {
			return services.Reason{Code: services.CodeNoRouter, Evidence: fault.Reason}
		}
	}
	connecting := !e.routers.hadSession && e.node.Fresh()
	needsSessions := e.node.Clustered() && s.view.Via(model.ViaBGP)
	if !needsSessions || s.export.hasSessions || connecting {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeNoRouter, Evidence: s.export.sessionShortage}
}

func inFamilies(vip netip.Prefix, ipv4, ipv6 bool) bool {
	if vip.Addr().Is4() {
		return ipv4
	}
	return ipv6
}
