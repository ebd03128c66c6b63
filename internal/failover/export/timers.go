package export

import (
	"maps"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// This file measures how long each elected node takes to export its routes. Every node times every candidate, so that the election can
// skip a node that does not notice its own failure.
//
// Capability: export.

// Timers has a timer for each node that is elected and has not exported its route.
type Timers struct {
	view   *view.Service
	byNode map[string]services.ExportTimer // has entries only for the timers that run

	refusedNow    bool // this node has sent its route, but the routers do not use it
	refusedBefore bool // the routers refused this node's last route, and may still refuse the present one
}

// Timeout decides how long an elected node may take to export its routes.
//
// The time is `handover_timeout` (10 s). While this node or an announcing peer is stopping, the time is at most a sixth of `stop.timeout`.
// A stopping node can wait for only half of `stop.timeout`, which must suffice to try two successors and to drain.
//
// Without this rule, one hung standby would use up the time, and the stopping node would exit before the next standby had announced.
//
// Script: stopping-node-timeout.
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

// Overdue decides whether a node is passed over because it did not export its routes in time.
//
// A node is overdue from the end of its Timeout until the end of its back-off. The back-off is twice the timeout after the first failure,
// and doubles with each further failure, up to 32 times the timeout. The election treats an overdue node as Stuck.
//
// Without this rule, a handover to a node that cannot export a route would never end, and the next candidate would not be tried.
//
// Script: export-timeout.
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
	maps.DeleteFunc(t.byNode, func(node string, _ services.ExportTimer) bool { return !t.view.Node.IsConfigured(node) })
}

// giveUp ends a node's attempt at once, as if its time had run out.
func (t *Timers) giveUp(node string) {
	timer := t.byNode[node]
	timer.GiveUp(t.Timeout(), t.view.Now)
	t.set(node, timer)
}

// ownRouteExported decides whether an exported route resets this node's back-off.
//
// An exported route stops the timer, and normally resets the back-off too. After a refusal the count of failures is kept, because the new
// route can look exported until the routers are seen to refuse it too.
//
// Without this rule, the pauses between refused attempts would never grow, and each attempt can disturb the clients.
//
// Script: no-guard-after-failed-retry.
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

func (t *Timers) set(node string, timer services.ExportTimer) {
	if t.byNode == nil {
		t.byNode = map[string]services.ExportTimer{}
	}
	t.byNode[node] = timer
	if timer == (services.ExportTimer{}) {
		t.Reset(node)
	}
}

// Update starts the timer of each node that was elected, and stops the others. The argument `views` has the inputs of that election. The
// argument `exported` says whether this node's own routes are exported.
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
		case DeclinesElection(&state), t.view.Node.Rejected():
			// If the peers do not accept this node as a cluster member, it sees only part of the election, and cannot tell who should export.
			t.Reset(c.Node)
		default:
			t.observe(c.Node, c.Chosen && c.Alive, state.Announcing && state.Exported)
		}
		if t.Overdue(&t.view.Clock, c.Node) != state.Overdue {
			t.view.Recheck()
		}
	}
}

// PeerReturned runs when gossip finds a peer again. If that peer was active all along, the standbys that still saw the peer were right
// not to export, so their timers are reset.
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

// DeclinesElection reports whether an elected peer has a known reason not to export: it is Stuck, or it defers a takeover. Such a peer
// needs no export timer, because it gossips when that reason ends.
func DeclinesElection(peer *services.State) bool {
	return peer.Fitness == services.Stuck || peer.Defers
}
