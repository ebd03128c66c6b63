package failover

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/status"
)

// applyView takes a new view of the cluster and marks the services that it changes.
func (e *Engine) applyView(view cluster.View) {
	old := e.view
	e.view = view
	e.trackSince(&e.driftSince, slices.ContainsFunc(view.Problems, func(p cluster.Problem) bool { return p.Code == cluster.ProblemDigest }))
	if !slices.EqualFunc(old.Intents, view.Intents, sameOverride) {
		e.refreshOverrides()
		e.markAllDirty()
	}
	if old.Certainty != view.Certainty || !slices.EqualFunc(old.Intents, view.Intents, sameOverride) {
		e.followDrillIntent()
	}
	e.syncOpenPaths()
	if !sameMembership(&old, &view) {
		e.applyLivenessChanges(&old)
		e.markAllDirty()
		return
	}
	for i := range view.Nodes {
		if n := &view.Nodes[i]; n.Name != e.self() && n.State != old.Nodes[i].State {
			e.markChangedServices(&old.Nodes[i], n)
		}
	}
}

// sameMembership compares the parts of two views that affect every service.
func sameMembership(a, b *cluster.View) bool {
	sameNode := func(x, y cluster.NodeView) bool {
		sameLiveness := x.Liveness == y.Liveness && x.Since.Equal(y.Since) && x.Synced == y.Synced
		return x.Node == y.Node && sameLiveness && sameNodeState(x.State, y.State)
	}
	sameRejection := a.Rejection == b.Rejection && a.Refusal() == b.Refusal()
	return a.Certainty == b.Certainty && sameRejection && slices.EqualFunc(a.Nodes, b.Nodes, sameNode)
}

func sameNodeState(a, b *cluster.State) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.InterSiteIGP == b.InterSiteIGP && slices.Equal(a.Capabilities, b.Capabilities)
}

func (e *Engine) markChangedServices(old, current *cluster.NodeView) {
	for _, name := range current.ChangedSince(old) {
		if s := e.services[name]; s != nil {
			e.markDirty(s)
		}
	}
}

func (e *Engine) applyLivenessChanges(old *cluster.View) {
	before := map[string]cluster.Liveness{}
	for i := range old.Nodes {
		before[old.Nodes[i].Name] = old.Nodes[i].Liveness
	}
	for n := range e.peers {
		switch n.Liveness {
		case cmp.Or(before[n.Name], cluster.Unknown):
		case cluster.Dead:
			e.record(slog.LevelWarn, status.NodeChanged(*n))
		case cluster.Alive:
			e.record(slog.LevelInfo, status.NodeChanged(*n))
			e.resetStandbyTimers(n)
		default:
			e.record(slog.LevelInfo, status.NodeChanged(*n))
		}
	}
}

// peers iterates over the other nodes, in configured order.
func (e *Engine) peers(yield func(*cluster.NodeView) bool) {
	for i := range e.view.Nodes {
		if n := &e.view.Nodes[i]; n.Name != e.self() && !yield(n) {
			return
		}
	}
}

// livePeers iterates over the other nodes that are up.
func (e *Engine) livePeers(yield func(*cluster.NodeView) bool) {
	for n := range e.peers {
		if n.Liveness == cluster.Alive && !yield(n) {
			return
		}
	}
}

// settled reports that this node knows everything that the live nodes know.
func (e *Engine) settled() bool {
	return !e.clustered() || e.view.Certainty == cluster.Settled || e.view.Certainty == cluster.Single
}

func (e *Engine) settleTimeout() time.Duration {
	return cmp.Or(e.model.Config.Cluster.SettleTimeout, ReadyTimeout)
}

// lacksQuorum reports that `partition: quorum` forbids this node to take anything over.
func (e *Engine) lacksQuorum() bool {
	if !e.clustered() || e.model.Config.Cluster.Partition != "quorum" {
		return false
	}
	up := 1
	for range e.livePeers {
		up++
	}
	return 2*up <= len(e.view.Nodes)
}
