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
	return s.TookOverFrom == node || (other.PausedInTerm > 0 && s.Term > other.PausedInTerm && active)
}

// holdDownSuperseded keeps a node that returns from drawing the traffic back. With PerSite, only its own site can replace it.
func holdDownSuperseded(s *Service, all []Candidate) {
	for i := range all {
		c := &all[i]
		for j := 0; c.state.Announcing && j < len(all); j++ {
			successor := &all[j]
			sameElection := !s.PerSite || successor.Site == c.Site
			if sameElection && successor.Alive && successor.state.Supersedes(c.Node, &c.state, len(s.Order)) {
				c.limit(Trial, Reason{CodeFailback, successor.Node + " has taken over meanwhile"})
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
	for i := 0; c.state.HandsOver && i < len(all); i++ {
		if all[i].Alive && all[i].state.FailedAfter(c.state.Term) {
			return all[i].Node
		}
	}
	return c.state.TakesBackFrom
}

// takeBack puts c first, overriding all earlier operator overrides.
func (c *Candidate) takeBack(from string, w overrides) {
	c.takesBack, c.overrideClock, c.drained = true, math.MaxUint64, w.drainClock(c.Node, c.Site) > 0
	c.Reason = Reason{CodeMoveUndone, "the service was unreachable at " + from + ", so the move is undone"}
}
