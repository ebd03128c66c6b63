package failover

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/services"
)

// A standby that still sees the active node is right not to announce, whatever this node elected.
func TestPartialViewLeavesNoStandbyOverdue(t *testing.T) {
	cfg, err := config.Parse("rhid.yaml", []byte(`
cluster: {insecure: true}
nodes: [{name: self, address: 10.1.0.1}, {name: peer, address: 10.1.0.2}, {name: active, address: 10.1.0.3}]
services: [{name: atm, vips: [10.255.0.10/32], order: [active, peer, self], via: [kernel], check: {type: tcp, address: "self:80"}}]
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	view := func(active cluster.NodeView, rejection string) Event {
		observed := peerSays(cluster.ServiceState{Fitness: services.Ready}, true).(ClusterObserved)
		active.Name = "active"
		observed.View.Nodes = append(observed.View.Nodes, active)
		observed.View.Rejection.Reason = rejection
		return observed
	}
	for name, rejection := range map[string]string{"partitioned": "", "rejected": "active does not list this node"} {
		d := &driver{Engine: New(m, Options{}, time.Unix(1e9, 0)), t: t}
		overdue := func() bool { return d.Inputs().Views["peer"].Services["atm"].Overdue }
		d.feed(d.healthy(), view(cluster.NodeView{Liveness: cluster.Unknown}, rejection))
		d.Step(d.node.Now.Add(cfg.Cluster.HandoverTimeout + time.Second))
		if got := overdue(); got != (rejection == "") {
			t.Errorf("%s: the standby is overdue: %t", name, got)
		}
		state := &cluster.State{Services: map[string]cluster.ServiceState{"atm": activePeer}}
		d.feed(view(cluster.NodeView{Liveness: cluster.Alive, Synced: true, State: state}, ""))
		if overdue() {
			t.Errorf("%s: the standby stays overdue after the active node is seen", name)
		}
	}
}
