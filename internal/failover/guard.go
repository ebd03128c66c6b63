package failover

import (
	"net/netip"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/pathprobe"
	"rhid/services"
)

// guard is a withdrawal without proof, which is undone if it makes a VIP unreachable.
type guard struct {
	vips       []netip.Prefix
	dependents []string // peers whose probes reached this node before
}

// attemptWithdrawal starts a guarded withdrawal, or blocks the handover if that is forbidden or certain to fail.
func (e *Engine) attemptWithdrawal(s *service, d *services.Decision, vips []netip.Prefix) {
	h := &s.handover
	if busy := e.probes.guardedVIPs; busy > 0 && busy+len(vips) > pathprobe.MaxUrgent {
		s.view.WakeAt(e.node.Now.Add(timing.GuardQueueRetry))
		return
	}
	h.failedWith, h.retryRequested = h.evidence, false
	switch {
	case len(vips) == 0: // only the hints can bring the route back
		e.endHandover(s)
	case e.holdsUnverified():
		e.block(s, e.missingProof(s, vips)+", and unverified_handover is hold")
	case e.successorsUnroutable(s, d):
		e.block(s, "the routers have no path to the elected node")
	case slices.ContainsFunc(vips, func(vip netip.Prefix) bool { return e.reachesNoNode(s, vip) }):
		e.block(s, e.missingProof(s, vips))
	default:
		e.enterState(s, cluster.HandoverGuarded)
		h.guard = guard{vips, e.dependents(s)}
		e.probes.guardedVIPs += len(vips)
		e.watchGuard(s)
	}
}

func (e *Engine) holdsUnverified() bool { return e.node.Config().Cluster.UnverifiedHandover == "hold" }

// watchGuard ends a guarded withdrawal as soon as its outcome is known.
func (e *Engine) watchGuard(s *service) {
	g := &s.handover.guard
	vips := slices.DeleteFunc(slices.Clone(g.vips), func(vip netip.Prefix) bool { return s.paths[vip] == nil }) // removed by a reload
	for _, vip := range vips {
		lostAtPeer := func(node string) bool {
			path, known := s.view.PeerState(node).PathTo(vip)
			return known && len(path.Nodes) == 0 && !path.Reflected
		}
		if e.reachesNoNode(s, vip) || slices.ContainsFunc(g.dependents, lostAtPeer) {
			if s.view.Elapsed(s.handover.since, timing.GuardGrace) {
				e.block(s, "without its route, path probes of "+vip.String()+" reached no node")
			}
			return
		}
	}
	if e.missingProof(s, vips) == "" || s.view.Elapsed(s.handover.since, timing.GuardTimeout) {
		e.endHandover(s)
	}
}

func (e *Engine) reachesNoNode(s *service, vip netip.Prefix) bool {
	return s.paths[vip].Lost && !e.servedElsewhere(s, vip)
}

func (e *Engine) releaseGuard(s *service) {
	e.probes.guardedVIPs -= len(s.handover.guard.vips)
	s.handover.guard = guard{}
}

// block keeps the route at the worst rank until there is proof or reason for another attempt.
func (e *Engine) block(s *service, cause string) {
	if s.handover.cause = cause; s.handover.fromBackup {
		e.enterState(s, cluster.HandoverBackup)
	} else {
		e.enterState(s, cluster.HandoverBlocked)
	}
}
