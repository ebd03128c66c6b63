package search

import (
	"testing"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/view"
	"rhid/services"
)

func TestUndo(t *testing.T) {
	cfg, err := config.Parse("rhid.yaml", []byte(`
cluster: {insecure: true}
nodes: [{name: self, address: 10.1.0.1}, {name: next, address: 10.1.0.2}]
services: [{name: atm, vips: [10.255.0.10/32], via: [kernel], check: {type: tcp, address: "self:80"}}]
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	m, err := model.New(cfg, "self", model.Extra{})
	if err != nil {
		t.Fatal(err)
	}
	failed := services.State{Fitness: services.Stuck, Code: services.CodeSteppedDown, Term: 2}
	ready := services.State{Fitness: services.Ready, Term: 2}
	for name, tt := range map[string]struct {
		from                       string
		state                      services.State
		term                       uint64
		handsOver, dead, commanded bool
		want                       string
	}{
		"the successor steps down":      {state: failed, term: 1, handsOver: true, want: "next"},
		"the successor works":           {state: ready, term: 1, handsOver: true},
		"it failed before this term":    {state: failed, term: 3, handsOver: true},
		"this node does not hand over":  {state: failed, term: 1},
		"lasts while it is stuck":       {from: "next", state: failed, want: "next"},
		"lasts while it is down":        {from: "next", state: ready, dead: true, want: "next"},
		"ends when it may be tried":     {from: "next", state: ready},
		"ends on a command":             {from: "next", state: failed, commanded: true},
		"ends when it leaves the files": {from: "removed", state: failed},
	} {
		peer := cluster.NodeView{
			Name: "next", Liveness: cluster.Alive,
			State: &cluster.State{Services: map[string]cluster.ServiceState{"atm": {State: tt.state}}},
		}
		if tt.dead {
			peer.Liveness = cluster.Dead
		}
		v := &view.Service{Name: "atm", Model: m.Services[0], Node: &view.Node{Model: m, Cluster: cluster.View{Nodes: []cluster.NodeView{peer}}}}
		u := Undo{From: tt.from}
		if began := u.Update(v, tt.handsOver, tt.term, tt.commanded); u.From != tt.want || began != (tt.from == "" && tt.want != "") {
			t.Errorf("%s: takes back from %q, want %q; began: %t", name, u.From, tt.want, began)
		}
	}
}
