//go:build integration

package scenarios

import (
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// Connections to an IPv6 VIP, announced over IPv6 sessions, outlast a drain and the fail-back.
func TestBGPKeepsIPv6Connections(t *testing.T) {
	t.Parallel()
	const held, addr = 50, "[fd00:255::10]:9100"
	p := startBGPPair(t, pairSetup{service: "keep_connections: true,"})
	client := p.Node("client")

	clients := map[string]*lab.Terminals{}
	waitTraffic := func(host, nextHop string) {
		probe := client.Probe(addr, 50*time.Millisecond)
		p.WaitFor(host+" alone serving "+addr, ospfUp, func() bool {
			paths := p.Node("router").FRRBGP(siteATM6)
			return len(paths) == 1 && paths[0].From.String() == nextHop && probe.Result().Who[host] > 0
		})
		probe.Stop()
		if clients[host] == nil {
			clients[host] = client.StartTerminals(addr, lab.TerminalOptions{Held: held, Idle: 10, RequestEvery: 200 * time.Millisecond})
		}
		for _, terminals := range clients {
			before := terminals.Result().Requests
			p.WaitFor("requests through "+host, ospfUp, func() bool {
				now := terminals.Result()
				return now.Requests > before+2*held || now.Losses() > 0
			})
		}
	}
	waitTraffic("lb1", "fd00:1:1::1")
	p.Node("lb1").Rhid("drain", "node:lb1")
	waitTraffic("lb2", "fd00:1:2::1")
	p.Node("lb1").Rhid("undrain", "node:lb1")
	waitTraffic("lb1", "fd00:1:1::1")
	for host, terminals := range clients {
		result := terminals.Stop()
		if t.Log(result); result.Losses() > 0 || result.Held[host] != held {
			t.Errorf("want %d connections at %s, and none lost", held, host)
		}
	}
}
