package route

import (
	"testing"

	"rhid/announce"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/rank"
	"rhid/internal/failover/view"
	"rhid/services"
)

// TestWantedByPhase: from the withdraw on nothing is announced any more, in the
// last phase neither, in which the announcer may still get a goal.
func TestWantedByPhase(t *testing.T) {
	running, draining, withdrawing := view.Node{}, view.Node{Stopping: true}, view.Node{Stopping: true, Withdrawing: true}
	for _, c := range []struct {
		node    view.Node
		verdict services.Verdict
		want    announce.Action
	}{
		{running, services.Announce, announce.Announce},
		{draining, services.Announce, announce.Announce},
		{withdrawing, services.Announce, announce.Withdraw},
		{withdrawing, services.Withdraw, announce.Withdraw},
		{running, services.Undecided, announce.Leave},
		{withdrawing, services.Undecided, announce.Leave},
	} {
		if got := actionFor(&services.Decision{Verdict: c.verdict}, &c.node); got != c.want {
			t.Errorf("withdrawing %t, %s: %s, want %s", c.node.Withdrawing, c.verdict, got, c.want)
		}
	}
}

func TestRouteStateFollowsTheDecision(t *testing.T) {
	for name, tt := range map[string]struct {
		decision services.Decision
		want     model.RouteAction
	}{
		"handover": {services.Decision{Verdict: services.Hold}, model.RouteAction{}},
		"drain":    {services.Decision{Verdict: services.Hold, Draining: true}, model.RouteAction{Rank: 3, State: config.Draining}},
		"degraded": {services.Decision{Verdict: services.Announce, Degraded: true}, model.RouteAction{Rank: 3, State: config.Degraded}},
	} {
		tt.want.Action = announce.Announce
		situation := rank.Situation{Mark: markFor(&tt.decision, new(view.Node)), Worst: 3}
		if got := routeOf(announce.Announce, &situation); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
