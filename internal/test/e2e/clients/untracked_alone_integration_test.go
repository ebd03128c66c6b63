//go:build integration

package clients

import (
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
)

// The active host's conntrack table is as good as full. Its flows go on, such as BGP, BFD and gossip's UDP, but it can
// neither open nor accept a connection. It steps down from two services, and the state that says so exceeds a packet.
func TestHostTracksNoNewConnection(t *testing.T) {
	const untracked = " != lo ct state new ct status != confirmed drop"
	b := startDeployment(t, banklab.Deployment{Protocol: banklab.BGP})
	b.Node("lb-bj-1").Rhid("switch", "pos", "--to", "lb-bj-1", "--wait", "30s")
	b.client.Probe(bankPOS, 100*time.Millisecond)
	b.client.StartTerminals(bankATM, lab.TerminalOptions{Held: terminalCount})
	near := b.watchBranch("client-bj", "lb-bj-1")

	filter("prerouting", "iif"+untracked, b.Node("lb-bj-1"))
	filter("output", "oif"+untracked, b.Node("lb-bj-1"))
	near.awaitServer("lb-bj-2")
	time.Sleep(aftermath)
	near.wantServed(failoverLimit, "lb-bj-1", "lb-bj-2")
}
