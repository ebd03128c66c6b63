package evidence

import (
	"fmt"
	"net/netip"
	"testing"

	"rhid/internal/failover/observed"
	"rhid/services"
)

// TestBGPHintFollowsReflectedRoutes goes through what two routers send back of node 1's route.
func TestBGPHintFollowsReflectedRoutes(t *testing.T) {
	vip := netip.MustParsePrefix("10.255.0.10/32")
	const node = "a1"
	path := func(router string, id, rank int) observed.ReceivedRoute {
		return observed.ReceivedRoute{Router: router, Node: fmt.Sprint("a", id), Rank: rank}
	}
	nothing := func(router string) observed.ReceivedRoute {
		return observed.ReceivedRoute{Router: router, Withdrawn: true}
	}
	exported, hidden := announcement{exported: true}, announcement{exported: true, hidden: true}
	ranked := func(rank int) announcement { return announcement{exported: true, rank: rank} }
	type step struct {
		claim announcement
		now   []observed.ReceivedRoute
		want  services.Witness
	}
	for name, steps := range map[string][]step{
		"a router that never had it abstains": {{exported, []observed.ReceivedRoute{nothing("r1")}, services.Abstains}},
		"seen, and gone": {
			{exported, []observed.ReceivedRoute{path("r1", 1, 0)}, services.SeesRoute},
			{exported, []observed.ReceivedRoute{nothing("r1")}, services.RouteGone},
		},
		"gone, and then this node has no session itself": {
			{exported, []observed.ReceivedRoute{path("r1", 1, 0)}, services.SeesRoute},
			{exported, []observed.ReceivedRoute{nothing("r1")}, services.RouteGone},
			{exported, nil, services.Abstains},
			{exported, []observed.ReceivedRoute{nothing("r1")}, services.Abstains},
		},
		"gone from one router of two": {
			{exported, []observed.ReceivedRoute{path("r1", 1, 0), path("r2", 1, 0)}, services.SeesRoute},
			{exported, []observed.ReceivedRoute{nothing("r1"), path("r2", 1, 0)}, services.SeesRoute},
		},
		"replaced by one that ranks worse": {
			{exported, []observed.ReceivedRoute{path("r1", 1, 0)}, services.SeesRoute},
			{exported, []observed.ReceivedRoute{path("r1", 2, 1)}, services.RouteGone},
		},
		"replaced by another best one": {
			{exported, []observed.ReceivedRoute{path("r1", 1, 0)}, services.SeesRoute},
			{exported, []observed.ReceivedRoute{path("r1", 2, 0)}, services.Abstains},
		},
		"gone, and stays so when the own one is there": {
			{exported, []observed.ReceivedRoute{path("r1", 1, 0)}, services.SeesRoute},
			{exported, []observed.ReceivedRoute{nothing("r1")}, services.RouteGone},
			{hidden, []observed.ReceivedRoute{path("r1", 2, 0)}, services.RouteGone},
			{hidden, []observed.ReceivedRoute{path("r1", 1, 0)}, services.SeesRoute},
		},
		"withdrawn because the own one is as good, also later": {
			{exported, []observed.ReceivedRoute{path("r1", 1, 0)}, services.SeesRoute},
			{hidden, []observed.ReceivedRoute{nothing("r1")}, services.Abstains},
			{exported, []observed.ReceivedRoute{nothing("r1")}, services.Abstains},
			{exported, []observed.ReceivedRoute{path("r1", 1, 0)}, services.SeesRoute},
		},
		"replaced by one that is as good as it is at its present rank": {
			{ranked(2), []observed.ReceivedRoute{path("r1", 1, 2)}, services.SeesRoute},
			{ranked(2), []observed.ReceivedRoute{path("r1", 2, 2)}, services.Abstains},
		},
		"the node went to another rank, which was heard of later": {
			{ranked(0), []observed.ReceivedRoute{path("r1", 1, 0)}, services.SeesRoute},
			{ranked(0), []observed.ReceivedRoute{path("r1", 2, 1)}, services.RouteGone},
			{ranked(2), []observed.ReceivedRoute{path("r1", 2, 1)}, services.Abstains},
			{ranked(2), []observed.ReceivedRoute{nothing("r1")}, services.Abstains},
		},
		"gone, and the node says so itself: its next session counts": {
			{exported, []observed.ReceivedRoute{path("r1", 1, 0)}, services.SeesRoute},
			{exported, []observed.ReceivedRoute{nothing("r1")}, services.RouteGone},
			{announcement{}, []observed.ReceivedRoute{nothing("r1")}, services.Abstains},
			{hidden, []observed.ReceivedRoute{nothing("r1")}, services.Abstains},
		},
	} {
		t.Run(name, func(t *testing.T) {
			var hint bgpHint
			for i, st := range steps {
				if got := hint.observe(node, []netip.Prefix{vip}, st.claim, map[netip.Prefix][]observed.ReceivedRoute{vip: st.now}); got != st.want {
					t.Errorf("step %d: got %d, want %d", i, got, st.want)
				}
			}
		})
	}
}
