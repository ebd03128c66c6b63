//go:build integration

package routers_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/labcluster"
)

// The routers' access lists, in the syntax of nftables.
const (
	dropsPathProbes = `table inet acl {
		chain forward { type filter hook forward priority 0; udp dport 7847 drop; }
	}`
	admitsOnlyServicePorts = `table inet acl {
		chain forward {
			type filter hook forward priority 0;
			ip daddr 10.255.0.0/24 tcp dport 8001-8004 accept
			ip daddr 10.255.0.0/24 drop
			udp dport 7847 drop
			icmp type echo-request drop
		}
		chain input { type filter hook input priority 0; icmp type echo-request drop; }
	}`
	dropsATMAtActiveNode = `table inet hole {
		chain forward { type filter hook forward priority 0; ip daddr 10.255.0.10 rt ip nexthop 10.1.0.11 drop; }
	}`
)

// A new access list drops the path probes, which only warns. When the routers later drop the VIP on its way to the active node, the service
// probes must move the service, once. The warning must stand for as long as the list does.
func TestAccessListHidesNoBlackHole(t *testing.T) {
	for _, protocol := range []banklab.Protocol{banklab.OSPF, banklab.BGP} {
		for name, list := range map[string]string{"path probes dropped": dropsPathProbes, "only the ports admitted": admitsOnlyServicePorts} {
			t.Run(string(protocol)+", "+name, func(t *testing.T) {
				n := start(t, banklab.Deployment{Protocol: protocol})
				branches := watchBranches(n)
				onRouters(n, banklab.SiteRouters(), list)
				n.WaitFor("the warning on every node", 30*time.Second, func() bool { return len(nodesThatWarn(n)) == len(banklab.Nodes()) })
				expectWarning(t, n)
				branches.expect(t, n, "a new access list", 0, "lb-bj-1")

				branches = watchBranches(n)
				onRouters(n, []string{"tor-bj", "tor-bj2"}, dropsATMAtActiveNode)
				expectWarning(t, n)
				branches.awaitServer(n, "lb-bj-2")
				branches.expectOneMove(t, "lb-bj-1", "lb-bj-2")

				onRouters(n, banklab.SiteRouters(), "delete table inet acl")
				n.WaitFor("the end of the warning", 30*time.Second, func() bool { return len(nodesThatWarn(n)) == 0 })
			})
		}
	}
}

// Behind an access list, the nodes test their gateway with service probes. Its failover then moves nothing, as without the list.
func TestGatewayFailsOverBehindAccessList(t *testing.T) {
	for name, management := range map[string]bool{"gossip on the management link": true, "gossip on the uplink": false} {
		t.Run(name, func(t *testing.T) {
			n := start(t, banklab.Deployment{Protocol: banklab.BGP, ManagementGossip: management})
			onRouters(n, banklab.SiteRouters(), admitsOnlyServicePorts)
			n.WaitFor("the warning on every node", 30*time.Second, func() bool { return len(nodesThatWarn(n)) == len(banklab.Nodes()) })
			expectWarning(t, n)

			branches := watchBranches(n)
			n.PowerOff(gateway)
			time.Sleep(aftermath)
			branches.expect(t, n, "a gateway without power", 5*time.Second, "lb-bj-1")
		})
	}
}

func onRouters(n *banklab.Network, routers []string, rules string) {
	for _, router := range routers {
		n.Node(router).Must("nft", rules)
	}
}

// nodesThatWarn returns the nodes that have the warning probes-filtered for the service atm.
func nodesThatWarn(n *banklab.Network) (nodes []string) {
	isWarning := func(a control.Alarm) bool { return a.Code == control.AlarmProbesFiltered && a.Service == "atm" }
	for _, node := range banklab.Nodes() {
		if status, _ := labcluster.TryStatus(n.Node(node)); slices.ContainsFunc(status.Alarms, isWarning) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// expectWarning checks that every node keeps the warning throughout the aftermath of an event.
func expectWarning(t *testing.T, n *banklab.Network) {
	t.Helper()
	for began := time.Now(); time.Since(began) < aftermath; time.Sleep(250 * time.Millisecond) {
		if nodes := nodesThatWarn(n); len(nodes) < len(banklab.Nodes()) {
			t.Errorf("after %v, only %v warn of the access list", time.Since(began).Round(100*time.Millisecond), nodes)
			return
		}
	}
}

// expectOneMove ends the watch. Each branch must have failed only briefly, and have had one move, and its terminals must have kept their
// connections.
func (all branches) expectOneMove(t *testing.T, from, to string) {
	t.Helper()
	const waitLimit = 5 * time.Second
	for _, b := range all {
		b.connections.Stop()
		terminals := b.terminals.Stop()
		outages := labcluster.Outages(b.connections.Attempts())
		var failed time.Duration
		for _, outage := range outages {
			failed += outage.Length()
		}
		servers := b.successiveServers()
		t.Logf("%s has failed for %v, and was served by %v; %d resets: %v",
			b.name, failed.Round(100*time.Millisecond), servers, terminals.Losses(), terminals)
		if diff := cmp.Diff([]string{from, to}, servers); diff != "" {
			t.Errorf("the servers of %s (-want +got):\n%s", b.name, diff)
		}
		// The two routers learn of the move one after the other, so a connection may pass just before the last one that fails.
		if len(outages) == 0 || outages[len(outages)-1].To.Sub(outages[0].From) > waitLimit {
			t.Errorf("%s has had %d outages; want some, and all within %v", b.name, len(outages), waitLimit)
		}
		if terminals.Losses() > 0 {
			t.Errorf("the terminals of %s have lost connections, which the successor should forward: %v", b.name, terminals)
		}
	}
}
