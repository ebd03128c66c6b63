package evidence

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"rhid/cluster"
	"rhid/internal/failover/recovery"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// observations merges the probe results of all nodes, for the recovery.
type observations struct{ reachability }

func isLoss(p cluster.Path) bool { return p.Suspect || p.Unreachable }

// mayBeDark reports a loss that is confirmed, or that nothing has contradicted yet.
func mayBeDark(p cluster.Path) bool {
	return !p.SoleObserver && (p.Unreachable || (p.Suspect && !p.Filtered))
}

// HasLoss reports that some node has lost probes where they are known to pass.
func (s *Service) HasLoss() bool { return s.losses > 0 }

// ForRecovery also returns the VIPs whose loss this node's route may cause. order is that of the last election.
func (s *Service) ForRecovery(own *Own, order *services.Decision) (e recovery.Evidence, suspected []netip.Prefix) {
	o := observations{reachability{&s.sources, own}}
	troubled := false
	e.Reached = true
	e.Delivered = true
	for _, vip := range s.view.VIPs() {
		found := o.reportsAbout(vip)
		troubled = troubled || found.troubled
		e.Dark = e.Dark || found.dark
		e.Reached = e.Reached && found.works
		e.Delivered = e.Delivered && !s.paths[vip].selectedSince.IsZero()
		if found.works && found.unreachedFrom != "" && own.Act.Rank == 0 {
			e.Unreached = fmt.Sprintf("%s was unreachable from %s, although the routers had a path there", vip, found.unreachedFrom)
		}
		if !found.works && found.suspected && own.Act.Announcing() {
			suspected = append(suspected, vip)
			e.Fault = cmp.Or(e.Fault, o.fault(vip, &found))
		}
	}
	e.Works = !troubled && s.unheardLossSince.IsZero()
	e.Replaces = slices.ContainsFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool {
		return s.isNeighbour(peer.Name) && isLeavingBackup(order, peer.Name, new(peer.Service(s.view.Name)))
	})
	o.addTurn(&e, order)
	o.addPeers(&e)
	return e, suspected
}

// reports is what all nodes find at one VIP, as far as it concerns this node.
type reports struct {
	troubled, dark bool
	works          bool     // a peer reaches the service here, or may
	suspected      bool     // a node has lost it, and its probes may be routed here
	observers      []string // those that have confirmed that
	port           uint16   // that is lost, although their path probes arrive
	unreachedFrom  string   // a dark node of another site
}

func (o observations) reportsAbout(vip netip.Prefix) (r reports) {
	for node, path := range o.allPaths(vip) {
		arrives := slices.Contains(path.Nodes, o.view.Node.Self())
		nowhere := len(path.Nodes) == 0
		if !isLoss(path) || path.SoleObserver {
			r.works = r.works || o.mayBeServedHere(node, &path)
			continue
		}
		// Another site may lack a path, or may not have this node's route yet. Script: lone-node-keeps-its-site.
		aboutThisRoute := path.Suspect && (arrives || (nowhere && (o.isNeighbour(node) || o.paths[vip].routeLost())))
		if !o.hasRoutes(node) || (!aboutThisRoute && !o.isNeighbour(node) && !o.net.probes.byNode[node].routed()) {
			continue
		}
		r.troubled = r.troubled || mayBeDark(path)
		r.dark = r.dark || path.Unreachable
		r.suspected = r.suspected || aboutThisRoute
		switch {
		case !path.Unreachable, !path.Suspect, o.isStepDownFutile(node, vip): // a router forwards nothing. Script: router-stalls.
		case aboutThisRoute:
			r.observers = append(r.observers, node)
			if arrives {
				r.port = path.Port
			}
		case o.needsAnotherActiveNode(node, &path):
			r.unreachedFrom = node
		}
	}
	return r
}

// isStepDownFutile reports that this node's router forwards nothing, and that a step-down
// would elect a node behind the same router. Scripts: router-stalls-beside-failed-site, router-stalls-for-good.
func (o observations) isStepDownFutile(observer string, vip netip.Prefix) bool {
	if !o.hasSilentRouter(vip) || o.net.OwnLinkDown() {
		return false
	}
	neighbourIsNext := o.localPeerReports(vip, func(p cluster.Path, _ string) bool { return p.Lost() && !p.Suspect })
	return neighbourIsNext || !isFit(new(o.view.PeerState(observer).State))
}

// mayBeServedHere reports that a peer reaches the service at this node, or at one that its probes do not name.
// Scripts: other-site-vouches-for-nobody, new-observer-clears-no-step-down.
func (o observations) mayBeServedHere(node string, path *cluster.Path) bool {
	peer := o.view.Node.Peer(node)
	unnamed := peer != nil && len(path.Nodes) == 0 && !o.view.PeerState(node).Announcing && o.view.SameScope(peer)
	works := !path.Lost() && (path.Service == cluster.ServiceVerified || !o.paths[path.VIP].knowsAllPorts())
	return peer != nil && works && (unnamed || slices.Contains(path.Nodes, o.view.Node.Self()))
}

// isNeighbour reports that a node is in this site, or uses this node's routers. It holds for this node too.
func (s *sources) isNeighbour(node string) bool {
	return !s.view.Node.IsRemote(node) || (s.bgp() != nil && s.bgp().shared[node] != nil)
}

// hasRoutes is false for a peer without a session, whose router may have no routes at all, unless
// this node knows better because it uses that router too. Script: observer-without-session.
func (o observations) hasRoutes(node string) bool {
	return o.view.PeerState(node).Code != services.CodeNoRouter || (o.bgp() != nil && o.bgp().shared[node] != nil)
}

