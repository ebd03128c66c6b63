package route

import (
	"testing"

	"rhid/announce"
	"rhid/internal/config/model"
	"rhid/internal/failover/contact"
	"rhid/internal/failover/handover"
	"rhid/services"
)

func TestOnlyAPlannedChangeWaitsForTheRoutersTurns(t *testing.T) {
	best := model.RouteAction{Action: announce.Announce}
	second := model.RouteAction{Action: announce.Announce, Rank: 1}
	lowered := model.RouteAction{Action: announce.Announce, Rank: 4, InTurn: true}
	withdrawn := model.RouteAction{Action: announce.Withdraw}
	for name, tt := range map[string]struct {
		fitness  services.Fitness
		state    handover.State
		from, to model.RouteAction
		want     bool
	}{
		"a handover":                 {services.Ready, handover.AwaitingSuccessor, best, lowered, true},
		"a stop":                     {services.Drained, handover.AwaitingSuccessor, best, lowered, true},
		"the next evaluation":        {services.Ready, handover.AwaitingSuccessor, lowered, lowered, true},
		"a guarded withdrawal":       {services.Ready, handover.Guarded, lowered, withdrawn, true},
		"back to second announcer":   {services.Ready, handover.Active, best, second, true},
		"a withdrawal with proof":    {services.Ready, handover.Standby, lowered, withdrawn, false},
		"a failure":                  {services.Out, handover.Standby, best, withdrawn, false},
		"a failure in a handover":    {services.Out, handover.Standby, lowered, withdrawn, false},
		"a step-down":                {services.Stuck, handover.AwaitingSuccessor, best, lowered, false},
		"a backup route":             {services.Ready, handover.Backup, withdrawn, lowered, false},
		"a move that is undone":      {services.Ready, handover.Active, lowered, best, false},
		"a guarded route comes back": {services.Ready, handover.Blocked, withdrawn, lowered, false},
	} {
		s := &Controller{route: tt.from, contact: new(contact.Tracker)}
		s.state.Fitness = tt.fitness
		s.handover.State = tt.state
		if got := s.changesInTurn(tt.to); got != tt.want {
			t.Errorf("%s: in turn is %v, want %v", name, got, tt.want)
		}
	}
}
