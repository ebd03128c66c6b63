package failover

import (
	"cmp"
	"log/slog"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/override"
	"rhid/internal/failover/status"
)

// applyView takes a new view of the cluster and marks the services that it changes.
func (e *Engine) applyView(v cluster.View) {
	old := e.node.Cluster
	e.node.Cluster = v
	e.node.TrackSince(&e.driftSince, slices.ContainsFunc(v.Problems, func(p cluster.Problem) bool { return p.Code == cluster.ProblemDigest }))
	if !slices.EqualFunc(old.Intents, v.Intents, override.Same) {
		e.refreshOverrides()
	}
	if old.Certainty != v.Certainty || !slices.EqualFunc(old.Intents, v.Intents, override.Same) {
		e.drills.Follow(views(e.ordered))
	}
	e.syncOpenPaths()
	if !sameMembership(&old, &v) {
		e.applyLivenessChanges(&old)
		e.markAllDirty()
		return
	}
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Name != e.node.Self() && n.State != old.Nodes[i].State {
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
	for n := range e.node.Peers {
		switch n.Liveness {
		case cmp.Or(before[n.Name], cluster.Unknown):
		case cluster.Dead:
			e.node.Record(slog.LevelWarn, status.NodeChanged(*n))
		case cluster.Alive:
			e.node.Record(slog.LevelInfo, status.NodeChanged(*n))
			e.resetStandbyTimers(n)
		default:
			e.node.Record(slog.LevelInfo, status.NodeChanged(*n))
		}
	}
}
