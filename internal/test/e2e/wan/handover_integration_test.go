//go:build integration

package wan

import (
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// With RHID_FULL these tests use an advertisement interval of 30 s and the default timers.

func TestDrainWaitsForAdvertisementInterval(t *testing.T) {
	t.Parallel()
	runVariants(t, map[string]func(*testing.T){
		"between routers": drainWithIntervalBetweenRouters,
		"towards hosts":   drainWithIntervalTowardsHosts,
	}, func(t *testing.T, test func(*testing.T)) { test(t) })
}

func drainWithIntervalBetweenRouters(t *testing.T) {
	n := startServing(t, &design{OnlyDaemon: frr, WANInterval: advertisementInterval()})
	// An unrelated update starts router-b's timer, so b1's route waits for a whole interval.
	n.Node("router-b").Must("sh", "-c", "ip addr add 10.8.0.1/24 dev eth3 && ip addr add fd00:8::1/64 dev eth3")
	n.awaitRoute("wan", "10.8.0.0/24")
	n.drain("site:a")
	n.dropPackets([]string{"a1"}, "input", "udp dport 9100") // it was declared safe to stop
	n.awaitActive("b1")
	n.observe(quietWindow())
	// The WAN may hold the route back from router-a for a second interval. That exceeds convergence_time,
	// so a1 may rightly undo a guarded withdrawal and raise an alarm. The branch must not notice.
	n.expectOutage(0)
	n.expectServers("a1", "b1")
}

func drainWithIntervalTowardsHosts(t *testing.T) {
	n := startServing(t, &design{OnlyDaemon: frr, HostInterval: advertisementInterval()})
	// After an unrelated update, b1 is shown a1's route for a whole interval, as if its own were refused.
	const unrelated = "10.255.0.99/32"
	updates := n.Node("b1").Capture("eth3")
	n.Node("wan").Must("ip", "addr", "add", unrelated, "dev", "lo")
	updates.Wait("the unrelated update", waitLimit(), func(e lab.Event) bool { return e.Announces(unrelated) })
	n.drain("site:a")
	n.awaitActive("b1")
	n.observe(retryWindow())
	n.expectUndisturbed("a1", "b1")
}

func TestDrainToOtherSiteHasNoOutage(t *testing.T) {
	t.Parallel()
	runVariants(t, map[string]*design{
		"eBGP":          {},
		"FRR OSPF":      {Routing: ospf, OnlyDaemon: frr},
		"BIRD OSPF":     {Routing: ospf, OnlyDaemon: bird},
		"BGP into OSPF": {Routing: bgpIntoOSPF},
	}, func(t *testing.T, d *design) {
		d.DefaultTimers = true
		n := startServing(t, d)
		n.drain("site:a")
		n.awaitActive("b1")
		n.observe(quietWindow())
		n.expectUndisturbed("a1", "b1")
	})
}

func TestDrainIsBlockedWhileWANFiltersSuccessor(t *testing.T) {
	t.Parallel()
	runVariants(t, map[string]*design{
		"eBGP":          {},
		"eBGP and hold": {ClusterOption: "unverified_handover: hold"},
		"BGP into OSPF": {Routing: bgpIntoOSPF, OnlyDaemon: frr},
	}, func(t *testing.T, d *design) {
		router := "wan"
		list := "FROM-router-b"
		limit := guardedWithdrawalOutage
		if d.UsesOSPF() {
			router = "router-b"
			list = "INTO-OSPF"
		}
		if d.ClusterOption != "" {
			limit = 0
		}
		n := startServing(t, d)
		removeFilter := n.filter(router, list, vip4, vip6)
		if n.command("drain", "site:a", "--wait", (convergenceTime()+quietWindow()).String()) == nil {
			t.Error("drain --wait succeeded, although the branch has no route to site b")
		}
		n.expectLastingAlarm(retryWindow(), control.AlarmHandoverBlocked)
		n.awaitServedBy("a1")
		if !d.UsesOSPF() { // redistribution drops the rank, so no probe could show the repair
			removeFilter()
			n.awaitActive("b1")
			n.awaitAlarmsCleared()
		}
		n.expectOutage(limit)
	})
}

func TestStopSkipsStandbyThatCannotExport(t *testing.T) {
	t.Parallel()
	type variant struct {
		design *design
		fault  func(*network)
	}
	importFilter := func(n *network) { n.filter("router-a", "FROM-a2", vip4, vip6) }
	stallSession := func(n *network) { n.dropPackets([]string{"router-a"}, "input", "iifname eth2 meta l4proto tcp") }
	runVariants(t, map[string]variant{
		"import filter":        {&design{}, importFilter},
		"silent import filter": {&design{NoReflection: true}, importFilter},
		"stalled session":      {&design{}, stallSession},
		"OSPF export filter":   {&design{Routing: ospf, OnlyDaemon: frr}, func(n *network) { n.filter("a2", "INTO-OSPF", vip4, vip6) }},
	}, func(t *testing.T, v variant) {
		n := startServing(t, v.design)
		v.fault(n)
		t.Logf("stop of a1: %.1f s", n.Node("a1").StopRhid(n.daemons["a1"], waitLimit()).Seconds())
		n.awaitServedBy("b1")
		n.observe(retryWindow())
		n.expectOutage(0)
		n.expectServers("a1", "b1")
	})
}
