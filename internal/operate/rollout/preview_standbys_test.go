package rollout

import (
	"strings"
	"testing"

	"rhid/internal/api/control"
)

func TestPlanNamesBlockedStandbys(t *testing.T) {
	n := &node{host: &hostState{}}
	n.Role = roleUpdate
	n.host.Status = &control.Status{Services: []control.Service{{Name: "atm", Readiness: []control.Readiness{
		{Node: "a2", State: control.StandbyBlocked, Detail: "nothing listens there"}, {Node: "b1", State: control.StandbyUntested},
	}}}}
	var plan Plan
	(&Rollout{nodes: []*node{n}}).warnOfBlockedStandbys(&plan)
	if len(plan.Warnings) != 1 || !strings.Contains(plan.Warnings[0], "a2") || strings.Contains(plan.Warnings[0], "b1") {
		t.Errorf("want one warning, about a2 alone: %q", plan.Warnings)
	}
}
