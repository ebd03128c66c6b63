//go:build integration

package wan

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rhid/internal/api/control"
)

func TestBackupWithoutListenerGivesWay(t *testing.T) {
	t.Parallel()
	n := startServing(t, &design{ServiceProbes: true})
	n.servers["b1"].stop()
	n.Node("b1").Serve(fmt.Sprint("10.7.0.3:", servicePort)) // for the health check
	n.cutSiteA()
	n.awaitServedBy("b2")
	n.expectLastingAlarm(quietWindow(), control.AlarmSteppedDown)
	n.expectOutage(doubleFaultOutage)
	n.expectServers("a1", "b2")
}

// No backup route can help, because the other site's service is down.
func TestFilteredActiveNodeHandsOver(t *testing.T) {
	t.Parallel()
	n := startServing(t, &design{OnlyDaemon: frr})
	n.servers["b1"].stop()
	n.servers["b2"].stop()
	n.awaitAlarm(control.AlarmCannotServe)
	n.dropPackets([]string{"router-a"}, "forward", matchVIPs("iifname eth5 oifname eth1", "daddr"))
	n.awaitActive("a2")
	n.observe(quietWindow())
	n.expectOutage(doubleFaultOutage)
	n.expectServers("a1", "a2")
}

// The silence ends before the dead interval, so the routers have both routes for a while.
func TestShortSilenceWithOSPFMovesClientsOnceAtMost(t *testing.T) {
	t.Parallel()
	n := startServing(t, &design{Routing: ospf, OnlyDaemon: frr, SlowFailback: true})
	end := n.silence("a1:eth1", "a1:eth9")
	n.observe(2800 * time.Millisecond)
	end()
	n.observe(retryWindow())
	// FRR's ospf6d uses an LSA of equal cost as it arrives, and undoes that in its next SPF run, 50 ms later.
	const spfRun = 100 * time.Millisecond
	for vip, c := range n.clients {
		var servers []string
		for i, p := range c.periods(n.measuredFrom) {
			if !p.IsOutage() && (i == 0 || p.Length() > spfRun) {
				servers = append(servers, p.Server)
			}
		}
		if servers = slices.Compact(servers); len(servers) > 2 {
			t.Errorf("the branch reached %s at %v, want one move at most", vip, servers)
		}
	}
}
