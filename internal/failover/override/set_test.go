package override

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

func TestSameComparesIdentityAndVersion(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*cluster.Intent)
		want   bool
	}{
		"less time left":      {func(i *cluster.Intent) { i.Left = time.Second }, true},
		"another kind":        {func(i *cluster.Intent) { i.Kind = Pin }, false},
		"another subject":     {func(i *cluster.Intent) { i.Subject = "service:pos" }, false},
		"a later clock":       {func(i *cluster.Intent) { i.Clock++ }, false},
		"set at another time": {func(i *cluster.Intent) { i.Set = i.Set.Add(time.Second) }, false},
	} {
		stored := cluster.Intent{Kind: Drain, Subject: "service:atm", Clock: 1, Set: time.Unix(1e9, 0)}
		other := stored
		if tt.change(&other); Same(stored, other) != tt.want {
			t.Errorf("%s: want %t", name, tt.want)
		}
	}
}

func TestSingleNodeTimesItsDrainsAndWithdrawsTheService(t *testing.T) {
	node := &view.Node{Clock: timing.At(time.Unix(1e9, 0)), Model: modelOf(t, `
nodes: [{name: a1, address: 10.1.0.1}]
services:
  - {name: atm, vips: [10.255.0.10/32], via: [kernel], check: {type: tcp, address: "self:80"}}
  - {name: pos, vips: [10.255.0.11/32], via: [kernel], check: {type: tcp, address: "self:80"}}
`)}
	until := node.Now.Add(time.Minute)
	node.Cluster.Intents = []cluster.Intent{
		{Kind: Drain, Subject: "service:atm@a1", Until: until}, {Kind: Drain, Subject: "service:pos"}, {Kind: Freeze, Subject: "cluster"},
	}
	want := []services.Intent{{Kind: services.Drain, Service: "atm", Clock: 1}, {Kind: services.Drain, Service: "pos", Clock: 1}}
	if diff := cmp.Diff(want, new(Set).Refresh(node)); diff != "" || !node.Deadline().Equal(until) {
		t.Errorf("deadline %s; before it (-want +got):\n%s", node.Deadline(), diff)
	}
	node.Clock = timing.At(until)
	if diff := cmp.Diff(want[1:], new(Set).Refresh(node)); diff != "" {
		t.Errorf("at the deadline (-want +got):\n%s", diff)
	}
}

func TestEndedShiftIsIgnoredUntilTheClusterClearsIt(t *testing.T) {
	node := &view.Node{Model: threeSites(t)}
	set := new(Set)
	stored := []cluster.Intent{{Kind: Shift, Subject: "group:pay", Arg: "b1", Clock: 1}, {Kind: Drain, Subject: "node:c1", Clock: 2}}
	node.Cluster.Intents = stored
	all := set.Refresh(node)
	if len(all) != 3 {
		t.Fatalf("want two shifts and a drain: %+v", all)
	}
	if diff := cmp.Diff(stored[:1], set.EndShift(node, all[0])); diff != "" {
		t.Errorf("ended (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff(all[2:], set.Refresh(node)); diff != "" {
		t.Errorf("after the end (-want +got):\n%s", diff)
	}
	node.Cluster.Intents = nil
	if set.Refresh(node); len(set.ended) != 0 {
		t.Errorf("still remembered after it was cleared: %+v", set.ended)
	}
}

func TestOverrideAsksOnce(t *testing.T) {
	node := &view.Node{Model: threeSites(t)}
	exported := cmpopts.IgnoreUnexported(Requests{})
	for name, tt := range map[string]struct {
		override services.Intent
		want     Requests
	}{
		"a drain of this site": {services.Intent{Kind: services.Drain, Site: "a"}, Requests{Move: true, Withdrawal: true}},
		"a shift":              {services.Intent{Kind: services.Shift, Node: "b1"}, Requests{Move: true, Withdrawal: true}},
		"a pin to a node":      {services.Intent{Kind: services.Pin, Node: "b1"}, Requests{Move: true, RetryNodes: []string{"b1"}}},
		"a pin to a site":      {services.Intent{Kind: services.Pin, Site: "b"}, Requests{Move: true, RetryNodes: []string{"b1", "b2"}}},
		"a fail-back":          {services.Intent{Kind: services.Failback}, Requests{Failback: true, Move: true, Withdrawal: true}},
	} {
		tt.override.Clock = 1
		node.Overrides = []services.Intent{{Kind: services.Failback, Service: "pos", Clock: 2}, tt.override}
		applied := new(Applied)
		atm := &view.Service{Node: node, Name: "atm"}
		got := applied.Take(atm)
		if diff := cmp.Diff(tt.want, got, exported); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		if diff := cmp.Diff(Requests{Failback: tt.want.Failback}, applied.Take(atm), exported); diff != "" {
			t.Errorf("%s: only a fail-back that is not done repeats (-want +got):\n%s", name, diff)
		}
		applied.FailbackDone(got)
		if diff := cmp.Diff(Requests{}, applied.Take(atm), exported); diff != "" {
			t.Errorf("%s, when done (-want +got):\n%s", name, diff)
		}
	}
}
