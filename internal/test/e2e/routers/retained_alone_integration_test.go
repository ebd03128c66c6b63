//go:build integration

package routers_test

import (
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
)

// A drained node retains terminals, whose replies are lost until VRRP has replaced the gateway. That is no fault of the node.
func TestRetainedTerminalsOutliveTheGateway(t *testing.T) {
	const held = 16
	for name, management := range map[string]bool{"gossip on the management link": true, "gossip on the uplink": false} {
		t.Run(name, func(t *testing.T) {
			n := start(t, banklab.Deployment{Protocol: banklab.BGP, ManagementGossip: management})
			terminals := n.Node("client-bj").StartTerminals(atmAddress, lab.TerminalOptions{Held: held, RequestEvery: 200 * time.Millisecond})
			n.Node("lb-bj-1").Rhid("drain", "node:lb-bj-1", "--wait", "30s")
			answered := terminals.Result().Requests
			n.WaitFor("answers through the tunnel", time.Minute, func() bool { return terminals.Result().Requests >= answered+20*held })

			n.PowerOff(gateway)
			time.Sleep(aftermath)
			result := terminals.Stop() // Each terminal sends a last request, and awaits its answer.
			t.Log(result)
			if result.Held["lb-bj-1"] != held || result.Losses() > 0 {
				t.Errorf("want %d terminals at lb-bj-1, and none lost", held)
			}
		})
	}
}
