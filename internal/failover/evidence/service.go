package evidence

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/pathprobe"
	"rhid/services"
)

// Service collects the evidence about one service.
type Service struct {
	sources

	UnreachableSince time.Time // when some node's path probes stopped reaching one of the VIPs

	rate      pathprobe.Rate
	changedAt time.Time // of the last change in who announces the service, or in a hint
}

// sources is what has been observed of a service, from which the rules of this package conclude.
type sources struct {
	view      *view.Service
	net       *Network
	paths     map[netip.Prefix]*vipPath
	peers     map[string]*peerRoute
	coldStart coldStart
	ownRank   rankHistory

	arrivals   arrivals
	fellSilent bool // see Own

	announcingSince, withdrawnAt time.Time // of this node's route
	losses                       int       // how many results of all nodes are suspect
	lossEndedAt                  time.Time // when one last stopped being so
	filtered                     bool      // some result is contradicted
	filteredAt                   time.Time // when that last held
	unheardLossSince             time.Time // since when an unheard node says that it has lost the service
}

// peerRoute is what this node has observed of one peer's route.
type peerRoute struct {
	announcingSince time.Time // zero unless it announces
	exportedSince   time.Time // zero unless it reports that a router has its route
	withdrawnAt     time.Time // when it last stopped announcing
	wasExported     bool      // since it began to announce
	term            uint64    // when it was last heard
	unheard         bool      // as of the last evaluation
	changedAt       time.Time // when its route last got better attributes
	attributes      routeAttributes
	lost            bool // it is down, and probes have confirmed that it serves nobody
	running         bool // its host has answered since its heartbeat was lost, so its sessions may last. Script: takeover-of-a-running-host
	superseded      bool // it is down, and another node's route has taken the place of its own
	site            siteContact

	reachedAt    time.Time // when this node's probes last began to reach it
	probesLostAt time.Time // and when they last stopped

	hint hint
}

type routeAttributes struct {
	rank     int
	takeover uint32
}

// coldStart tracks the first announcement of a service.
type coldStart struct {
	observed    bool      // this node saw the service start from nothing
	announcedAt time.Time // when it first saw an exported route
	tried       bool      // it has been a backup
}

// Own is the state of this node's own route.
type Own struct {
	Act           status.Act
	Export        *status.Export
	ExportedSince time.Time
	Handover      handover.State
	CutOff        bool      // as of the last evaluation
	ActiveSince   time.Time // zero unless it is elected and announces with the attributes of its rank
	Serving       bool      // its clients make progress
	FellSilent    bool      // some of them were busy, and have stopped sending
	Disconnected  bool      // it has no session or OSPF neighbour
	SteppedDown   bool
}

// NewService returns a service of which nothing is known.
func NewService(v *view.Service, net *Network) Service {
	return Service{sources: sources{view: v, net: net, peers: map[string]*peerRoute{}, ownRank: rankHistory{current: unannounced}}}
}

// Paths has the probe results of VIPs, which outlast a reload that moves a VIP to another service.
type Paths map[netip.Prefix]*vipPath

// SavePaths adds the service's probe results to those for Configure.
func (s *Service) SavePaths(into Paths) { maps.Copy(into, s.paths) }

// Configure follows a new model.
func (s *Service) Configure(saved Paths) {
	maps.DeleteFunc(s.peers, func(name string, _ *peerRoute) bool { return !s.view.Node.IsConfigured(name) })
	if s.view.Remote {
		return
	}
	s.paths, s.rate = make(Paths, len(s.view.VIPs())), pathprobe.Off // new VIPs start there, so the rate must be set again
	for _, vip := range s.view.VIPs() {
		path := cmp.Or(saved[vip], new(vipPath))
		ports := s.view.Model.Ports()
		s.paths[vip] = path
		if !slices.Equal(path.ports, ports) {
			path.ports = ports
			path.knownPorts = 0
			path.Service = pathprobe.ServiceResult{}
			path.raw.Service = pathprobe.ServiceResult{}
		}
	}
}

