//go:build integration

package wan

import (
	"testing"
	"time"

	"rhid/internal/api/control"
)

// longestLoopPhase shifts the withdrawals to just after one of BIRD's route calculations, which are a second apart.
const longestLoopPhase = 500 * time.Millisecond

// Redistribution drops the ranks, so each site keeps using its own node until that node withdraws without proof.
// After the repairs, the nodes of two sites do so at the same moment, and the packets loop until the routers have recalculated.
func TestThreeSitesComeToRestAfterTwoRepairs(t *testing.T) {
	t.Parallel()
	runVariants(t, map[string]string{"FRR": frr, "BIRD": bird}, func(t *testing.T, daemon string) {
		n := startServing(t, &design{
			Routing: bgpIntoOSPF, OnlyDaemon: daemon, EqualCosts: true, ThirdSite: true, Order: "a1, b1, b2, a2", FastCheck: true,
		})
		uplinks := []string{"wan:eth8", "gossip:eth4"}
		for _, link := range uplinks {
			n.Cut(link)
		}
		n.WaitFor("b2 serving site c", waitLimit(), func() bool { return len(n.monitor.nodesWhere(isAnnouncing)) == 2 })
		n.servers["a1"].stop()
		n.awaitServedBy("b1")

		n.monitor.reset()
		for _, link := range uplinks {
			n.Heal(link)
		}
		n.awaitRoute("router-c", "10.0.1.0/24")
		n.observe(longestLoopPhase)
		n.servers["a1"] = n.startServer("a1")
		n.awaitActive("a1")
		n.startMeasurement("a1")
		n.observe(quietWindow())
		if !n.announcesAlone("a1") || n.hasAlarm(control.AlarmHandoverBlocked) {
			t.Errorf("%v announce, want a1 alone and no blocked handover", n.monitor.nodesWhere(isAnnouncing))
		}
		n.awaitAlarmsCleared()
		n.expectOutage(0)
	})
}
