package failover

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// This file chooses the routed answers: what this node's prober tells the nodes that gossip does not reach, in its
// answers to their path probes. The rules in package serving read the answers of the other nodes.
//
// Capability: lost gossip.

// routedAnswers is what the prober tells the nodes that gossip does not reach.
type routedAnswers struct {
	pathprobe.Unheard

	outdated bool // what the answers must say about some service has changed
}

// troubles is what the routed answers say about one service. Only trackTroubles sets it.
type troubles struct {
	unable     bool // this node cannot serve, so an unheard standby may take over
	probesLost bool // this node's probes used to pass, and are now lost
}

func (e *Engine) trackTroubles(s *service) {
	current := troubles{
		unable:     s.last.State.Fitness <= services.Stuck || s.serving.AcceptsLoss(),
		probesLost: s.evidence.HasLostProbes(),
	}
	if current != s.troubles {
		e.routedAnswers.outdated = true
	}
	s.troubles = current
}

// updateRoutedAnswers tells the prober when the unheard nodes, or what the routed answers must tell those nodes, have changed.
func (e *Engine) updateRoutedAnswers() {
	if !e.opts.PathProbes || !e.effects.Elected {
		return
	}
	var current pathprobe.Unheard
	for peer := range e.node.Peers {
		// Just after its start, this node may simply not have met the peer yet.
		if peer.Liveness != cluster.Alive && e.node.Elapsed(e.node.Started, timing.Listen) {
			current.Nodes = append(current.Nodes, peer.Name)
		}
	}
	sameNodes := slices.Equal(current.Nodes, e.routedAnswers.Nodes)
	hasNews := current.Nodes != nil && e.routedAnswers.outdated
	if sameNodes && !hasNews {
		return
	}
	for _, s := range e.ordered {
		if s.troubles.unable {
			current.Troubles.Add(pathprobe.Unable, s.view.Name)
		}
		if s.troubles.probesLost {
			current.Troubles.Add(pathprobe.ProbesLost, s.view.Name)
		}
	}
	e.routedAnswers = routedAnswers{Unheard: current}
	e.effects.Unheard = &current
}
