package daemon

import (
	"context"
	"encoding/json"
	"strings"

	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/servers"
)

// askServers is the subject of the request for a node's servers. Its text lists further addresses, separated by spaces.
const askServers = "servers"

func (q *queries) answerServers(ctx context.Context, _, request string) ([]byte, error) {
	own, err := q.ownServers(ctx, strings.Fields(request))
	if err != nil {
		return nil, err
	}
	return json.Marshal(own)
}

func (q *queries) ownServers(ctx context.Context, addresses []string) ([]control.Server, error) {
	var m *model.Model
	if err := q.inLoop(ctx, func(l *loop) error { m = l.m; return nil }); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout/2)
	defer cancel()
	return servers.Read(ctx, m, q.runner.ProxyServers(), addresses)
}

// Servers implements control.Source.
func (q *queries) Servers(ctx context.Context, addresses []string) (control.Servers, error) {
	nodes := []string{q.peers.Self}
	if q.peers.Cluster != nil {
		for _, n := range q.peers.Cluster.SparseView().Nodes {
			if n.Name != q.peers.Self { // The HAProxy of a node whose rhid has stopped, or was never heard, may have connections too.
				nodes = append(nodes, n.Name)
			}
		}
	}
	own := func(ctx context.Context) ([]control.Server, error) { return q.ownServers(ctx, addresses) }
	answers, failures := gatherWithFailures(ctx, q, askServers, strings.Join(addresses, " "), own)
	return servers.Merge(answers, nodes, failures), nil
}
