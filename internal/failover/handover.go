package failover

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/services"
)

// handover is the state of this node's route while the node is not elected. The election says
// who should announce; the handover keeps a route for as long as clients may depend on it.
type handover struct {
	state      cluster.Handover
	since      time.Time // of the state
	cause      string    // of the state, for people
	fromBackup bool      // the route began as a backup, not as the active one
	guard      guard

	demotedAt time.Time // since when the route has the worst rank
	provenAt  time.Time // since when probes show that no traffic uses it

	evidence       fingerprint
	evidenceSince  time.Time
	failedWith     fingerprint // the evidence when the route was last found to be needed
	retryRequested bool        // by an operator

	backupNeededSince time.Time
	unreachableVIP    netip.Prefix // that started a backup
}

// advanceHandover runs the state machine and corrects the election's verdict for this node.
func (e *Engine) advanceHandover(s *service, d *services.Decision) {
	if d.Verdict == services.Undecided {
		return
	}
	h := &s.handover
	switch {
	case d.Verdict == services.Announce:
		e.endHandover(s)
	case !e.canServe(s, d):
		e.limitFailedHold(s, d)
	case h.state == cluster.HandoverGuarded:
		e.watchGuard(s)
	case !s.Act.Announcing():
		e.considerBackup(s, d)
	case h.state == cluster.HandoverColdStartBackup:
		e.concludeColdStartBackup(s)
	case h.state == cluster.HandoverNone && e.tookOverOnHint(s, d):
		e.becomeBackup(s, d, cluster.HandoverBackup, "the active node's route disappeared and has not been seen since")
	default:
		e.seekWithdrawal(s, d)
	}
	h.correctVerdict(d, len(s.Model.Conf.Order))
	// Being cut off lowers the fitness of a drained backup, which must not change its route.
	d.Draining = d.Draining || h.fromBackup && d.Candidate(e.node.Self()).IsDrained()
	e.node.TrackSince(&h.demotedAt, d.Verdict == services.Hold)
}

// canServe is false if this node has failed, or the whole service is drained. A node that a reload took out
// of the order stops being a candidate when it withdraws, and must still be able to undo that withdrawal.
func (e *Engine) canServe(s *service, d *services.Decision) bool {
	if own := d.Candidate(e.node.Self()); own.Node != "" {
		return own.Usable()
	}
	return s.State.Fitness >= services.Stuck && !s.view.DrainedEverywhere()
}

// seekWithdrawal ends the route of a healthy node: on proof, else by a guarded withdrawal, and
// where probes give no evidence, as soon as the successors report their routes.
func (e *Engine) seekWithdrawal(s *service, d *services.Decision) {
	h, vips := &s.handover, e.verifiableVIPs(s, d)
	missing := e.missingProof(s, vips)
	e.node.TrackSince(&h.provenAt, missing == "")
	if current := e.fingerprint(s, d); current != h.evidence || h.evidenceSince.IsZero() {
		h.retryRequested = h.retryRequested && current.routes == h.evidence.routes // a new route must converge first
		h.evidence, h.evidenceSince = current, e.node.Now
	}
	successorsReady := d.Verdict == services.Withdraw
	neededBefore := h.state == cluster.HandoverBlocked || h.state == cluster.HandoverBackup
	switch {
	case neededBefore:
		h.failedWith.accepted = h.failedWith.accepted && h.evidence.accepted
	case successorsReady:
		e.enterState(s, cluster.HandoverAwaitingProof)
		h.cause = missing
	default:
		e.enterState(s, cluster.HandoverAwaitingSuccessor)
	}
	switch {
	case !successorsReady, e.successorWentSilent(s, d):
	case e.routeIsDead(s), s.view.Elapsed(h.provenAt, e.node.Config().Stop.DrainTime), len(vips) == 0 && !neededBefore, s.view.DNSOnly():
		e.endHandover(s)
	case missing != "" && e.attemptIsDue(s, d):
		e.attemptWithdrawal(s, d, vips)
	}
}

// attemptIsDue reports that waiting longer for proof is pointless. A route that was found to be needed is
// tested again only on better evidence or at an operator's request.
func (e *Engine) attemptIsDue(s *service, d *services.Decision) bool {
	h := &s.handover
	worthTrying := h.state == cluster.HandoverAwaitingProof || h.evidence.improvesOn(h.failedWith)
	return h.retryRequested || worthTrying && s.view.Elapsed(e.convergedAt(s, d), 0)
}