// ApplyProbe takes the result of the probes of a VIP.
func (s *Service) ApplyProbe(vip netip.Prefix, result pathprobe.Result) {
	path := s.paths[vip]
	node := s.view.Node
	for _, name := range path.Nodes {
		if !slices.Contains(result.Nodes, name) {
			s.peer(name).probesLostAt = node.Now
		}
	}
	// Ports that were lost with the route get new probes first. Script: boot-beside-dead-peer.
	if path.routeLost() && path.portLost() && (len(result.Nodes) > 0 || result.Service.Answered&^path.raw.Service.Answered != 0) {
		path.suspectSince = time.Time{}
		s.RoutesChanged()
	}
	wasLost := path.lost()
	path.apply(result)
	if path.lost() && !wasLost {
		path.lostAt = node.Now
		s.RoutesChanged() // its end must be noticed as quickly
	}
	for _, name := range result.Nodes {
		if name == node.Self() {
			continue
		}
		s.peer(name).reachedAt = node.Now
		s.net.learnOpenPath(s.net.sitesWith(name, vip))
		if node.IsRemote(name) && len(s.received(vip)) == 0 {
			s.net.learnReflection(reflection{remoteOmitted: true})
		}
	}
}

// ForgetPaths keeps only what the probes show now.
func (s *Service) ForgetPaths() {
	for vip, path := range s.paths {
		path.everAnswered = false
		path.passedInSite = false
		path.forgotten = true
		path.knownPorts = 0
		path.apply(path.raw)
		for _, name := range path.Nodes {
			if name != s.view.Node.Self() {
				s.net.learnOpenPath(s.net.sitesWith(name, vip))
			}
		}
	}
}

// TrackPeers notes since when each peer reports a route, and returns those whose route has just been exported.
// missed has those that are heard again, and have begun to announce meanwhile.
// The state of a peer that was unreachable may be stale, so it counts only once the peer is synchronised.
func (s *Service) TrackPeers() (exported, missed []string) {
	for peer := range s.view.Node.Peers {
		route := s.peer(peer.Name)
		state := peer.Service(s.view.Name)
		announcing := peer.Liveness == cluster.Alive && state.Announcing
		wasAnnouncing := !route.announcingSince.IsZero()
		if attributes := (routeAttributes{state.Rank, state.Takeover}); announcing != wasAnnouncing || route.attributes != attributes {
			if announcing && (state.Rank < route.attributes.rank || state.Takeover > route.attributes.takeover) {
				route.changedAt = s.view.Now
			}
			route.attributes = attributes
			s.RoutesChanged()
		}
		if wasAnnouncing && !announcing {
			route.withdrawnAt = s.view.Now
		}
		s.view.TrackSince(&route.announcingSince, announcing)
		inRouters := announcing && peer.Synced && state.IsExported()
		if inRouters && route.exportedSince.IsZero() {
			exported = append(exported, peer.Name)
		}
		s.view.TrackSince(&route.exportedSince, inRouters)
		route.wasExported = announcing && (route.wasExported || inRouters)
		// What became of its last route says nothing about this one. Script: new-observer-clears-no-step-down.
		if route.unheard && announcing && (state.Term != route.term || state.Young) {
			missed = append(missed, peer.Name)
			route.hint = hint{}
		}
		route.term = state.Term
		route.unheard = peer.Liveness == cluster.Dead
	}
	return exported, missed
}

// PeerRoute is the conclusion about a peer's route, for the election.
type PeerRoute struct {
	Witness       services.Witness
	Pending       bool // a shared router should advertise the route, and still has time to
	ExportedSince time.Time
}

