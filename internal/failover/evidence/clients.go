package evidence

import (
	"iter"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/clients"
	"rhid/internal/failover/timing"
	"rhid/internal/pathprobe"
	"rhid/services"
)

// ForClients collects the losses of all nodes, for one that announces. Its clients then decide whether they are its own.
func (s *Service) ForClients(own *Own, suspected []netip.Prefix) (in clients.Situation) {
	if !own.Act.Announcing() {
		return in
	}
	for _, vip := range s.view.VIPs() {
		loss, lost := s.lossOf(vip)
		if own.Handover.IsBackup() { // it draws the clients of the ports that worked, too
			loss.Ports = nil
		}
		untested := own.SteppedDown && s.LacksObserver(vip) // Script: clients-end-step-down.
		if lost || slices.Contains(suspected, vip) || s.hasStalled(vip) || untested {
			in.Losses = append(in.Losses, loss)
		}
	}
	if len(in.Losses) == 0 {
		return in
	}
	in.Suspected, in.Settled = suspected, s.view.Elapsed(own.ExportedSince, s.settleTime())
	in.WasFiltered = s.wasFiltered()
	in.SharesFlows, in.ClosedEverywhere = s.sharesFlows(own) && s.drawsFlows(own), s.closedEverywhere()
	return in
}

func (s *Service) lossOf(vip netip.Prefix) (loss clients.Loss, lost bool) {
	loss.VIP = vip
	allPorts := false
	reached := false
	backedUp := false
	for node, path := range s.allPaths(vip) {
		if node != s.view.Node.Self() {
			reached, backedUp = reached || slices.Contains(path.Nodes, s.view.Node.Self()), backedUp || s.view.PeerState(node).Backup
		}
		if path.Suspect {
			lost = true
			loss.Confirmed = loss.Confirmed || path.Confirmed || path.Unreachable || path.Filtered
			loss.Ports = append(loss.Ports, path.LostPorts...)
			allPorts = allPorts || len(path.LostPorts) == 0
		}
	}
	if since := s.unheardLossSince; !since.IsZero() {
		lost = true
		allPorts = true
		loss.Confirmed = loss.Confirmed || s.view.Elapsed(since, s.view.Node.Config().Cluster.LossTime-timing.LossNoticed)
	}
	// A backup route stands for a confirmed loss, and draws the probes that would test this node. Script: black-hole-without-observer.
	if backedUp && !reached && !s.paths[vip].selectedSince.IsZero() {
		return clients.Loss{VIP: vip, Confirmed: true}, true
	}
	if allPorts {
		loss.Ports = nil
	}
	return loss, lost
}

// allPaths iterates over the probe results of this node and of its live peers.
func (s *sources) allPaths(vip netip.Prefix) iter.Seq2[string, cluster.Path] {
	return func(yield func(string, cluster.Path) bool) {
		if !yield(s.view.Node.Self(), s.paths[vip].published(vip)) {
			return
		}
		for peer := range s.view.Node.LivePeers {
			if theirs, known := peer.Service(s.view.Name).PathTo(vip); known && !yield(peer.Name, theirs) {
				return
			}
		}
	}
}

// sharesFlows reports that this node and another of its site are active with the same metric. Script: ecmp-member-fails-unheard.
func (s *sources) sharesFlows(own *Own) bool {
	if s.view.Model.Conf.Metric.Step != 0 || own.ActiveSince.IsZero() {
		return false
	}
	for peer := range s.view.Node.Peers {
		state := peer.Service(s.view.Name)
		runs := peer.Liveness == cluster.Alive || (s.view.Model.IsShared() && s.SaysAble(peer.Name))
		active := state.IsExported() && (s.view.Model.IsShared() || state.Handover == cluster.HandoverNone)
		if runs && active && !s.view.Node.IsRemote(peer.Name) {
			return true
		}
	}
	return false
}

// drawsFlows reports that the routers do use this node's route: probes have arrived, or a loss began with it.
// Script: ecmp-member-joins-dead.
func (s *sources) drawsFlows(own *Own) bool {
	settledAt := own.ExportedSince.Add(s.settleTime())
	beganWithRoute := func(p *vipPath) bool {
		return p.lost() && p.lostAt.After(own.ActiveSince) && p.lostAt.Before(settledAt)
	}
	return s.arrivals.lastAt.After(own.ActiveSince) || s.anyPath(beganWithRoute)
}

