package services

import "slices"

// candidates returns the nodes in the service's order, followed by any others that still announce it, each
// with its fitness and reason.
func (d *decider) candidates(s Service, o overrides) []Candidate {
	order := slices.Clone(s.Order)
	for _, n := range d.sorted {
		if d.in.Views[n].Services[s.Name].Announcing && !slices.Contains(s.Order, n) {
			order = append(order, n)
		}
	}
	out := make([]Candidate, len(order))
	for i, name := range order {
		node := d.nodes[name]
		view := d.in.Views[name]
		st := view.Services[s.Name]
		c := &out[i]
		*c = Candidate{
			Node: name, Site: node.Site, Place: i, Alive: view.Alive,
			Fitness: st.Fitness, Reason: st.Reason, state: st, restarted: view.Fresh,
			atCapacity: i > 0 && node.Capacity > 0 && d.load[name] >= node.Capacity,
		}
		c.applyFailureDetection(view)
		c.demoteIfBlocked()
	}
	holdDownSuperseded(&s, out)
	for i := range out {
		c := &out[i]
		st := &out[i].state
		if failed := c.failedSuccessor(out); failed != "" && !o.drainedEverywhere {
			c.takeBack(failed, o)
		} else {
			if i >= len(s.Order) {
				c.limit(Drained, Reason{Code: CodeNotInOrder, Evidence: "not in the service's order; announces until a listed node takes over"})
			}
			o.apply(c)
		}
		c.Holds = st.Announcing && (c.Alive || c.Usable())
		c.stopping = st.Fitness == Drained
		c.incumbent = c.winsAgainstEquals(s) || c.reclaims(s)
		c.preference = s.preference(c.Node, st.Penalty)
		c.staysOnTie = s.Preferences != nil && c.Holds
	}
	return out
}

// winsAgainstEquals reports that the node is active, and keeps the service against a node of the same fitness. Below Ready
// that is always so, because a move would gain nothing. At Ready it takes failback never, and a node that has not just started.
func (c *Candidate) winsAgainstEquals(s Service) bool {
	neverFailsBack := s.Sticky && !c.state.Young
	return c.Holds && c.Usable() && (c.Fitness < Ready || neverFailsBack)
}

// applyFailureDetection lowers fitness on a lost heartbeat, a lost route or a handover timeout.
func (c *Candidate) applyFailureDetection(view View) {
	if c.Fitness == Unknown && c.Reason.Code == "" {
		c.Reason = Reason{Code: CodeNotChecked, Evidence: "the node has not reported its health yet"}
	}
	routeRemains := c.state.Announcing && c.state.Witness == SeesRoute
	switch {
	case !view.Alive && view.Lost && routeRemains:
		c.Reason = Reason{Code: CodeRouteSeen, Evidence: "heartbeat lost, but the routers still have its route: failover is deferred"}
	case !view.Alive:
		c.Fitness = Out
		c.Reason = Reason{Code: CodeNodeAbsent, Evidence: "the node is down or unreachable"}
	case c.state.Witness == RouteDoubtful && c.state.Announcing:
		c.state.Converged = false
	case c.state.Witness == RouteGone && c.state.Announcing:
		c.state.Exported = false
		c.state.Converged = false
		c.limit(Stuck, Reason{Code: CodeRouteGone, Evidence: "every router lost the node's route while it should announce"})
	}
	if c.state.Overdue {
		c.limit(Stuck, Reason{Code: CodeNotExported, Evidence: "elected, but its route was not advertised within handover_timeout"})
	}
}

// limit caps the candidate's fitness at most, and records why if that lowers it.
func (c *Candidate) limit(most Fitness, why Reason) { limit(&c.Fitness, &c.Reason, most, why) }

// Limit caps the fitness at most, and records why if that lowers it.
func (s *State) Limit(most Fitness, why Reason) { limit(&s.Fitness, &s.Reason, most, why) }

// Impair limits the fitness to Trial because of a fault. The fault replaces a hold-down as the
// reason, since a node that is only held down counts as healthy.
func (s *State) Impair(why Reason) {
	if s.heldDown() {
		s.Fitness = Ready
		s.Soon = false
		s.AwaitsConnections = 0
	}
	s.Limit(Trial, why)
}

// IsHeldDown reports whether the node is healthy, and only a hold-down or flap damping lowers its fitness.
func (c *Candidate) IsHeldDown() bool { return c.Fitness == Trial && c.state.heldDown() }

// AwaitedConnections returns the number of long-lived connections for which the node's fail-back waits.
func (c *Candidate) AwaitedConnections() int {
	if !c.Alive || !c.IsHeldDown() {
		return 0
	}
	return c.state.AwaitsConnections
}

func (s *State) heldDown() bool {
	return s.Fitness == Trial && (s.Code == CodeFailback || s.Code == CodeDamped)
}

func limit(f *Fitness, r *Reason, most Fitness, why Reason) {
	if *f > most {
		*f = most
		*r = why.replacing(*r)
	}
}
