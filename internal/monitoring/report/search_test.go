package report

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

func TestRecoveryListsTheCandidatesInTakeoverOrder(t *testing.T) {
	var idle, active, released cluster.ServiceState
	active.Announcing = true
	released.Reason = services.Reason{Code: services.CodeSteppedDown, Evidence: "unreachable here; check is up"}
	failed := cluster.ServiceState{Attempt: &cluster.Attempt{Tried: true, Round: 1, Result: "port 443 was lost", Next: cluster.StepRetry}}
	for name, tt := range map[string]struct {
		a1, b1 cluster.ServiceState
		want   []control.Attempt
	}{
		"at rest": {active, idle, nil},
		"during an attempt": {active, failed, []control.Attempt{
			{Node: "b1", State: control.AttemptFailed, Round: 1, Result: "port 443 was lost", Next: "retry"},
			{Node: "a1", State: control.AttemptTrying},
		}},
		"beside a release without attempts": {idle, released, []control.Attempt{
			{Node: "b1", State: control.AttemptSteppedDown, Result: "unreachable here"},
			{Node: "a1", State: control.AttemptUntried},
		}},
	} {
		node := func(name string, state cluster.ServiceState) cluster.NodeView {
			states := map[string]cluster.ServiceState{"atm": state}
			return cluster.NodeView{Name: name, Liveness: cluster.Alive, State: &cluster.State{Services: states}}
		}
		s := Snapshot{View: &cluster.View{Nodes: []cluster.NodeView{node("a1", tt.a1), node("b1", tt.b1), node("witness", idle)}}}
		r := &Service{Model: &model.Service{Name: "atm", Conf: &config.Service{Order: []string{"b1", "a1"}}}}
		if diff := cmp.Diff(tt.want, s.search(r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
