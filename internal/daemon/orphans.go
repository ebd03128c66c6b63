package daemon

import (
	"context"
	"maps"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/override"
	"rhid/services"
)

// An orphan is an operator override that names a service, group, node or site which this node's configuration lacks.
// The daemon clears it as an operator would, so the record of that also replaces the copy on a node that is down.

// orphanInterval is how often the daemon looks for orphans, apart from the end of a reload or rollout.
const orphanInterval = time.Second

// findOrphans returns the orphans among the stored overrides. A drill has the subject that the operator gave.
func findOrphans(m *model.Model, stored []cluster.Intent) []cluster.Intent {
	return slices.DeleteFunc(slices.Clone(drill.Present(stored)), func(i cluster.Intent) bool { return !override.IsOrphan(m, i) })
}

func hasOverride(all []cluster.Intent, i cluster.Intent) bool {
	return slices.ContainsFunc(all, func(other cluster.Intent) bool { return override.Same(i, other) })
}

// noteOrphans remembers the overrides that have become orphans by a reload from the given model.
func (x *reloader) noteOrphans(from *model.Model) {
	stored := x.overrides()
	before := findOrphans(from, stored)
	x.orphaned = slices.DeleteFunc(findOrphans(x.model(), stored), func(i cluster.Intent) bool {
		return hasOverride(before, i) && !hasOverride(x.orphaned, i)
	})
}

func (d *Daemon) watchOrphans(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-d.phase.After(orphanInterval):
			d.clearOrphans(ctx)
		}
	}
}

// clearOrphans clears the orphans once their removal is final on every live node. Until then a peer may still apply
// them, or a rollback may need them.
//
// A node that is down may have a newer file than this one. So while one is missing, this node clears only the orphans of
// a removal that it has carried out itself.
func (d *Daemon) clearOrphans(ctx context.Context) {
	stored := d.storedIntents()
	if len(stored) == 0 {
		return
	}
	var m *model.Model
	var loaded time.Time
	var orphans, own []cluster.Intent
	_ = d.inLoop(ctx, func(l *loop) error { // fails only when the daemon stops
		m = l.m
		loaded = d.loaded
		if d.standing().Final != "" && l.engine.Phase() == failover.Running {
			orphans = findOrphans(m, stored)
			own = d.orphaned
		}
		return nil
	})
	if len(orphans) == 0 {
		return
	}
	agreed, everyone := d.peersHaveSettledOn(ctx, m, loaded)
	if !agreed {
		return
	}
	d.clearingOrphans.Lock()
	defer d.clearingOrphans.Unlock()
	var current []cluster.Intent // A reload or a command may have come while the peers were asked.
	_ = d.inLoop(ctx, func(l *loop) error { current = findOrphans(l.m, d.storedIntents()); return nil })
	for _, i := range orphans {
		if hasOverride(current, i) && (everyone || hasOverride(own, i)) {
			d.clearOrphan(i)
		}
	}
}

func (c *commands) clearOrphan(i cluster.Intent) {
	if i.Kind == drill.Kind {
		i.Subject = string(services.SubjectCluster)
	}
	end := control.Intent{Kind: i.Kind, Subject: i.Subject, Clear: true, Who: "rhid", Why: "what it names has left the configuration"}
	if err := c.intend(end); err != nil {
		c.log.Error("clearing an override of a removed name failed", "subject", i.Subject, "error", err)
	}
}

// peersHaveSettledOn reports whether every peer runs m for good, or was already down when this node loaded m. The
// result everyone is false if there is a peer of the second kind.
func (x *reloader) peersHaveSettledOn(ctx context.Context, m *model.Model, loaded time.Time) (agreed, everyone bool) {
	if x.cluster == nil {
		return true, true
	}
	view := x.cluster.SparseView()
	if view.Certainty == cluster.Settling || view.Refusal() != "" {
		return false, false
	}
	everyone = true
	for i := range view.Nodes {
		n := &view.Nodes[i]
		runsIt := n.State != nil && (n.State.Digest == m.Digest || maps.Equal(n.State.Keys, m.Config.Written.Shared))
		switch {
		case n.Name == view.Self:
		case n.Liveness == cluster.Alive:
			if !runsIt || x.standingOf(ctx, n).Final != n.State.Digest {
				return false, false
			}
		case runsIt, n.MissedChange, n.Liveness == cluster.Unknown, n.Silent > time.Since(loaded):
			everyone = false
		default:
			return false, false
		}
	}
	return true, everyone
}
