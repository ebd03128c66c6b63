// Package resets predicts whether a move of a service would reset this node's connections. Fail-backs wait for the long-lived ones,
// a drain warns of them, and a stalled proxy gives way sooner if none would be reset.
package resets

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Count is what the host's sockets show of a service's connections.
type Count struct {
	LongLived int // the connections that are older than timing.LongLived
	// BoundToLink means that a listener or a connection takes packets from one link only, and so none from the tunnel.
	BoundToLink bool
}

// Predictor has the prediction for one service.
type Predictor struct {
	view  *view.Service
	count Count

	keptBy      []string
	moveIsFree  bool
	isAwaited   bool // a fail-back that would reset connections may be due soon
	published   cluster.LongLived
	publishedAt time.Time
}

// NewPredictor returns the prediction for a service that has not been counted yet.
func NewPredictor(v *view.Service) Predictor { return Predictor{view: v} }

// Observe takes a new count, and reports whether it differs from the previous one in a way that matters.
func (s *Predictor) Observe(count Count) (matters bool) {
	old := s.count
	s.count = count
	crossesZero := (old.LongLived == 0) != (count.LongLived == 0)
	return old != count && (s.isAwaited || crossesZero || old.BoundToLink != count.BoundToLink)
}

// Update predicts the effect of the next move, and reports whether MoveIsFree has changed. The argument `retainer` is nil if this node
// keeps no connection of the service.
func (s *Predictor) Update(plan *services.Decision, announcing bool, retainer *retention.Retainer) (changed bool) {
	s.keptBy = nil
	hasClients := announcing || retainer.InChain()
	if hasClients && !s.count.BoundToLink {
		s.keptBy = retainer.KeptBy()
	}
	wasFree := s.moveIsFree
	s.moveIsFree = retainer != nil && (!announcing || slices.Contains(s.keptBy, s.successor(plan)))

	mayReset := false
	s.isAwaited = false
	if hasClients && s.view.Model.Rules.Failback == services.FailbackDefault {
		mayReset, s.isAwaited = s.findFailbacks(plan)
	}
	s.publish(mayReset)
	return s.moveIsFree != wasFree
}

// successor returns the standby that would be elected next, or "".
func (s *Predictor) successor(plan *services.Decision) string {
	for i := range plan.Candidates {
		if c := &plan.Candidates[i]; !c.Chosen && c.Fitness >= services.Trial && s.isInSameElection(c) {
			return c.Node
		}
	}
	return ""
}

func (s *Predictor) isInSameElection(c *services.Candidate) bool {
	return s.view.Model.Conf.Scope != "site" || c.Site == s.view.Node.Model.Self.Site
}

// findFailbacks looks at the nodes that come before this one in the takeover order, and would not keep its connections. It reports whether
// there are any, and whether one of them is away or in a hold-down, so that its return depends on the count.
func (s *Predictor) findFailbacks(plan *services.Decision) (mayReset, isAwaited bool) {
	self := plan.Candidate(s.view.Node.Self())
	for i := range plan.Candidates {
		c := &plan.Candidates[i]
		if s.isInSameElection(c) && c.Precedes(self) && !slices.Contains(s.keptBy, c.Node) {
			mayReset = true
			isAwaited = isAwaited || c.Fitness < services.Ready
		}
	}
	return mayReset, isAwaited
}

// publish updates what this node gossips. A change from or to zero is published at once, and any other at most once in
// timing.CountInterval, and only while a fail-back may wait for it.
func (s *Predictor) publish(mayReset bool) {
	if !mayReset || s.count.LongLived == 0 {
		s.published = cluster.LongLived{}
		return
	}
	s.published.KeptBy = s.keptBy
	if s.published.Count == s.count.LongLived {
		return
	}
	if s.published.Count == 0 || (s.isAwaited && !s.view.Within(s.publishedAt, timing.CountInterval)) {
		s.published.Count = s.count.LongLived
		s.publishedAt = s.view.Now
	}
}

// Published returns what a node must know before it takes the service back.
func (s *Predictor) Published() cluster.LongLived { return s.published }

// KeptBy returns the nodes that would keep all of this node's connections if they took the service.
func (s *Predictor) KeptBy() []string { return s.keptBy }

// MoveIsFree reports whether the service would keep its connections if it left this node now.
func (s *Predictor) MoveIsFree() bool { return s.moveIsFree }

// IsAwaited reports whether a fail-back may depend on the ages of this node's connections, so that they must be counted often.
func (s *Predictor) IsAwaited() bool { return s.isAwaited }
