package evidence

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// UpdateProbeRate returns how often the VIPs should be probed, and whether the rate has changed. The argument ownDoubted is true if a
// router's reports put this node's route in doubt, and hasGaps if the service has lately had outages of about a second.
func (s *Analyser) UpdateProbeRate(own *Own, plan *services.Decision, ownDoubted, hasGaps bool) (rate pathprobe.Rate, changed bool) {
	switch {
	case own.Handover.IsGuarded():
		rate = pathprobe.Urgent
	case !own.Act.Announcing() && !s.anyPeerMayAnnounce() && !own.AwaitsOwner:
		rate = pathprobe.Off
	case (ownDoubted || s.anyRouteIsInDoubt(plan)) && s.view.Within(s.facts.ChangedAt, timing.FastProbing):
		rate = pathprobe.Fast
	case hasGaps, s.hasFrequentLosses():
		rate = pathprobe.Fast
	default:
		rate = pathprobe.Steady
	}
	changed = rate != s.probeRate
	s.probeRate = rate
	return rate, changed
}

func (s *Analyser) anyPeerMayAnnounce() bool {
	for peer := range s.view.Node.Peers {
		if s.isSilentAndUnreplaced(peer) || !s.facts.Peer(peer.Name).AnnouncingSince.IsZero() {
			return true
		}
	}
	return s.view.HasUnheardNode()
}

// anyRouteIsInDoubt reports whether a peer's route may have gone, or the probes do not arrive at the elected nodes.
func (s *Analyser) anyRouteIsInDoubt(plan *services.Decision) bool {
	for peer := range s.view.Node.Peers {
		hintedGone := peer.Liveness == cluster.Alive && !s.verdictOn(peer.Name).hint.goneSince.IsZero()
		if hintedGone || s.isSilentAndUnreplaced(peer) {
			return true
		}
	}
	unelected := func(node string) bool { return !plan.Candidate(node).Chosen }
	return s.facts.AnyPath(func(p *observed.Path) bool {
		return len(p.Nodes) == 0 || p.IsLost() || slices.ContainsFunc(p.Nodes, unelected)
	})
}