// routeIsDead reports that no router has this node's route and no probe arrives by it.
func (e *Engine) routeIsDead(s *service) bool {
	cannotExport := s.State.Fitness == services.Stuck && s.State.Code != services.CodeCutOff
	if s.handover.fromBackup { // a backup is announced in spite of suspicions
		cannotExport = s.State.Code == services.CodeNoRouter
	}
	return cannotExport && s.Exported.Places == 0 && !e.drawsTraffic(s)
}

// tookOverOnHint reports that this node was elected only because of a hint that has now expired unconfirmed.
func (e *Engine) tookOverOnHint(s *service, d *services.Decision) bool {
	return slices.ContainsFunc(e.successors(s, d), func(n *cluster.NodeView) bool { return s.candidate(n.Name).evidence.expired })
}

// limitFailedHold bounds how long a node whose service is down keeps its route while a healthy node
// announces. Routers may prefer that route whatever its rank, and then it hides the successor's.
func (e *Engine) limitFailedHold(s *service, d *services.Decision) {
	if d.Verdict == services.Hold && s.State.Fitness <= services.Out && e.relieved(s, d) {
		d.Verdict, d.Rank, d.Degraded, d.Reason = services.Withdraw, 0, false, s.State.Reason
	}
	if d.Verdict == services.Hold {
		s.handover.fromBackup = false
		e.enterState(s, cluster.HandoverAwaitingSuccessor)
	} else {
		e.endHandover(s)
	}
}

// relieved reports that a healthy peer has announced for as long as a failed node may wait.
func (e *Engine) relieved(s *service, d *services.Decision) bool {
	limit := e.node.Config().Stop.DrainTime
	switch {
	case e.drawsTraffic(s):
		limit = min(limit, e.propagationTime(s))
	case d.Reason.Code != services.CodeBrake:
	case e.missingProof(s, e.verifiableVIPs(s, d)) == "": // the fault is shared, and the others may be about to find out
		return false
	default:
		limit = e.node.Config().Cluster.ConvergenceTime
	}
	if !s.view.Elapsed(s.handover.demotedAt, limit) {
		return false
	}
	for n := range e.node.LivePeers {
		if peer := n.Says(s.name); mayExport(&peer.State) && s.view.Elapsed(s.candidate(n.Name).announcingSince, limit) {
			return true
		}
	}
	return false
}

// drawsTraffic reports that the probes of some node arrive at this one.
func (e *Engine) drawsTraffic(s *service) bool {
	return s.reaches(e.node.Self()) || len(e.dependents(s)) > 0
}

func (e *Engine) enterState(s *service, state cluster.Handover) {
	if h := &s.handover; h.state != state {
		e.releaseGuard(s)
		h.state, h.since, s.probing.changedAt = state, e.node.Now, e.node.Now
	}
}

func (e *Engine) endHandover(s *service) {
	e.releaseGuard(s)
	s.handover = handover{}
}

// correctVerdict makes the decision say what the state requires.
func (h *handover) correctVerdict(d *services.Decision, worstRank int) {
	hold := func(code services.Code, evidence string) {
		d.Verdict, d.Rank, d.Reason = services.Hold, worstRank, services.Reason{Code: code, Evidence: evidence}
	}
	switch h.state {
	case cluster.HandoverNone:
		if d.Verdict == services.Hold { // a cold-start backup has ended
			d.Verdict, d.Rank = services.Withdraw, 0
		}
	case cluster.HandoverAwaitingSuccessor:
	case cluster.HandoverAwaitingProof:
		if h.cause == "" {
			hold(services.CodeHandover, "path probes reach the successor; waiting for drain_time")
		} else {
			hold(services.CodeHandover, "waiting for proof: "+h.cause)
		}
	case cluster.HandoverGuarded:
		d.Reason.Evidence = "guarded withdrawal: announces again if path probes reach no other node; " + d.Reason.Evidence
	case cluster.HandoverBlocked:
		hold(services.CodeHandoverBlocked, h.cause)
	case cluster.HandoverBackup, cluster.HandoverColdStartBackup:
		hold(services.CodeBackup, h.cause)
	}
}
