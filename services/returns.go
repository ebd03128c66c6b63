package services

import "math"

// These rules concern a node that returns to a service. Every node applies them to its peers' states, so that none
// acts in the interval before the returning node has published its own conclusion.

// Supersedes reports that s has taken a service over while another node, which still announces it, was
// out of contact. worstRank is the length of the takeover order.
func (s *State) Supersedes(node string, other *State, worstRank int) bool {
	if !s.Announcing || !other.Announcing || s.Term <= other.Term {
		return false
	}
	active := s.Rank < worstRank && !s.Tentative
	beganDuringPause := other.PausedInTerm > 0 && s.Term > other.PausedInTerm
	return s.TookOverFrom == node || (beganDuringPause && active)
}

// holdDownSuperseded lowers to Trial each node that was replaced while it was out of contact, and gives it a later term
// than its successor's. The node therefore does not draw the traffic back when it returns. With PerSite, only a node of
// its own site can replace it.
func holdDownSuperseded(s *Service, all []Candidate) {
	for i := range all {
		c := &all[i]
		if !c.state.Announcing {
			continue
		}
		for j := range all {
			successor := &all[j]
			sameElection := !s.PerSite || successor.Site == c.Site
			if sameElection && successor.Alive && successor.state.Supersedes(c.Node, &c.state, len(s.Order)) {
				c.limit(Trial, Reason{Code: CodeFailback, Evidence: successor.Node + " has taken over meanwhile"})
				c.state.Term = successor.state.Term + 1
			}
		}
	}
}

// FailedAfter reports that s became active after the given term, and has stepped down.
func (s *State) FailedAfter(term uint64) bool { return s.Code == CodeSteppedDown && s.Term > term }

// failedSuccessor returns the node that c takes the service back from, or "".
func (c *Candidate) failedSuccessor(all []Candidate) string {
	if !c.Alive || c.Fitness < Trial {
		return ""
	}
	if c.state.HandsOver {
		for i := range all {
			if all[i].Alive && all[i].state.FailedAfter(c.state.Term) {
				return all[i].Node
			}
		}
	}
	return c.state.TakesBackFrom
}

// takeBack undoes a move whose target has failed. It puts c first, before all earlier operator overrides.
func (c *Candidate) takeBack(from string, o overrides) {
	c.takesBack = true
	c.overrideClock = math.MaxUint64
	c.drained = o.drainClock(c.Node, c.Site) > 0
	c.Reason = Reason{Code: CodeMoveUndone, Evidence: "the service was unreachable at " + from + ", so the move is undone"}
}
