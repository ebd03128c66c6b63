package failover

import (
	"testing"
	"time"

	"rhid/announce"
	"rhid/checks"
)

// A failed node whose routing daemon has stopped keeps a route only if the worst rank costs more than rank 0. Otherwise it
// would draw its share of the clients when the routing daemon is back.
func TestWithdrawalIsPostponedOnlyIfRanksDiffer(t *testing.T) {
	const (
		ipv4  = "vips: [10.255.0.10/32]"
		tiers = "readback: {from: [frr]}, next_hop: tier"
	)
	for name, c := range map[string]struct {
		kernel, service string
		want            announce.Action
	}{
		"BIRD":                      {"readback: {from: [bird]}", ipv4, announce.Announce},
		"BIRD with metric.step 0":   {"readback: {from: [bird]}", ipv4 + ", metric: {step: 0}", announce.Withdraw},
		"FRR with tiers":            {tiers, ipv4, announce.Announce},
		"FRR with one tier":         {tiers + ", tiers: [10]", ipv4, announce.Withdraw},
		"FRR without tiers":         {"readback: {from: [frr]}", ipv4, announce.Withdraw},
		"IPv6 without tier_devices": {tiers, "vips: ['fd00:255::10/128']", announce.Withdraw},
	} {
		t.Run(name, func(t *testing.T) {
			service := "  - {name: atm, via: [kernel], check: web, order: [self, peer], " + c.service + "}"
			r := restingRig(t, "kernel: {"+c.kernel+"}"+threeNodes(service), Options{})
			r.wantRoute("atm", bestRoute)
			r.send(RoutingDaemonsObserved{{IPv4: true, IPv6: true, Reason: "ospfd is not running"}}, r.says("peer", "atm", activeIn(2)))
			r.send(r.checksAre("", checks.Down))
			r.wait(time.Hour)
			if got := r.routes["atm"].Action; got != c.want {
				t.Errorf("the action on the route is %v, want %v", got, c.want)
			}
		})
	}
}

// `rhid drain --wait` waits for as long as a node reports that a route is left.
func TestPostponedWithdrawalIsCompleteAfterTheDeadInterval(t *testing.T) {
	const service = "  - {name: atm, via: [kernel], check: web, order: [self, peer], vips: [10.255.0.10/32], all_down: withdraw}"
	r := restingRig(t, "kernel: {readback: {from: [bird]}}"+threeNodes(service), Options{})
	r.send(RoutingDaemonsObserved{{IPv4: true, IPv6: true, Reason: "bird is not running"}}, r.says("peer", "atm", activeIn(2)))
	r.send(r.checksAre("", checks.Down))
	r.wait(r.node.Config().Kernel.OSPF.Dead() - time.Second)
	r.equal("a route is left at first", r.published("atm").Left != "", true)
	r.wait(2 * time.Second)
	r.equal("what is left afterwards", r.published("atm").Left, "")
}