// closedEverywhere returns the ports that every peer that could take over has no listener for.
func (s *sources) closedEverywhere() (ports []uint16) {
	first := true
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		switch {
		case !isFit(&state.State) && state.Code != services.CodeNoListener:
		case first:
			ports = slices.Clone(state.NoListener)
			first = false
		default:
			ports = slices.DeleteFunc(ports, func(port uint16) bool { return !slices.Contains(state.NoListener, port) })
		}
	}
	return ports
}

// ListenersMatter reports that the nodes must compare their listeners, because the probes have found a
// closed port beside an open one, or cannot test the ports at all.
func (s *Service) ListenersMatter() bool {
	return s.anyReport(func(p cluster.Path) bool { return p.Closed || p.Proxied })
}

// NeedsListener reports that a standby without a socket on a port would fail its clients. A load balancer in XDP has none,
// so it takes a reset from the active node's kernel, or a socket there.
func (s *Service) NeedsListener(port uint16) bool {
	closed := s.anyReport(func(p cluster.Path) bool { return p.Closed && slices.Contains(p.LostPorts, port) })
	return closed || s.listensBehindProxy(func(cluster.Handover) bool { return true })
}

// PredecessorListens reports that a move behind a SYN proxy can be undone, to a node with a socket on each port.
// Script: syn-proxy-on-hosts.
func (s *Service) PredecessorListens() bool {
	return s.listensBehindProxy(func(state cluster.Handover) bool { return state != cluster.HandoverNone })
}

func (s *sources) listensBehindProxy(counts func(cluster.Handover) bool) bool {
	listens := func(peer *cluster.NodeView) bool {
		state := peer.Service(s.view.Name)
		return state.Listens && counts(state.Handover)
	}
	return s.anyReport(func(p cluster.Path) bool { return p.Proxied }) && slices.ContainsFunc(s.view.Announcers(), listens)
}

func (s *sources) anyReport(match func(cluster.Path) bool) bool {
	if len(s.view.Model.Conf.Ports) == 0 {
		return false
	}
	for _, vip := range s.view.VIPs() {
		for _, path := range s.allPaths(vip) {
			if match(path) {
				return true
			}
		}
	}
	return false
}

// arrivals is about the other nodes' service probes at this node.
type arrivals struct {
	lastAt       time.Time // the last evaluation that found them arriving
	missingSince time.Time // they should arrive, and do not
	unprobed     bool      // for so long that their answers cannot be this node's
}

// trackArrivals finds an announcer that nobody's service probes test: something on the way answers
// in its place, or the routers send them all to another member. Script: syn-proxy-with-window.
func (r reachability) trackArrivals() {
	a := &r.arrivals
	self := r.view.Node.Self()
	if r.own.ActiveSince.IsZero() || len(r.view.Model.Conf.Ports) == 0 {
		*a = arrivals{}
		return
	}
	if r.anyPath(func(p *vipPath) bool { return p.raw.Service.Received }) {
		*a = arrivals{lastAt: r.view.Now}
		return
	}
	expected := a.unprobed || r.sharesFlows(r.own)
	for peer := range r.view.Node.LivePeers {
		expected = expected || slices.ContainsFunc(peer.Service(r.view.Name).Paths, func(p cluster.Path) bool {
			return p.Service == cluster.ServiceVerified && (slices.Contains(p.Nodes, self) || len(r.view.Announcers()) == 0)
		})
	}
	r.view.TrackSince(&a.missingSince, expected)
	a.unprobed = r.view.Elapsed(a.missingSince, timing.AlarmAfter)
}

// Unprobed reports that no service probe tests this node, although it is active.
func (s *Service) Unprobed() bool { return s.arrivals.unprobed }

// distrustAnswers takes the ports' answers for a SYN proxy's while no active node sees the probes arrive.
func (r reachability) distrustAnswers() {
	unprobed := r.arrivals.unprobed
	probed := !r.arrivals.lastAt.IsZero() && !r.arrivals.unprobed
	for peer := range r.view.Node.Peers {
		if state := peer.Service(r.view.Name); state.IsExported() && !r.peer(peer.Name).superseded {
			unprobed = unprobed || state.Unprobed
			probed = probed || !state.Unprobed
		}
	}
	intercepted := unprobed && (!probed || r.view.Model.Conf.Metric.Step > 0)
	for _, path := range r.paths {
		if path.intercepted != intercepted {
			path.intercepted = intercepted
			path.apply(path.raw)
		}
	}
}