// PeerRoute returns the conclusion as of the last Update.
func (s *Service) PeerRoute(node string) PeerRoute {
	route := s.peers[node]
	if route == nil {
		return PeerRoute{}
	}
	return PeerRoute{route.hint.verdict, route.hint.pending, route.exportedSince}
}

// RoutedToPeer reports that a router advertises another node's route for some VIP.
func (s *Service) RoutedToPeer() bool { return s.anyReceived(s.net.fromPeer) }

// LeadsToAnotherHost reports that another host answers the probes, or that a router advertises a peer's route and no probe contradicts it.
func (s *Service) LeadsToAnotherHost() bool {
	answered := s.anyPath(func(p *vipPath) bool { return p.responds() || containsOther(p.Nodes, s.view.Node.Self()) })
	return answered || (s.RoutedToPeer() && !s.RouteIsLost())
}

// ReachesWorkingHost reports that the probes reach an unheard node that says it is able, or a host that answers on every port. One that keeps
// its route after a failure would do the latter too, and a SYN proxy answers no echo request. Script: gossip-lost-between-sites.
func (s *Service) ReachesWorkingHost() bool {
	mayKeep := s.view.Model.Conf.KeepsRoute() || s.view.Node.Config().Cluster.MaxWithdrawals != 0
	return !s.anyPath(func(p *vipPath) bool {
		answers := !mayKeep && p.knowsAllPorts() && p.works() && p.Service.Lost == 0
		return p.lost() || (!answers && !slices.ContainsFunc(p.Nodes, s.SaysAble))
	})
}

// LeadsToHeardAnnouncer reports that the probes of every VIP arrive at peers that this node hears. Where path probes are
// not answered, it is enough that such a peer is active. Script: boot-beside-dead-peer.
func (s *Service) LeadsToHeardAnnouncer() bool {
	announces := func(node string) bool { return slices.Contains(s.view.Announcers(), s.view.Node.Peer(node)) }
	return !s.anyPath(func(p *vipPath) bool {
		if len(p.Nodes) == 0 {
			return !s.hasRegularRoute()
		}
		return !slices.ContainsFunc(p.Nodes, announces)
	})
}

// DrawsTraffic reports that this node's probes come back to it.
func (s *Service) DrawsTraffic() bool {
	self := s.view.Node.Self()
	return s.anyPath(func(p *vipPath) bool { return p.leadsTo(self, self) })
}

// HasAllClients reports that the probes of every node arrive at one, although the newest route has had time to spread.
// With several announcers, only this site counts.
func (s *Service) HasAllClients(own *Own, server string, wait time.Duration) bool {
	for _, vip := range s.view.VIPs() {
		for node, path := range s.allPaths(vip) {
			ignored := (path.Lost() && !mayBeDark(path)) || (s.view.Node.IsRemote(node) && s.hasSeveralAnnouncers())
			if !ignored && (!slices.Equal(path.Nodes, []string{server}) || path.Lost()) {
				return false
			}
		}
	}
	selected := s.anyPath(func(p *vipPath) bool { return p.leadsTo(server, s.view.Node.Self()) })
	return selected && s.view.Elapsed(reachability{&s.sources, own}.newestRoute(), wait)
}

// RouteIsLost reports that the probes of every VIP have stopped being answered.
func (s *Service) RouteIsLost() bool {
	return !s.anyPath(func(p *vipPath) bool { return !p.everAnswered || !p.routeLost() })
}

// LinkDown reports that nothing gets to this node's router.
func (s *Service) LinkDown() bool { return s.net.OwnLinkDown() }

// LinkWorks reports that this node's router returns the probes of its own address.
func (s *Service) LinkWorks() bool { return s.net.probes.byNode[s.view.Node.Self()].uplinkAnswers() }

// LinkJustFailed reports that this node's router returns no probe. A session that outlives that shows a firewall to be the cause.
func (s *Service) LinkJustFailed() bool {
	return !s.net.linkFailedAt.IsZero() && s.view.Within(s.net.linkFailedAt, s.staleRouteTime(s.view.Node.Self()))
}

