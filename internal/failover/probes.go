package failover

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/override"
	"rhid/internal/failover/timing"
	"rhid/internal/pathprobe"
)

// probeState is what path probes have shown about the network, apart from single VIPs.
type probeState struct {
	peers       map[string]*peerProbes
	open        map[cluster.ProbedSites]bool // learned by any node, until an operator has them forgotten
	forgottenAt uint64                       // the Lamport time of that command
	// guardedVIPs counts the VIPs in a guarded withdrawal, which the probe rate limits.
	guardedVIPs int
	reflection  reflection
}

// peerProbes is the outcome of the probes of one peer's own addresses.
type peerProbes struct {
	answers     bool      // at its node address
	silentSince time.Time // when it stopped answering there

	uplinkSeen, uplinkLost bool
	uplinkRecoveries       int
}

func (p *peerProbes) unroutable() bool { return p.uplinkSeen && p.uplinkLost }

// reflection is which routes the routers have been seen to advertise to this node.
type reflection struct {
	local         bool // of this site
	remote        bool // of another site
	remoteOmitted bool // none, while probes reached another site
}

// vipPath is the outcome of this node's probes of one VIP.
type vipPath struct {
	pathprobe.Result

	everAnswered bool
	suspectSince time.Time // since when the probes are lost with no innocent explanation
	unreachable  bool      // they have been for long enough to act
}

func (e *Engine) peerProbes(node string) *peerProbes {
	if e.probes.peers[node] == nil {
		e.probes.peers[node] = new(peerProbes)
	}
	return e.probes.peers[node]
}

func (e *Engine) applyProbeResults(results ProbesChanged) {
	for target, result := range results {
		if target.Kind == pathprobe.Sampled {
			if s := e.byVIP[target.VIP]; s != nil && s.shift.ApplySample(e.node.Self(), result.Sample) {
				e.markDirty(s)
			}
			continue
		}
		if target.Kind != pathprobe.ToVIP {
			e.applyPeerProbe(target, result)
		} else if s := e.byVIP[target.VIP]; s != nil {
			e.applyVIPProbe(s, target.VIP, result)
		}
	}
}

func (e *Engine) applyPeerProbe(target pathprobe.Target, result pathprobe.Result) {
	peer, answered := e.peerProbes(target.Node), len(result.Nodes) > 0
	if target.Kind == pathprobe.ToNode {
		e.node.TrackSince(&peer.silentSince, peer.answers && !answered)
		peer.answers = answered
	} else {
		if answered && peer.uplinkLost {
			peer.uplinkRecoveries++
		}
		peer.uplinkSeen, peer.uplinkLost = peer.uplinkSeen || answered, result.Lost
	}
	e.markAllDirty()
}

func (e *Engine) applyVIPProbe(s *service, vip netip.Prefix, result pathprobe.Result) {
	path := s.paths[vip]
	for _, node := range path.Nodes {
		if !slices.Contains(result.Nodes, node) {
			s.candidate(node).probesLostAt = e.node.Now
		}
	}
	path.Result, path.everAnswered = result, path.everAnswered || len(result.Nodes) > 0
	for _, node := range result.Nodes {
		if node == e.node.Self() {
			continue
		}
		s.candidate(node).evidence.reachedAt = e.node.Now
		e.learnOpenPath(e.sitesWith(node, vip))
		if e.node.IsRemote(node) && len(e.routers.received[vip]) == 0 {
			e.learnReflection(reflection{remoteOmitted: true})
		}
	}
	e.markDirty(s)
}

func (e *Engine) sitesWith(node string, vip netip.Prefix) cluster.ProbedSites {
	own, other := e.node.Model.Self.Site, e.node.SiteOf(node)
	return cluster.ProbedSites{Sites: [2]string{min(own, other), max(own, other)}, IPv6: vip.Addr().Is6()}
}

func (e *Engine) learnOpenPath(sites cluster.ProbedSites) {
	if !e.probes.open[sites] {
		e.probes.open[sites] = true
		e.publishProbeState()
	}
}

// syncOpenPaths learns the peers' open paths, except while all nodes are forgetting theirs: they would teach them back.
func (e *Engine) syncOpenPaths() {
	if at := slices.IndexFunc(e.node.Cluster.Intents, func(i cluster.Intent) bool { return i.Kind == override.ForgetPaths }); at >= 0 {
		if clock := e.node.Cluster.Intents[at].Clock; clock > e.probes.forgottenAt {
			e.probes.forgottenAt = clock
			e.forgetOpenPaths()
		}
		return
	}
	for n := range e.node.Peers {
		if n.State != nil {
			for _, sites := range n.State.ProbedSites {
				e.learnOpenPath(sites)
			}
		}
	}
}

// forgetOpenPaths keeps only what the probes show now, and has each backup reconsider its route.
func (e *Engine) forgetOpenPaths() {
	clear(e.probes.open)
	for _, s := range e.local {
		for vip, path := range s.paths {
			path.everAnswered = len(path.Nodes) > 0
			for _, node := range path.Nodes {
				if node != e.node.Self() {
					e.probes.open[e.sitesWith(node, vip)] = true
				}
			}
		}
		s.handover.retryRequested = s.handover.retryRequested || s.handover.state == cluster.HandoverBackup
	}
	e.publishProbeState()
}

