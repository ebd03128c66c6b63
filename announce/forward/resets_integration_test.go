//go:build integration

package forward

import (
	"fmt"
	"testing"
)

// wantResetAtOnce checks that the first packet of each connection is answered with a reset. The router drops later ones.
func (n *network) wantResetAtOnce(conns []*connection) {
	n.t.Helper()
	n.Node("router").Must("nft", `table inet once { set seen { type inet_service; flags dynamic; }; chain forward {
		type filter hook forward priority 0; iifname eth4 tcp sport @seen drop;
		iifname eth4 tcp flags & psh == psh add @seen { tcp sport }; }; }`)
	n.wantReset(conns)
	n.shell("router", "nft delete table inet once")
}

func TestClosedPortDelaysNoReset(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ host, hook, verdict string }{{"a", "input", "drop"}, {"b", "input", "reject"}, {"b", "output", "drop"}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			n := newNetwork(t, underlay4)
			n.Node(c.host).Must("nft", fmt.Sprintf("table inet firewall { chain closed { type filter hook %s priority 0; udp dport %d %s; }; }",
				c.hook, DefaultPort, c.verdict))
			conns := n.connect(1)
			n.route("b")
			for _, host := range []string{"a", "b"} {
				n.startAgent(host)
			}
			n.set("a", n.desired)
			n.Node("b").Go(func() { // It never probes, so its rules stay as they are at first.
				r := newReconciler(Options{Self: n.desired.Peers[1]}.withDefaults(), defaultFlowLimit)
				defer r.close()
				if status := r.reconcile(n.desired); status.Err != nil || !status.Pending {
					t.Errorf("before the first probe: %+v", status)
				}
			})
			n.wantResetAtOnce(conns[:2])
			n.set("b", n.desired)
			n.wantResetAtOnce(conns[2:])
		})
	}
}

func TestFirewallThatDropsForwardedPacketsDelaysNoReset(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4).startForwarding()
	for _, c := range []struct{ host, chain, warning string }{
		{"b", `type filter hook output priority 0; oifname "rhid-forward" drop`, "on their way out"},
		{"a", "type filter hook prerouting priority -140; meta l4proto tcp fib saddr . iif oif missing drop", "reverse-path filter"},
	} {
		n.route("a")
		lost := n.connect(1)
		kept := n.connect(1)
		n.Node(c.host).Must("nft", "table inet firewall { chain filter { "+c.chain+"; }; }")
		n.waitForProblem(c.host, c.warning)
		n.route("b")
		n.wantResetAtOnce(lost)
		n.shell(c.host, "nft delete table inet firewall")
		n.wantNoProblem(c.host)
		n.wantAlive(kept, 1)
	}
}
