package daemon

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"rhid/announce"
	"rhid/internal/config/model"
	"rhid/internal/failover"
	"rhid/internal/failover/resets"
	"rhid/internal/sys/conncount"
	"rhid/internal/sys/hostnet"
	"rhid/services"
)

// This file counts the connections that a move would reset: regularly for the engine, and on request for a drain.

// askConnections is the subject of the request for a node's connections, and the nodes that would keep them.
const askConnections = "connections"

// countAtRest is how often the connections are counted while no fail-back depends on them. The forwarder counts at the same moments, so
// that both share one read of the kernel's table.
const countAtRest = 30 * time.Second

// watchConnections tells the engine about each service's long-lived connections, until ctx ends.
func (d *Daemon) watchConnections(ctx context.Context) error {
	for d.reportConnections(ctx) == nil {
		select {
		case <-ctx.Done():
		case <-d.phase.After(countAtRest):
		case <-d.countNow:
			select {
			case <-ctx.Done():
			case <-d.phase.After(time.Second):
			}
		}
	}
	return nil // The loop has ended, and reports its own error.
}

// hastenCount asks for a count at the next full second while a fail-back depends on it. The loop calls it once in each tick.
func (l *loop) hastenCount() {
	if l.engine.AwaitsConnectionAges() {
		announce.Signal(l.d.countNow)
	}
}

func (d *Daemon) reportConnections(ctx context.Context) error {
	var m *model.Model
	if err := d.inLoop(ctx, func(l *loop) error { m = l.m; return nil }); err != nil {
		return err
	}
	isCounted := func(s *model.Service) bool {
		return s.KeepsConnections() || (s.Rules.Failback == services.FailbackDefault && !s.Conf.DNSOnly())
	}
	if len(m.Nodes) < 2 || !slices.ContainsFunc(m.Services, isCounted) {
		return nil
	}
	counts := d.counter.Count(ctx)
	listeners := d.hostView.Listeners(hostnet.Within(countAtRest / 2))
	counted := failover.ConnectionsCounted{}
	for _, s := range m.Services {
		count := resets.Count{
			LongLived:   conncount.Sum(counts.LongLived, s.Conf.VIPs),
			BoundToLink: conncount.Sum(counts.BoundToLink, s.Conf.VIPs) > 0 || len(s.PortsBoundToLink(listeners)) > 0,
		}
		if count != (resets.Count{}) {
			counted[s.Name] = count
		}
	}
	return d.inLoop(ctx, func(l *loop) error { l.step(counted); return nil })
}

// heldConnections describes a node's established connections to one service.
type heldConnections struct {
	Count       int      `json:"count"`
	BoundToLink int      `json:"bound_to_link,omitempty"` // how many of them no node can keep
	KeptBy      []string `json:"kept_by,omitempty"`       // the nodes that would keep the others
}

func (q *queries) answerConnections(ctx context.Context, _, _ string) ([]byte, error) {
	held, err := q.ownConnections(ctx)
	if err != nil {
		return nil, err
	}
	return json.Marshal(held)
}

// ownConnections returns the connections of the services that this node announces, or has kept after a move.
func (q *queries) ownConnections(ctx context.Context) (map[string]heldConnections, error) {
	var m *model.Model
	var keptBy map[string][]string
	err := q.inLoop(ctx, func(l *loop) error {
		m = l.m
		keptBy = l.engine.ConnectionsKeptBy()
		return nil
	})
	if err != nil || len(keptBy) == 0 {
		return nil, err
	}
	counts := q.recentConnections(ctx)
	held := map[string]heldConnections{}
	for _, s := range m.Services {
		nodes, hasClients := keptBy[s.Name]
		if count := conncount.Sum(counts.Established, s.Conf.VIPs); hasClients && count > 0 {
			held[s.Name] = heldConnections{Count: count, BoundToLink: min(count, conncount.Sum(counts.BoundToLink, s.Conf.VIPs)), KeptBy: nodes}
		}
	}
	return held, nil
}

// recentConnections returns a count that has begun since the call, or the previous one if the host is too busy for that.
func (q *queries) recentConnections(ctx context.Context) conncount.Counts {
	limited, cancel := context.WithTimeout(ctx, gatherTimeout/2)
	defer cancel()
	if counts := q.counter.Recount(limited); limited.Err() == nil {
		return counts
	}
	return q.Connections(ctx)
}

// addResets notes in a forecast how many connections each move would reset.
func (q *queries) addResets(ctx context.Context, outlook *services.Outlook) {
	isAffected := func(e services.Effect) bool { return e.Moves || e.Lost }
	if !slices.ContainsFunc(outlook.Services, isAffected) {
		return
	}
	for node, byService := range gather(ctx, q, askConnections, "", q.ownConnections) {
		for i := range outlook.Services {
			if effect := &outlook.Services[i]; isAffected(*effect) {
				byService[effect.Service].noteResets(effect, node)
			}
		}
	}
}

// noteResets adds to a move the connections that a node would lose in it.
func (held heldConnections) noteResets(effect *services.Effect, node string) {
	if slices.Contains(effect.After, node) {
		return
	}
	// The clients go to the nodes that the move adds, or to the remaining ones if it adds none.
	successors := slices.DeleteFunc(slices.Clone(effect.After), func(name string) bool { return slices.Contains(effect.Before, name) })
	if len(successors) == 0 {
		successors = effect.After
	}
	reset := held.Count
	if slices.ContainsFunc(successors, func(name string) bool { return slices.Contains(held.KeptBy, name) }) {
		reset = held.BoundToLink
	}
	if reset == 0 {
		return
	}
	if effect.ResetByDrain == nil {
		effect.ResetByDrain = map[string]int{}
	}
	effect.ResetByDrain[node] = reset
}
