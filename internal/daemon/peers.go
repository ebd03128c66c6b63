package daemon

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/api/report"
)

// peers reaches the other nodes.
type peers struct {
	cluster *cluster.Cluster // nil with a single node
	self    string
	log     *slog.Logger
}

// livePeers returns the names of the live peers that have all the given capabilities.
func (p peers) livePeers(capabilities ...string) []string {
	if p.cluster == nil {
		return nil
	}
	var names []string
	for _, n := range p.cluster.SparseView().Nodes {
		lacks := func(capability string) bool { return !n.State.Has(capability) }
		if n.Liveness == cluster.Alive && n.Name != p.self && !slices.ContainsFunc(capabilities, lacks) {
			names = append(names, n.Name)
		}
	}
	return names
}

// withPeers runs a request for several nodes concurrently, and reports whether all succeeded.
func (p peers) withPeers(nodes []string, request func(node string) error) bool {
	var failed atomic.Bool
	var all sync.WaitGroup
	for _, node := range nodes {
		all.Go(func() {
			if err := request(node); err != nil {
				failed.Store(true)
				p.log.Debug("a request to a peer failed", "node", node, "error", err)
			}
		})
	}
	all.Wait()
	return !failed.Load()
}

// askInto decodes a peer's answer to a request.
func (p peers) askInto(ctx context.Context, node, subject, argument string, answer any) error {
	text, err := p.cluster.Ask(ctx, node, subject, argument)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, answer)
}

func (p peers) askForLocal(ctx context.Context, node, subject string) (*report.Local, error) {
	b, err := p.cluster.Ask(ctx, node, subject, "")
	if err != nil {
		return nil, err
	}
	out := new(report.Local)
	if len(b) > report.MostLocal {
		return nil, fmt.Errorf("the answer of %s is longer than %d bytes", node, report.MostLocal)
	}
	if err := json.Unmarshal(b, out); err != nil {
		return nil, fmt.Errorf("reading the answer of %s: %w", node, err)
	}
	control.UpgradeAlarms(out.Alarms)
	return out, nil
}