func (e *Engine) learnReflection(seen reflection) {
	old := e.probes.reflection
	e.probes.reflection = reflection{old.local || seen.local, old.remote || seen.remote, old.remoteOmitted || seen.remoteOmitted}
	if old.suggestsIGP() != e.probes.reflection.suggestsIGP() {
		e.publishProbeState()
	}
}

func (e *Engine) publishProbeState() {
	e.node.Published.ProbedSites = slices.SortedFunc(maps.Keys(e.probes.open), func(a, b cluster.ProbedSites) int {
		family := map[bool]int{true: 1}
		return cmp.Or(slices.Compare(a.Sites[:], b.Sites[:]), family[a.IPv6]-family[b.IPv6])
	})
	e.node.Published.InterSiteIGP = e.probes.reflection.suggestsIGP()
	e.effects.State = &e.node.Published
	e.markAllDirty()
}

// suggestsIGP reports that the routers reflect this site's VIPs and never another's, although they route to it.
func (r reflection) suggestsIGP() bool { return r.local && r.remoteOmitted && !r.remote }

// interSiteIGP reports that an IGP, which has no advertisement interval, carries the VIPs between the sites.
func (e *Engine) interSiteIGP() bool {
	suggested := e.probes.reflection.suggestsIGP()
	for n := range e.node.Peers {
		suggested = suggested || n.State != nil && n.State.InterSiteIGP
	}
	return suggested && !e.probes.reflection.remote
}

// ownProbesDropped reports that the routers no longer return this node's probes of its own address. Either
// a new firewall rule drops them or the uplink is dead, and a route of this node helps in neither case.
func (e *Engine) ownProbesDropped() bool { return e.peerProbes(e.node.Self()).unroutable() }

// canProbe reports that a probe of vip would be answered if the network routed it to the peer. A VIP that has been
// answered shows that for this site. With several announcers no probe may ever cross sites, so it is assumed for them too.
func (e *Engine) canProbe(s *service, n *cluster.NodeView, vip netip.Prefix) bool {
	if e.ownProbesDropped() || !n.State.Has(cluster.CapabilityPathProbes) || !e.peerProbes(n.Name).answers {
		return false
	}
	multiActive := s.Model.Conf.Scope == "site" || s.Model.Conf.AnnouncersN() != 1
	assumedOpen := s.paths[vip].everAnswered && (multiActive || !e.node.IsRemote(n.Name))
	return assumedOpen || e.pathOpen(e.sitesWith(n.Name, vip))
}

// pathOpen reports that probes have passed between two sites, or between each of them and a third.
func (e *Engine) pathOpen(between cluster.ProbedSites) bool {
	crossedBorder := func(site string) bool {
		for known := range e.probes.open {
			if known.IPv6 == between.IPv6 && (known.Sites[0] == site) != (known.Sites[1] == site) {
				return true
			}
		}
		return false
	}
	return e.probes.open[between] || crossedBorder(between.Sites[0]) && crossedBorder(between.Sites[1])
}

// reaches reports whether this node's probes of any VIP of the service arrive at a node.
func (s *service) reaches(node string) bool {
	return slices.ContainsFunc(s.Model.Conf.VIPs, func(vip netip.Prefix) bool { return slices.Contains(s.paths[vip].Nodes, node) })
}

// probeSchedule is how often the VIPs of a service are probed.
type probeSchedule struct {
	rate      pathprobe.Rate
	changedAt time.Time // of the last change in who announces the service, or in a hint
}

func (e *Engine) updateProbeRate(s *service) {
	rate := e.probeRate(s)
	if !e.opts.PathProbes || rate == s.probing.rate {
		return
	}
	if e.effects.ProbeRates == nil {
		e.effects.ProbeRates = map[netip.Prefix]pathprobe.Rate{}
	}
	for _, vip := range s.Model.Conf.VIPs {
		e.effects.ProbeRates[vip] = rate
	}
	s.probing.rate = rate
}

func (e *Engine) probeRate(s *service) pathprobe.Rate {
	announced, doubted := s.Act.Announcing(), s.export.doubted
	for n := range e.node.LivePeers {
		announced = announced || n.Says(s.name).Announcing
		doubted = doubted || !s.candidate(n.Name).evidence.goneSince.IsZero()
	}
	switch {
	case s.handover.state == cluster.HandoverGuarded:
		return pathprobe.Urgent
	case !announced:
		return pathprobe.Off
	case (doubted || !s.reachesOnlyElected()) && s.view.Within(s.probing.changedAt, timing.FastProbing):
		return pathprobe.Fast
	default:
		return pathprobe.Steady
	}
}

func (s *service) reachesOnlyElected() bool {
	unelected := func(node string) bool { return !s.Plan.Candidate(node).Chosen }
	for _, path := range s.paths {
		if len(path.Nodes) == 0 || slices.ContainsFunc(path.Nodes, unelected) {
			return false
		}
	}
	return true
}

// publishedPaths lists the VIPs that have a probe result.
func (e *Engine) publishedPaths(s *service) []cluster.Path {
	var paths []cluster.Path
	for _, vip := range s.Model.Conf.VIPs {
		if p := s.paths[vip]; p.Lost || len(p.Nodes) > 0 {
			paths = append(paths, cluster.Path{VIP: vip, Nodes: p.Nodes, Reflected: p.Lost && e.isReflected(vip), Unreachable: p.unreachable})
		}
	}
	return paths
}
