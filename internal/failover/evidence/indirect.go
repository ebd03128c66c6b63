package evidence

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// Some signs of a fault are indirect: brief losses that recur, a loss of some flows, a full conntrack table, a LAN that flaps, and servers
// that keep failing. Some clients are still served, and the cause may follow the service. This file has the limit that all moves for such
// a sign share.
//
// Capability: probes.

// sign remembers whether a move has been tried for one kind of indirect sign. The zero value means that the sign has not been seen.
type sign struct {
	node       string    // the announcer at which it was seen first
	seenAt     time.Time // when it was last seen, at any announcer
	moveFailed bool      // It has been seen at another announcer too, or the service has had to come back.
}

// see records that the sign shows at an announcer now.
func (g *sign) see(c *timing.Clock, node string) {
	if !c.Within(g.seenAt, timing.MoveMemory) {
		*g = sign{node: node}
	}
	g.seenAt = c.Now
	g.moveFailed = g.moveFailed || node != g.node
}

// mayMoveFor decides whether an indirect sign of a fault may move the service.
//
// Such a move is an attempt. It needs a successor that is fit, and that is not known to have such a sign itself. A blocked standby counts,
// because its standby probes may be wrong. The attempt is not repeated once it has failed, until the sign has been away for MoveMemory
// (10 min). The service then stays, and a critical alarm stands.
//
// Without this rule, a load that fills each conntrack table in turn would take the service from node to node for ever.
//
// Scripts: load-fills-every-conntrack-table, every-host-drops-briefly, flapping-lan-tries-blocked-site, half-dead-bond-at-standby-too.
func (s *Service) mayMoveFor(g sign, successors []cluster.ServiceState) bool {
	return !g.moveFailed && slices.ContainsFunc(successors, isWorthTrying)
}

// isWorthTrying reports whether a node could take over, and has no indirect sign of a fault itself.
func isWorthTrying(state cluster.ServiceState) bool {
	hasLossyLink := slices.ContainsFunc(state.Paths, func(p cluster.Path) bool { return p.Survey.Link == cluster.LinkLossy })
	losesFlows := state.Readiness != nil && slices.ContainsFunc(state.Readiness.Ports, func(test cluster.PortTest) bool {
		return test.Finding == cluster.StandbyLossyLink
	})
	return isFit(&state.State) && !hasLossyLink && !losesFlows && !state.ConntrackFull
}

// candidatesBesides returns the states of the live candidates, including this node, that could serve in the place of a node.
func (s *Service) candidatesBesides(node string) (states []cluster.ServiceState) {
	for _, name := range s.view.Model.Conf.Order {
		if state := s.view.Reported(name); name != node && state.Fitness > services.Out {
			states = append(states, state)
		}
	}
	return states
}