// Summary is the conclusion about this node's view of the network, for its fitness.
type Summary struct {
	// CutOff says why this node has no route to the active node, whose own site has; "" if it has.
	CutOff       string
	MayTry       bool          // an operator wants the service moved from there, or there is a vacancy
	ColdStarting bool          // the service was first announced moments ago
	Propagation  time.Duration // of a new route
}

// Update draws the conclusions about the peers' routes and about lost probes.
func (s *Service) Update(own *Own) Summary {
	if (hints{&s.sources, own}).update() {
		s.RoutesChanged()
	}
	if !own.Act.Announcing() && !s.announcingSince.IsZero() {
		s.withdrawnAt = s.view.Now
	}
	s.view.TrackSince(&s.announcingSince, own.Act.Announcing())
	s.fellSilent = own.FellSilent
	r := reachability{&s.sources, own}
	s.trackUnheardLoss()
	r.trackArrivals()
	r.distrustAnswers()
	r.learnFromPeers()
	s.shareProbeHistory()
	r.trackColdStart()
	s.view.TrackSince(&s.UnreachableSince, r.update(!s.UnreachableSince.IsZero()))
	summary := Summary{ColdStarting: s.coldStarting(), Propagation: s.propagationTime()}
	summary.CutOff, summary.MayTry = r.cutOff()
	return summary
}

// BackupStarted records that this node has stepped in. It tries that only once for a VIP that is silent from the start.
func (s *Service) BackupStarted() { s.coldStart.tried = true }

// RoutesChanged has the service probed at the fast rate for a while.
func (s *Service) RoutesChanged() { s.changedAt = s.view.Node.Now }

// UpdateProbeRate returns how often the VIPs should be probed, and whether that has changed.
// doubted says that a router's reports put this node's route in doubt.
func (s *Service) UpdateProbeRate(own *Own, plan *services.Decision, doubted bool) (rate pathprobe.Rate, changed bool) {
	announced := own.Act.Announcing() || s.view.HasUnheardNode()
	for peer := range s.view.Node.Peers {
		route := s.peer(peer.Name)
		silent := s.isSilentAnnouncer(peer) && !s.peer(peer.Name).superseded
		announced = announced || silent || !route.announcingSince.IsZero()
		doubted = doubted || silent || (peer.Liveness == cluster.Alive && !route.hint.goneSince.IsZero())
	}
	for _, path := range s.paths {
		unelected := func(node string) bool { return !plan.Candidate(node).Chosen }
		doubted = doubted || len(path.Nodes) == 0 || path.lost() || slices.ContainsFunc(path.Nodes, unelected)
	}
	switch {
	case own.Handover.IsGuarded():
		rate = pathprobe.Urgent
	case !announced:
		rate = pathprobe.Off
	case doubted && s.view.Within(s.changedAt, timing.FastProbing):
		rate = pathprobe.Fast
	default:
		rate = pathprobe.Steady
	}
	changed = rate != s.rate
	s.rate = rate
	return rate, changed
}

// Published returns the VIPs that have a probe result, and the peers whose route
// has been absent from all their routers for accept_timeout.
func (s *Service) Published() (paths []cluster.Path, misses []string) {
	for _, vip := range s.view.VIPs() {
		if p := s.paths[vip]; p.Lost || len(p.Nodes) > 0 {
			path := p.published(vip)
			path.Reflected, path.SiteReached = p.Lost && s.isReflected(vip), p.credible && slices.ContainsFunc(s.view.Announcers(), s.net.hasPathTo)
			path.PassedInSite = p.passedInSite && s.hasUninformedObserver(vip)
			path.PortsPassed = p.knowsAllPorts() && s.hasUninformedPorts(vip)
			path.Routers, path.RoutedFrom = s.routersToPing(vip), s.routedFrom(vip)
			paths = append(paths, path)
		}
	}
	if bgp := s.bgp(); bgp != nil {
		for peer := range s.view.Node.LivePeers {
			if s.view.Elapsed(s.peer(peer.Name).hint.goneSince, s.view.Node.Config().BGP.AcceptTimeout) && bgp.shared[peer.Name] != nil {
				misses = append(misses, peer.Name)
			}
		}
	}
	slices.Sort(misses)
	return paths, misses
}

