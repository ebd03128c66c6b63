package failover

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// singleNodeView presents the drains of a single node as a cluster of one; nil without drains.
func (e *Engine) singleNodeView() *cluster.View {
	drains := e.Overrides()
	if len(drains) == 0 {
		return nil
	}
	state, conf := e.published, &e.model.Self
	state.Services = maps.Clone(state.Services)
	self := cluster.NodeView{
		Node:     cluster.Node{Name: conf.Name, Site: conf.Site, Address: conf.Address, Key: cluster.PublicKey(conf.PublicKey)},
		Liveness: cluster.Alive, Since: e.started, Synced: true, State: &state,
	}
	return &cluster.View{Self: conf.Name, Certainty: cluster.Single, Since: e.started, Nodes: []cluster.NodeView{self}, Intents: drains}
}

// trackShortage records when fewer nodes announce a service than configured, and when that ends.
func (e *Engine) trackShortage(s *service) {
	s.InDrill = e.drilled(s) != nil
	var others status.Routed
	for n := range e.livePeers {
		peer := n.Says(s.name)
		others.Add(peer.Announcing, peer.Places, peer.Sent)
	}
	short := e.ready && s.InRouters(others).Nodes < s.Plan.Wanted && (s.isLocal() || e.knowsCandidates(s))
	event := control.Event{Kind: "service", Subject: s.name, Service: s.name}
	if !short && s.shortageLogged {
		event.What, event.Detail = "announced as asked for again", "after "+e.now.Sub(s.Short).Round(time.Millisecond).String()
		e.record(slog.LevelInfo, event)
		s.shortageLogged = false
	}
	if e.trackSince(&s.Short, short); !short || s.shortageLogged {
		return
	}
	e.wakeAt(s, s.Short.Add(timing.OutageAfter))
	e.wakeAt(s, s.Short.Add(timing.AlarmAfter))
	if alarm := status.TooFew(&s.Service, others, e.now); alarm != nil {
		event.What, event.Code, event.Detail = alarm.Code, alarm.Code, alarm.Detail
		event.Drill = alarm.Drill
		e.record(slog.LevelError, event)
		s.shortageLogged = true
	}
}

// knowsCandidates reports whether this node can judge a remote service. It cannot while
// a live candidate is starting, or has not been reloaded with that service yet.
func (e *Engine) knowsCandidates(s *service) bool {
	if e.view.Certainty == cluster.Settling || e.view.Rejection.Reason != "" {
		return false
	}
	for _, name := range s.Model.Conf.Order {
		n := e.peerNamed(name)
		if n == nil || n.Liveness != cluster.Alive || s.shortageLogged {
			continue
		}
		if state := n.Says(s.name); state.Fitness == services.Unknown && (state.Code == "" || e.within(s, n.Started, ReadyTimeout)) {
			return false
		}
	}
	return true
}

// Status returns a copy of the engine's state. It reuses the capacity of buffer.
func (e *Engine) Status(buffer []status.Service) status.Node {
	n := status.Node{
		Started: e.started, Phase: e.shutdown.phase.String(), Model: e.model, Overload: e.overload, Links: maps.Clone(e.links),
		Overruled: maps.Clone(e.overruled), DriftSince: e.driftSince,
		Services: slices.Grow(buffer[:0], len(e.ordered))[:len(e.ordered)], Checks: make(map[string]status.Check, len(e.checks)),
	}
	if e.shutdown.phase == Running && !e.ready {
		n.Phase = "starting"
	}
	for i, s := range e.ordered {
		n.Services[i] = s.Service
	}
	for id, c := range e.checks {
		n.Checks[id] = c.Check
	}
	if !e.clustered() {
		n.Alone = e.singleNodeView()
	}
	return n
}