// hasSilentRouter reports that a loss began with that of this node's probes of itself, and that no packet comes back from
// the VIP. The router then forwards nothing, and no other node behind it would do better. Script: router-stalls.
func (s *sources) hasSilentRouter(vip netip.Prefix) bool {
	path := s.paths[vip]
	own := s.net.ownProbes(vip)
	silent := path.Lost && path.Service.Answered|path.Service.Refused|path.Service.Proxied == 0
	return silent && !own.uplinkLostAt.IsZero() && path.lostAt.Sub(own.uplinkLostAt) < s.view.Node.Config().Cluster.LossTime
}

func (s *sources) hasStalled(vip netip.Prefix) bool {
	return s.paths[vip].everAnswered && s.paths[vip].routeLost() && s.hasSilentRouter(vip) && !s.net.OwnLinkDown()
}

// RouterStalled reports that this node's router has forwarded nothing for twice loss_time, and that the service has
// a node in another site. A shorter stall moves none of this site's clients. Script: router-stalls-for-good.
func (s *Service) RouterStalled() bool {
	wait := 2*s.view.Node.Config().Cluster.LossTime - timing.LossNoticed
	if s.announcingSince.IsZero() { // the standbys behind that router drop out first
		wait -= timing.Turn
	}
	stalled := func(vip netip.Prefix) bool { return s.hasStalled(vip) && !s.peerServesClients(vip) }
	lasting := s.view.Elapsed(s.net.linkFailedAt, wait)
	return lasting && slices.ContainsFunc(s.view.Model.Conf.Order, s.view.Node.IsRemote) && slices.ContainsFunc(s.view.VIPs(), stalled)
}

// neighbourReaches reports that a peer's probes reach the service through this node's routers, so that only this
// node's packets are dropped. Script: own-probes-dropped.
func (s *sources) neighbourReaches(vip netip.Prefix) bool {
	if s.view.Model.SpreadsFlows() && len(s.view.Exporters()) > 1 {
		return false
	}
	if path := s.paths[vip]; path.contradicted && path.lost() {
		return true
	}
	sameRouters := func(node string) bool {
		return !s.view.Node.IsRemote(node) && (s.bgp() == nil || s.bgp().shared[node] != nil)
	}
	for peer := range s.view.Node.LivePeers {
		theirs, known := peer.Service(s.view.Name).PathTo(vip)
		if known && sameRouters(peer.Name) && s.getsFurther(theirs, peer.Name) {
			return true
		}
		works := known && !theirs.Lost() && containsOther(theirs.Nodes, peer.Name) && s.net.probes.byNode[peer.Name].answers
		if works && slices.ContainsFunc(theirs.Nodes, sameRouters) {
			return true
		}
	}
	return false
}

// getsFurther reports that another host answers those of a peer's probes that this node has lost.
// If the peer has lost ports too, that is its own report. Script: own-probes-dropped-behind-filter.
func (s *sources) getsFurther(theirs cluster.Path, peer string) bool {
	answered := theirs.Service.Answered() && !s.view.PeerState(peer).Announcing // or they come back to it, and the result is old
	return answered || (containsOther(theirs.Nodes, peer) && (!theirs.Lost() || s.paths[theirs.VIP].routeLost()))
}

// anyPeerSees reports that a peer has a verdict on the clients of a VIP.
func (s *sources) anyPeerSees(vip netip.Prefix, verdict cluster.ClientVerdict) bool {
	matches := func(e cluster.ClientEvidence) bool { return e.VIP == vip && e.Verdict == verdict }
	for peer := range s.view.Node.LivePeers {
		if slices.ContainsFunc(peer.Service(s.view.Name).Clients, matches) {
			return true
		}
	}
	return false
}

// LacksObserver reports that no probes would tell this node of a loss at a VIP.
func (s *Service) LacksObserver(vip netip.Prefix) bool {
	for peer := range s.view.Node.LivePeers {
		if _, known := peer.Service(s.view.Name).PathTo(vip); known {
			return false
		}
	}
	return !s.paths[vip].credible
}

// withoutPorts returns a result whose answers from the ports prove nothing.
func withoutPorts(result pathprobe.Result) pathprobe.Result {
	result.Service.Proxied |= result.Service.Answered &^ pathprobe.Echo
	result.Service.Answered &= pathprobe.Echo
	return result
}