// OwnPaths yields this node's probe results, without what Published adds for its peers.
func (s *Service) OwnPaths(yield func(cluster.Path) bool) {
	for vip, path := range s.paths {
		if !yield(path.published(vip)) {
			return
		}
	}
}

func (s *sources) peer(node string) *peerRoute {
	route := s.peers[node]
	if route == nil {
		route = new(peerRoute)
		s.peers[node] = route
	}
	return route
}

// bgp returns nil unless the service is announced over BGP. Otherwise a node that also runs BGP would
// expect the service's OSPF routes there, and declare them gone. Script: ospf-ignores-bgp-hints.
func (s *sources) bgp() *bgpTables {
	if !s.view.Via(model.ViaBGP) {
		return nil
	}
	return &s.net.bgp
}

func (s *sources) received(vip netip.Prefix) []ReceivedRoute {
	if bgp := s.bgp(); bgp != nil {
		return bgp.received[vip]
	}
	return nil
}

func (s *sources) anyReceived(match func(ReceivedRoute) bool) bool {
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool { return slices.ContainsFunc(s.received(vip), match) })
}

// isReflected reports that a router advertises a route of the cluster for a VIP.
func (s *sources) isReflected(vip netip.Prefix) bool {
	return slices.ContainsFunc(s.received(vip), ReceivedRoute.ofCluster)
}

// reaches reports whether this node's probes of any VIP arrive at a node.
func (s *sources) reaches(node string) bool {
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool { return slices.Contains(s.paths[vip].Nodes, node) })
}

// canProbe reports that a probe of vip would be answered if the network routed it to the peer. A VIP that has been
// answered shows that for this site. With several announcers no probe may ever cross sites, so it is assumed for them too.
func (s *sources) canProbe(peer *cluster.NodeView, vip netip.Prefix) bool {
	if s.net.ownProbesDropped(vip) || !peer.State.Has(cluster.CapabilityPathProbes) || !s.net.probes.byNode[peer.Name].answers {
		return false
	}
	assumedOpen := s.paths[vip].everAnswered && (s.hasSeveralAnnouncers() || !s.view.Node.IsRemote(peer.Name))
	return assumedOpen || s.net.probes.pathOpen(s.net.sitesWith(peer.Name, vip))
}

func (s *sources) hasSeveralAnnouncers() bool {
	return s.view.Model.Conf.Scope == "site" || s.view.Model.Conf.AnnouncersN() != 1
}

// leadsToHealthyPeers reports that a VIP's traffic goes to healthy peers. An answered probe decides, but a failed node answers
// probes too. Script: failed-peer-is-no-proof. The routers' best path counts only for a peer that probes cannot reach.
func (s *sources) leadsToHealthyPeers(vip netip.Prefix) bool {
	unfit := func(node string) bool {
		state := s.view.PeerState(node)
		return !state.Announcing || state.Fitness < services.Stuck
	}
	path := s.paths[vip]
	routes := s.received(vip)
	switch {
	case path.Service.Returned:
		return false
	case path.lost() && s.peerServesClients(vip):
		return true
	case !path.works(): // Script: drain-onto-closed-port.
		return false
	case len(path.Nodes) > 0:
		return !slices.ContainsFunc(path.Nodes, unfit)
	case path.responds():
		announcers := s.view.Announcers()
		return len(announcers) > 0 && !slices.ContainsFunc(announcers, func(peer *cluster.NodeView) bool { return unfit(peer.Name) })
	}
	return len(routes) > 0 && !slices.ContainsFunc(routes, func(r ReceivedRoute) bool {
		if r.Withdrawn || unfit(r.Node) {
			return true
		}
		return !s.peer(r.Node).reachedAt.IsZero() || (path.everAnswered && s.canProbe(s.view.Node.Peer(r.Node), vip))
	})
}

