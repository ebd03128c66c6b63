//go:build integration

// Package routers_test shows that a fault of a site's routers moves nothing within its LAN, and that the other site serves if it lasts.
package routers_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	atmAddress = "10.255.0.10:8001"
	gateway    = "tor-bj"
	// aftermath outlasts the wait for a stalled router, so that a needless move would have happened.
	aftermath = 8 * time.Second
)

func TestGatewayFails(t *testing.T) {
	for name, management := range map[string]bool{"gossip on the management link": true, "gossip on the uplink": false} {
		t.Run(name, func(t *testing.T) {
			n := start(t, banklab.Deployment{Protocol: banklab.BGP, ManagementGossip: management})

			branches := watchBranches(n)
			n.StopRouting(gateway)
			branches.awaitServer(n, "lb-sh-1")
			branches.expect(t, n, "a gateway without routes", 10*time.Second, "lb-bj-1", "lb-sh-1")

			n.StartRouting(gateway)
			n.AwaitWAN(gateway)
			n.WaitFor("the end of the alarms", time.Minute, func() bool { return len(alarms(n)) == 0 })
			n.Node("lb-bj-1").Rhid("failback")
			n.AwaitServicesAtHome()

			branches = watchBranches(n)
			n.PowerOff(gateway)
			time.Sleep(aftermath)
			branches.expect(t, n, "a gateway without power", 5*time.Second, "lb-bj-1")
		})
	}
}

func TestDesignatedRouterStops(t *testing.T) {
	n := start(t, banklab.Deployment{Protocol: banklab.OSPF, ManagementGossip: true})
	for _, router := range []string{"tor-bj2", "tor-bj"} { // Whichever is the designated router, it has its turn.
		branches := watchBranches(n)
		n.StopRouter(router, time.Second)
		time.Sleep(aftermath)
		branches.expect(t, n, "the stop of "+router, 5*time.Second, "lb-bj-1")
		n.StartRouter(router)
		n.WaitFor("the end of the alarms", time.Minute, func() bool { return len(alarms(n)) == 0 })
	}
}

// The other site takes over with a route that it has withdrawn just before. A host of the LAN still remembers that, and rejects the
// route as soon as the LAN returns. The clients must have no second outage.
func TestLANReturnsBesideRejectedRoute(t *testing.T) {
	const (
		designatedRouter = "tor-bj2"
		lanGap           = 5 * time.Second
		shortestOutage   = 500 * time.Millisecond
	)
	n := start(t, banklab.Deployment{Protocol: banklab.OSPF, ManagementGossip: true})
	n.Node("lb-bj-1").Rhid("switch", "atm", "--to", "lb-sh-1")
	n.ForgetFlushedLSAs(banklab.Nodes()...)
	n.Node("lb-bj-1").Rhid("switch", "atm", "--auto")
	n.AwaitServicesAtHome()
	n.AwaitSettledOSPF(designatedRouter)
	n.ForgetFlushedLSAs(append(banklab.SiteRouters(), "branch-bj", "branch-sh", "lb-sh-1", "lb-sh-2")...)

	branches := watchBranches(n)
	n.StopRouter(designatedRouter, lanGap)
	branches.awaitServer(n, "lb-sh-1")
	time.Sleep(banklab.RejectedLSAWait)
	for _, b := range branches {
		b.connections.Stop()
		b.terminals.Stop()
		outages := 0
		for _, period := range labcluster.Periods(b.connections.Attempts()) {
			t.Logf("%s was served by %q for %v", b.name, period.Server, period.Length().Round(100*time.Millisecond))
			if period.IsOutage() && period.Length() >= shortestOutage {
				outages++
			}
		}
		if outages != 1 {
			t.Errorf("%s has had %d outages, want 1", b.name, outages)
		}
	}
}

func start(t *testing.T, d banklab.Deployment) *banklab.Network {
	t.Helper()
	d.NoMonitor = true
	n := banklab.StartDeployment(t, d)
	n.Node("srv-bj").ServeBackend(9000)
	n.Node("srv-sh").ServeBackend(9000)
	n.AwaitServicesAtHome()
	return n
}

// alarms returns the codes of all nodes' alarms.
func alarms(n *banklab.Network) (codes []string) {
	for _, node := range banklab.Nodes() {
		status, _ := labcluster.TryStatus(n.Node(node))
		for _, a := range status.Alarms {
			codes = append(codes, a.Code)
		}
	}
	return codes
}

// branch has the clients of one branch.
type branch struct {
	name        string
	connections *lab.Prober
	terminals   *lab.Terminals
}

type branches []branch

func watchBranches(n *banklab.Network) (all branches) {
	for _, name := range []string{"client-bj", "client-sh"} {
		client := n.Node(name)
		all = append(all, branch{
			name:        name,
			connections: client.Probe(atmAddress, 100*time.Millisecond),
			terminals:   client.StartTerminals(atmAddress, lab.TerminalOptions{Held: 4}),
		})
	}
	all.awaitServer(n, "lb-bj-1")
	return all
}

// awaitServer waits until a node has answered every branch for a second.
func (all branches) awaitServer(n *banklab.Network, node string) {
	for _, b := range all {
		n.WaitFor(node+" to serve "+b.name, 30*time.Second, func() bool { return b.connections.Result().Who[node] >= 10 })
	}
}

// expect ends the watch. It checks which nodes have served, for how long clients have waited, and that no node has stepped down.
// If only one node has served, the terminals must have kept their connections.
func (all branches) expect(t *testing.T, n *banklab.Network, fault string, limit time.Duration, servers ...string) {
	t.Helper()
	for _, b := range all {
		b.connections.Stop()
		var served []string
		var waited time.Duration
		for _, period := range labcluster.Periods(b.connections.Attempts()) {
			if period.IsOutage() {
				waited += period.Length()
			} else if !slices.Contains(served, period.Server) {
				served = append(served, period.Server)
			}
		}
		t.Logf("%s: %s has waited for %v, and was served by %v", fault, b.name, waited.Round(100*time.Millisecond), served)
		if diff := cmp.Diff(servers, served); diff != "" || waited > limit {
			t.Errorf("%s: %s has waited for %v, at most %v is allowed; its servers (-want +got):\n%s", fault, b.name, waited, limit, diff)
		}
		if result := b.terminals.Stop(); len(servers) == 1 && result.Losses() > 0 {
			t.Errorf("%s: the terminals of %s have lost connections: %v", fault, b.name, result)
		}
	}
	if slices.Contains(alarms(n), control.AlarmSteppedDown) {
		t.Errorf("%s: a node has stepped down", fault)
	}
}
