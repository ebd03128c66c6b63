package export

import (
	"maps"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Timers has a timer for each node that is elected and has not exported its route.
// One that runs out makes the node stuck, with back-off. Script: export-timeout.
type Timers struct {
	view   *view.Service
	byNode map[string]services.HandoverTimer // only those that run

	refusedNow    bool // this node's route is sent, but not used
	refusedBefore bool // this node's last attempt was refused, and the present one may yet be
}

// Timeout is how long an elected node may take. A stopping node can wait for only half of stop.timeout,
// which must suffice to try two successors and to drain. Script: stopping-node-timeout.
func (t *Timers) Timeout() time.Duration {
	stopping := t.view.Node.Stopping
	conf := t.view.Node.Config()
	for peer := range t.view.Node.LivePeers {
		if state := peer.Service(t.view.Name); state.Announcing && state.Code == services.CodeStopping {
			stopping = true
		}
	}
	if stopping {
		return min(conf.Cluster.HandoverTimeout, conf.Stop.Timeout/6)
	}
	return conf.Cluster.HandoverTimeout
}

// Overdue reports that a node failed to export in time and is not yet due for another attempt.
func (t *Timers) Overdue(clock *timing.Clock, node string) bool {
	timer, runs := t.byNode[node]
	if !runs {
		return false
	}
	overdue, changesAt := timer.Over(t.Timeout(), clock.Now)
	clock.WakeAt(changesAt)
	return overdue
}

// Reset makes a node that failed to export eligible again at once.
func (t *Timers) Reset(node string) {
	delete(t.byNode, node)
	if len(t.byNode) == 0 {
		t.byNode = nil // at rest no timer runs, and an empty map would still take half a kilobyte
	}
}

// Configure forgets the nodes that a reload has removed.
func (t *Timers) Configure() {
	maps.DeleteFunc(t.byNode, func(node string, _ services.HandoverTimer) bool { return !t.view.Node.IsConfigured(node) })
}

func (t *Timers) giveUp(node string) {
	timer := t.byNode[node]
	timer.GiveUp(t.Timeout(), t.view.Now)
	t.set(node, timer)
}

// ownRouteExported stops this node's timer. A route can count as exported until its refusal shows,
// which must not reset the back-off. Script: no-guard-after-failed-retry.
func (t *Timers) ownRouteExported() {
	self := t.view.Node.Self()
	if !t.refusedBefore {
		t.Reset(self)
		return
	}
	timer := t.byNode[self]
	timer.Stop()
	t.set(self, timer)
}

func (t *Timers) observe(node string, elected, exported bool) {
	if timer, runs := t.byNode[node]; runs || (elected && !exported) {
		timer.Observe(elected, exported, t.Timeout(), t.view.Now)
		t.set(node, timer)
	}
}

func (t *Timers) set(node string, timer services.HandoverTimer) {
	if t.byNode == nil {
		t.byNode = map[string]services.HandoverTimer{}
	}
	t.byNode[node] = timer
	if timer == (services.HandoverTimer{}) {
		t.Reset(node)
	}
}

// Update starts the timer of each node that was elected, and stops the others.
// views are the inputs of that election, and exported is about this node.
func (t *Timers) Update(plan *services.Decision, views map[string]services.View, exported bool) {
	exported = exported && !t.refusedNow
	for i := range plan.Candidates {
		c := &plan.Candidates[i]
		state := views[c.Node].Services[t.view.Name]
		switch {
		case c.Node == t.view.Node.Self() && plan.Verdict == services.Announce && exported:
			t.ownRouteExported()
		case c.Node == t.view.Node.Self():
			t.observe(c.Node, plan.Verdict == services.Announce, exported)
		case DeclinesElection(&state), t.view.Node.Rejected(): // a rejected node sees only part of the election
			t.Reset(c.Node)
		default:
			t.observe(c.Node, c.Chosen && c.Alive, state.Announcing && state.Exported)
		}
		if t.Overdue(&t.view.Clock, c.Node) != state.Overdue {
			t.view.Recheck()
		}
	}
}

// PeerReturned follows a peer's return. If it was active all along, the standbys that saw it were right not to export.
func (t *Timers) PeerReturned(returned *cluster.NodeView) {
	if !returned.Service(t.view.Name).IsExported() {
		return
	}
	for peer := range t.view.Node.Peers {
		if !peer.Service(t.view.Name).Announcing {
			t.Reset(peer.Name)
		}
	}
}

// DeclinesElection reports that a peer knows why it does not export, and will say when that ends.
func DeclinesElection(peer *services.State) bool {
	return peer.Fitness == services.Stuck || peer.Defers
}