// peerServesClients reports that the clients of an active peer make progress, which outranks all probes. Its clients may
// be those of its own site alone, so that counts only where this node's probes get as far. Script: clients-outrank-probes.
func (s *sources) peerServesClients(vip netip.Prefix) bool {
	if s.anyPeerSees(vip, cluster.ClientsFailing) {
		return false
	}
	for active := range s.view.Node.Peers {
		if s.servesUnheard(active) {
			return true
		}
		if !s.view.PeerState(active.Name).Serving || (!s.view.SameScope(active) && s.isRoutedWithinSite(vip)) {
			continue
		}
		if !s.view.Node.IsRemote(active.Name) || slices.Contains(s.paths[vip].Nodes, active.Name) || s.sharesLossWithSiteOf(active, vip) {
			return true
		}
	}
	return false
}

// isRoutedWithinSite reports that the probes go to this site's own node, about which another site's clients say nothing.
// Script: other-scope-hides-no-outage.
func (s *sources) isRoutedWithinSite(vip netip.Prefix) bool {
	return slices.ContainsFunc(s.paths[vip].lastReached, s.isNeighbour) && slices.ContainsFunc(s.view.Exporters(), s.isNeighbour)
}

// sharesLossWithSiteOf reports that a node beside an active one has lost the same probes, so that the filter is there. One that passes
// path probes does not explain why this node's have stopped. Scripts: port-filter-hides-no-refusal, new-observer-beside-port-filter.
func (s *sources) sharesLossWithSiteOf(active *cluster.NodeView, vip netip.Prefix) bool {
	for peer := range s.view.Node.LivePeers {
		theirs, known := peer.Service(s.view.Name).PathTo(vip)
		explains := len(theirs.Nodes) == 0 || !s.canProbe(active, vip)
		ownFault := theirs.SoleObserver || (!theirs.Suspect && s.net.probes.byNode[peer.Name].uplinkLost)
		if known && theirs.Lost() && !ownFault && explains && peer.Site == active.Site && peer != active {
			return !s.net.probes.byNode[active.Name].unroutable()
		}
	}
	return false
}

// mayBeSitePreference reports that the routers select another site's route over that of node. A local preference looks
// like a filter from here. The other node's guarded withdrawal tells them apart: if it fails, it is a filter.
// A silent node cannot withdraw, so its route is no sign of a filter.
// Scripts: site-preference, site-preference-unheard.
func (s *sources) mayBeSitePreference(node string) bool {
	self := s.view.Node
	vip := s.view.VIPs()[0]
	for peer := range self.Peers {
		if peer.Site == self.SiteOf(node) || !s.anyReceived(func(r ReceivedRoute) bool { return r.Node == peer.Name }) {
			continue
		}
		disproved := peer.Service(s.view.Name).Handover == cluster.HandoverBlocked && !self.HoldsUnverified()
		verifiable := s.canProbe(peer, vip) || s.paths[vip].knownPorts != 0
		if (peer.Liveness == cluster.Alive && !disproved && verifiable) || (peer.Liveness != cluster.Alive && peer.Liveness != cluster.Left) {
			return true
		}
	}
	return false
}

func (s *sources) coldStarting() bool {
	return s.coldStart.observed && s.view.Within(s.coldStart.announcedAt, timing.ColdStartWindow)
}

func (s *sources) propagationTime() time.Duration {
	if s.view.Via(model.ViaKernel) || s.net.interSiteIGP() {
		return timing.IGPPropagation
	}
	return timing.BGPPropagation
}
