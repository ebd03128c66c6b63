//go:build integration

package clients

import (
	"slices"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// startDeployment starts the reference deployment without its monitor.
func startDeployment(t *testing.T, d banklab.Deployment) *bank {
	t.Helper()
	d.NoMonitor = true
	n := banklab.StartDeployment(t, d)
	servers := n.Node("srv-bj").ServeBackend(9000)
	n.Node("srv-sh").ServeBackend(9000)
	n.AwaitServicesAtHome()
	return &bank{Cluster: labcluster.Join(t, n.Lab, banklab.Nodes()...), t: t, client: n.Node("client-bj"), network: n, servers: servers[0]}
}

// branch is a client that opens ten connections a second to the service atm.
type branch struct {
	*bank

	name        string
	connections *lab.Prober
}

// watchBranch starts a client, and returns once a node has served it for a second.
func (b *bank) watchBranch(client, server string) branch {
	b.t.Helper()
	watch := branch{bank: b, name: client, connections: b.Node(client).Probe(bankATM, 100*time.Millisecond)}
	watch.awaitServer(server)
	return watch
}

func (b branch) awaitServer(node string) {
	b.t.Helper()
	b.WaitFor(node+" to serve "+b.name, patience, func() bool { return b.connections.Result().Who[node] >= 10 })
}

// wantServed stops the client. It checks the sum of the client's outages, and the nodes that have served it, in their order.
func (b branch) wantServed(limit time.Duration, servers ...string) {
	b.t.Helper()
	b.connections.Stop()
	var served []string
	var waited time.Duration
	for _, period := range labcluster.Periods(b.connections.Attempts()) {
		if period.IsOutage() {
			waited += period.Length()
		} else {
			served = append(served, period.Server)
		}
	}
	served = slices.Compact(served)
	waited = waited.Round(10 * time.Millisecond)
	b.t.Logf("%s has waited for %v, and was served by %v", b.name, waited, served)
	if waited > limit || !slices.Equal(served, servers) {
		b.t.Errorf("%s: want a wait of at most %v, and the servers %v", b.name, limit, servers)
	}
}
