package failover

import (
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/pathprobe"
	"rhid/services"
)

// routedAnswers is what the prober tells the nodes that gossip does not reach.
type routedAnswers struct {
	pathprobe.Unheard

	outdated bool // the troubles of some service have changed
}

// troubles are those of one service.
type troubles struct{ unable, probesLost bool }

func (e *Engine) trackTroubles(s *service) {
	current := troubles{s.state.Fitness <= services.Stuck || s.clients.acceptsLoss, s.evidence.HasLostProbes()}
	e.routedAnswers.outdated = e.routedAnswers.outdated || current != s.troubles
	s.troubles = current
}

func (e *Engine) updateRoutedAnswers() {
	if !e.opts.PathProbes || !e.effects.Elected {
		return
	}
	var current pathprobe.Unheard
	for peer := range e.node.Peers {
		if peer.Liveness != cluster.Alive && e.node.Elapsed(e.node.Started, timing.Listen) { // until then they may just be new
			current.Nodes = append(current.Nodes, peer.Name)
		}
	}
	if slices.Equal(current.Nodes, e.routedAnswers.Nodes) && (current.Nodes == nil || !e.routedAnswers.outdated) {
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
