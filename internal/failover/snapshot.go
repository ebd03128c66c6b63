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
	state, conf := e.node.Published, &e.node.Model.Self
	state.Services = maps.Clone(state.Services)
	self := cluster.NodeView{
		Node:     cluster.Node{Name: conf.Name, Site: conf.Site, Address: conf.Address, Key: cluster.PublicKey(conf.PublicKey)},
		Liveness: cluster.Alive, Since: e.node.Started, Synced: true, State: &state,
	}
	return &cluster.View{Self: conf.Name, Certainty: cluster.Single, Since: e.node.Started, Nodes: []cluster.NodeView{self}, Intents: drains}
}

// trackShortage records when fewer nodes announce a service than configured, and when that ends.
func (e *Engine) trackShortage(s *service) {
	s.InDrill = e.drills.Affects(s.name)
	var others status.Routed
	for n := range e.node.LivePeers {
		peer := n.Says(s.name)
		others.Add(peer.Announcing, peer.Places, peer.Sent)
	}
	short := e.ready && s.InRouters(others).Nodes < s.Plan.Wanted && (s.isLocal() || e.knowsCandidates(s))
	event := control.Event{Kind: "service", Subject: s.name, Service: s.name}
	if !short && s.shortageLogged {
		event.What, event.Detail = "announced as asked for again", "after "+e.node.Now.Sub(s.Short).Round(time.Millisecond).String()
		e.node.Record(slog.LevelInfo, event)
		s.shortageLogged = false
	}
	if e.node.TrackSince(&s.Short, short); !short || s.shortageLogged {
		return
	}
	s.view.WakeAt(s.Short.Add(timing.OutageAfter))
	s.view.WakeAt(s.Short.Add(timing.AlarmAfter))
	if alarm := status.TooFew(&s.Service, others, e.node.Now); alarm != nil {
		event.What, event.Code, event.Detail = alarm.Code, alarm.Code, alarm.Detail
		event.Drill = alarm.Drill
		e.node.Record(slog.LevelError, event)
		s.shortageLogged = true
	}
}

// knowsCandidates reports whether this node can judge a remote service. It cannot while
// a live candidate is starting, or has not been reloaded with that service yet.
func (e *Engine) knowsCandidates(s *service) bool {
	if e.node.Cluster.Certainty == cluster.Settling || e.node.Rejected() {
		return false
	}
	for _, name := range s.Model.Conf.Order {
		n := e.node.Peer(name)
		if n == nil || n.Liveness != cluster.Alive || s.shortageLogged {
			continue
		}
		if state := n.Says(s.name); state.Fitness == services.Unknown && (state.Code == "" || s.view.Within(n.Started, timing.Ready)) {
			return false
		}
	}
	return true
}

// Status returns a copy of the engine's state. It reuses the capacity of buffer.
func (e *Engine) Status(buffer []status.Service) status.Node {
	n := status.Node{
		Started: e.node.Started, Phase: e.shutdown.phase.String(), Model: e.node.Model, Overload: e.checks.Overload(), Links: maps.Clone(e.checks.Links()),
		Overruled: maps.Clone(e.overruled), DriftSince: e.driftSince,
		Services: slices.Grow(buffer[:0], len(e.ordered))[:len(e.ordered)], Checks: e.checks.Status(),
	}
	if e.shutdown.phase == Running && !e.ready {
		n.Phase = "starting"
	}
	for i, s := range e.ordered {
		n.Services[i] = s.status()
	}
	if !e.node.Clustered() {
		n.Alone = e.singleNodeView()
	}
	return n
}
