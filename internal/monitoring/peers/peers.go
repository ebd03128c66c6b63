// Package peers sends requests to the other nodes of the cluster, and decodes their answers.
package peers

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"rhid/cluster"
	"rhid/internal/monitoring/report"
)

// SubjectLocal is the subject of the request for a node's own part of the status page.
const SubjectLocal = "local"

// Client reaches the other nodes.
type Client struct {
	Cluster *cluster.Cluster // nil with a single node
	Self    string
	Log     *slog.Logger
}

// Live returns the names of the live peers.
func (p Client) Live() []string {
	if p.Cluster == nil {
		return nil
	}
	var names []string
	for _, n := range p.Cluster.SparseView().Nodes {
		if n.Liveness == cluster.Alive && n.Name != p.Self {
			names = append(names, n.Name)
		}
	}
	return names
}

// Each runs a request for several nodes concurrently, and reports whether all succeeded.
func (p Client) Each(nodes []string, request func(node string) error) bool {
	var failed atomic.Bool
	var all sync.WaitGroup
	for _, node := range nodes {
		all.Go(func() {
			if err := request(node); err != nil {
				failed.Store(true)
				p.Log.Debug("a request to a peer failed", "node", node, "error", err)
			}
		})
	}
	all.Wait()
	return !failed.Load()
}

// AskInto decodes a peer's answer to a request.
func (p Client) AskInto(ctx context.Context, node, subject, argument string, answer any) error {
	text, err := p.Cluster.Ask(ctx, node, subject, argument)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, answer)
}

// AskForLocal returns the answer to a request that a peer answers with a report.Local.
func (p Client) AskForLocal(ctx context.Context, node, subject string) (*report.Local, error) {
	b, err := p.Cluster.Ask(ctx, node, subject, "")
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
	return out, nil
}
