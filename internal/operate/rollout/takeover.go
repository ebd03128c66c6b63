package rollout

import (
	"fmt"
	"slices"

	"rhid/internal/api/control"
	"rhid/services"
)

// This file finds out whether a node could take over after its step. If it could not, and the change has not broken that,
// the node is not verified. The change stays, because no client depends on that node.

// shortfall is why a node is not verified, although the change has harmed nothing.
type shortfall struct {
	obstacles []control.Obstacle
	sessions  []string // those that a new node lacks; it may have others
}

func (s *shortfall) isEmpty() bool { return len(s.obstacles) == 0 && len(s.sessions) == 0 }

func (s *shortfall) sentences() []string {
	return slices.Concat(control.DescribeObstacles(s.obstacles), s.sessions)
}

// hasStarted reports that the step has started or restarted the daemon.
func (e *expectation) hasStarted(now *control.Status) bool {
	return e.before == nil || !e.before.Started.Equal(now.Started)
}

// shortfall reads the node's own status.
func (e *expectation) shortfall(now *control.Status) (s shortfall) {
	old := e.indexBefore()
	for _, o := range now.Obstacles {
		// After a reload, a new service is left to awaitAdditions, and a new health check to the daemon's own trial.
		counts := e.hasStarted(now) || (old.byName[o.Service] != nil && !o.Starting)
		if o.Node == now.Node && counts {
			s.obstacles = append(s.obstacles, o)
		}
	}
	if e.before != nil {
		s.obstacles = append(s.obstacles, e.untestedBlocks(now)...)
		return s
	}
	for i := range now.Neighbours {
		if n := &now.Neighbours[i]; !n.Established {
			s.sessions = append(s.sessions, fmt.Sprintf("%s has no session with router %s: %s", now.Node, n.Address, n.Why))
		}
	}
	return s
}

// untestedBlocks returns what standby probes found before a restart, until they have tested the node again.
func (e *expectation) untestedBlocks(now *control.Status) (blocks []control.Obstacle) {
	isUntested := func(r control.Readiness) bool { return r.Node == now.Node && r.State == control.StandbyUntested }
	for _, o := range e.before.Obstacles {
		awaitsTest := func(s control.Service) bool {
			return s.Name == o.Service && slices.ContainsFunc(s.Readiness, isUntested)
		}
		if o.Node == now.Node && o.Reason.Code == services.CodeBlocked && slices.ContainsFunc(now.Services, awaitsTest) {
			blocks = append(blocks, o)
		}
	}
	return blocks
}

// verdict returns the end of a step's report: whether the node could take over, and whether clients are shown to be served.
func (r *Rollout) verdict(n *node) string {
	if !n.shortfall.isEmpty() {
		return ", but not verified: " + n.shortfall.sentences()[0]
	}
	return describeUnverified(unverifiedServices(r.last.status))
}

// unverifiedStarts says why the nodes that the rollout has started or restarted are not verified.
func (r *Rollout) unverifiedStarts() (sentences []string) {
	for _, n := range r.nodes {
		if !n.shortfall.isEmpty() && r.expect(n).hasStarted(n.status) {
			sentences = append(sentences, n.shortfall.sentences()...)
		}
	}
	return sentences
}

// Obstacles returns why nodes could not take over at the end of their steps.
func (r *Rollout) Obstacles() (all []control.Obstacle) {
	for _, n := range r.nodes {
		all = append(all, n.shortfall.obstacles...)
	}
	return all
}