// needsAnotherActiveNode is about a dark node of another site. If it is alone there, its own route has not brought its probes
// back, and its router cannot be asked, a filter is the likelier cause. Scripts: lone-standby-without-icmp, lone-site-cannot-back-up.
func (o observations) needsAnotherActiveNode(node string, path *cluster.Path) bool {
	peer := o.view.Node.Peer(node)
	inItsSite := func(other *cluster.NodeView) bool { return other.Site == peer.Site }
	if peer == nil || (!o.view.SameScope(peer) && slices.ContainsFunc(o.view.Announcers(), inItsSite)) {
		return false
	}
	state := peer.Service(o.view.Name)
	routerAgrees := len(path.Routers) > 0 && o.net.probes.byNode[node].routerSeen
	return !state.LastAttempt().Tried || state.Code == services.CodeSteppedDown || o.hasCompany(peer) || routerAgrees
}

func (o observations) hasCompany(peer *cluster.NodeView) bool {
	for other := range o.view.Node.LivePeers {
		if other != peer && other.Site == peer.Site {
			return true
		}
	}
	return !o.view.Node.IsRemote(peer.Name)
}

func (o observations) fault(vip netip.Prefix, found *reports) (f recovery.Fault) {
	path := o.paths[vip]
	subject := vip.String()
	if len(found.observers) > 1 {
		found.observers = slices.DeleteFunc(found.observers, func(node string) bool { return node == o.view.Node.Self() })
	}
	if len(found.observers) == 0 {
		return f
	}
	if found.port != 0 {
		subject = fmt.Sprintf("port %d of %s", found.port, vip)
	}
	f.VIP, f.Reason = vip, fmt.Sprintf("%s was unreachable here from %s", subject, strings.Join(found.observers, ", "))
	f.Arrived = found.port != 0 || !path.selectedSince.IsZero()
	if f.Arrived || o.net.OwnLinkDown() {
		f.CertainAt = timing.Latest(o.ownRouteSince().Add(o.settleTime()), path.selectedSince.Add(timing.RecoveryNoticed))
	}
	return f
}

// CountServed adds how many ports work in each site. own is what this node sees of its clients.
func (s *Service) CountServed(e *recovery.Evidence, own []cluster.ClientEvidence) {
	for _, vip := range s.view.VIPs() {
		s.countServed(vip, e, own)
	}
	e.Works = e.Works && e.Served > 0
}

// countServed goes by the worst probe result of a site, unless this node's clients show more.
func (s *sources) countServed(vip netip.Prefix, e *recovery.Evidence, own []cluster.ClientEvidence) {
	all := max(1, len(s.view.Model.Conf.Ports))
	bySite := map[string]int{}
	ownSite := s.view.Node.Model.Self.Site
	for node, path := range s.allPaths(vip) {
		served := all
		site := s.view.Node.SiteOf(node)
		switch {
		case mayBeDark(path) && len(path.LostPorts) == 0:
			served = 0
		case mayBeDark(path):
			served -= len(path.LostPorts)
		case path.Lost() && !path.Suspect:
			continue
		case node == s.view.Node.Self(): // a node's own probes do not test its ports
			served -= countPorts(own, vip, cluster.ClientsFailing)
		default:
			served -= countPorts(s.view.PeerState(node).Clients, vip, cluster.ClientsFailing)
		}
		if earlier, found := bySite[site]; found {
			served = min(served, earlier)
		}
		bySite[site] = max(0, served)
	}
	bySite[ownSite] = max(bySite[ownSite], min(all, countPorts(own, vip, cluster.ClientsServed)))
	for site, served := range bySite {
		e.Served += served
		if site != ownSite && s.net.hasPathToSite(site) {
			e.Failing += all - served
		}
	}
	e.SiteServed += bySite[ownSite]
}

func countPorts(clients []cluster.ClientEvidence, vip netip.Prefix, verdict cluster.ClientVerdict) (count int) {
	for _, c := range clients {
		if c.VIP == vip && c.Verdict == verdict {
			count++
		}
	}
	return count
}

func (o observations) addPeers(e *recovery.Evidence) {
	order := o.view.Model.Conf.Order
	for peer := range o.view.Node.Peers {
		state := peer.Service(o.view.Name)
		place := slices.Index(order, peer.Name)
		failed := state.Code == services.CodeSteppedDown || state.LastAttempt().Tried
		usable := peer.Liveness == cluster.Alive && state.IsExported() && !failed && o.net.hasPathTo(peer)
		if usable {
			e.OtherRouteAt = timing.Latest(e.OtherRouteAt, o.peer(peer.Name).announcingSince)
		}
		switch {
		case place < 0:
		case peer.Liveness != cluster.Alive:
			e.Unheard = e.Unheard || peer.Liveness != cluster.Left
		case !o.view.SameScope(peer):
			e.OtherScope = e.OtherScope || usable
		default:
			e.Peers = append(e.Peers, recovery.Peer{
				Attempt: state.LastAttempt(), Fit: isFit(&state.State),
				SteppedDown: state.Code == services.CodeSteppedDown, Announces: state.IsExported(),
				ActiveHere: state.IsExported() && state.Handover == cluster.HandoverNone && !o.view.Node.IsRemote(peer.Name),
				MayBackUp:  o.isNeighbour(peer.Name) && MayExport(&state.State) && slices.ContainsFunc(state.Paths, mayBeDark),
				Earlier:    place < slices.Index(order, o.view.Node.Self()),
			})
		}
	}
}

// isFit reports that a node could take the service over. One that is cut off can as soon as the active node has stepped down.
func isFit(state *services.State) bool {
	return (state.Fitness > services.Stuck && !state.Retrying && state.Code != services.CodeStopping) || state.Code == services.CodeCutOff
}
