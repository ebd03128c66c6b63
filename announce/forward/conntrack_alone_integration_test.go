//go:build integration

package forward

import (
	"strings"
	"testing"
	"time"
)

// TestFullConntrackTableKeepsConnections is a move away from a node whose table is full. It runs alone, because filling
// the table loads the machine.
func TestFullConntrackTableKeepsConnections(t *testing.T) {
	n := newNetwork(t, underlay4)
	for _, host := range hosts { // The tunnel's rule would not match a packet that is exempt from tracking.
		n.Node(host).Must("nft", `table inet firewall { chain input { type filter hook input priority 0; policy drop;
			iif lo accept; meta l4proto ipv6-icmp accept; ct state established,related accept;
			ct state new tcp dport 80 accept; ct state new udp dport 4151 accept; }; }`)
	}
	conns := n.startForwarding().connect(5)
	time.Sleep(3 * time.Second) // Linux protects a UDP flow from eviction only when it is 2 s old.
	defer n.Node("a").FillConntrack()()
	n.route("b")
	n.keepBusy(conns, func() { time.Sleep(3 * time.Second) })
	if log := n.agents["b"].Output(); strings.Contains(log, "answers=false") {
		t.Errorf("b evicted a peer:\n%s", log)
	}
}
