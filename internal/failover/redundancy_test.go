package failover

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/monitoring/report"
	"rhid/services"
)

func (d *driver) alarmsAfter(delay time.Duration) []string {
	d.Step(d.node.Now.Add(delay))
	snap := report.Snapshot{Now: d.node.Now, View: &d.node.Cluster}
	snap.SetEngine(d.Status(snap.Services))
	var alarms []string
	for _, a := range snap.Raised() {
		alarms = append(alarms, a.Code+" "+a.What)
	}
	return alarms
}

func viewWithPeer(liveness cluster.Liveness, state cluster.ServiceState, overrides ...cluster.Intent) cluster.View {
	return cluster.View{Self: "self", Certainty: cluster.Settled, Intents: overrides, Nodes: []cluster.NodeView{
		{Name: "self", Liveness: cluster.Alive},
		{
			Name: "peer", Liveness: liveness, Synced: true,
			State: &cluster.State{Services: map[string]cluster.ServiceState{"atm": state}},
		},
	}}
}

func peerState(fitness services.Fitness, code services.Code) cluster.ServiceState {
	return cluster.ServiceState{Fitness: fitness, Code: code}
}

func TestAlarmsAndFailoverWhenTheActivePeerGoes(t *testing.T) {
	const pair = "peer, self"
	lost := []string{"cannot-serve atm@peer", "no-standby atm"}
	drain := cluster.Intent{Kind: "drain", Subject: "node:peer", Clock: 1}
	for name, tt := range map[string]struct {
		order     string
		view      cluster.View
		alarms    []string
		failovers int
	}{
		"failed check":           {pair, viewWithPeer(cluster.Alive, failedPeer), lost, 1},
		"no router":              {pair, viewWithPeer(cluster.Alive, peerState(services.Stuck, services.CodeNoRouter)), lost, 1},
		"dead":                   {pair, viewWithPeer(cluster.Dead, activePeer), []string{"no-standby atm", "node-dead peer"}, 1},
		"degraded":               {pair, viewWithPeer(cluster.Alive, peerState(services.Trial, services.CodeDegraded)), nil, 1},
		"drained, proxy stopped": {pair, viewWithPeer(cluster.Alive, failedPeer, drain), nil, 0},
		"maintenance file":       {pair, viewWithPeer(cluster.Alive, cluster.ServiceState{State: failedPeer.State, Maintenance: true}), nil, 0},
		"stopping":               {pair, viewWithPeer(cluster.Alive, peerState(services.Drained, services.CodeStopping)), nil, 0},
		"stopped":                {pair, viewWithPeer(cluster.Left, cluster.ServiceState{}), nil, 0},
		"no standby configured":  {"peer", viewWithPeer(cluster.Alive, activePeer), nil, 0},
		"only node is dead":      {"peer", viewWithPeer(cluster.Dead, activePeer), []string{"no-holder atm", "node-dead peer"}, 0},
		"only node not reloaded": {"peer", viewWithPeer(cluster.Alive, cluster.ServiceState{}), nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t, tt.order)
			d.feed(peerSays(activePeer, true))
			events := []Event{ClusterObserved{tt.view}}
			if tt.order == pair {
				d.feed(d.healthy())
				events = append(events, exportedAs(announce.Present))
			}
			d.node.Now = d.node.Now.Add(time.Hour)
			journal := d.feed(events...)
			failovers := slices.DeleteFunc(journal, func(e status.Entry) bool { return e.Event.Kind != control.EventFailover })
			if len(failovers) != tt.failovers {
				t.Errorf("failovers: %+v, want %d", failovers, tt.failovers)
			}
			if diff := cmp.Diff(tt.alarms, d.alarmsAfter(timing.AlarmAfter)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestStartingPeerHasAGracePeriod(t *testing.T) {
	d := newDriver(t, "self, peer")
	view := viewWithPeer(cluster.Alive, failedPeer)
	view.Nodes[1].Started = d.node.Now
	d.feed(d.healthy(), ClusterObserved{view}, exportedAs(announce.Present))
	left := view.Nodes[1].Started.Add(timing.Ready).Sub(d.node.Now)
	got := [][]string{d.alarmsAfter(left - 1), d.alarmsAfter(1)}
	if diff := cmp.Diff([][]string{nil, {"cannot-serve atm@peer", "no-standby atm"}}, got); diff != "" {
		t.Error(diff)
	}
}

func TestDifferingConfigurationsAreOneLateAlarm(t *testing.T) {
	d := newDriver(t, "peer")
	view := viewWithPeer(cluster.Alive, activePeer)
	view.Problems = []cluster.Problem{{Code: cluster.ProblemDigest, Node: "peer"}, {Code: cluster.ProblemDigest, Node: "third"}}
	for range 2 { // each rollout has its own grace period
		d.Step(d.node.Now, peerSays(activePeer, true), ClusterObserved{view})
		got := [][]string{d.alarmsAfter(report.DriftGrace - 1), d.alarmsAfter(1)}
		if diff := cmp.Diff([][]string{nil, {"digest-differs " + d.node.Model.Config.Cluster.Name}}, got); diff != "" {
			t.Error(diff)
		}
	}
}

func TestReasonNamesTheFailingCheck(t *testing.T) {
	for _, tt := range []struct {
		server, failing string
		want            services.Code
	}{
		{"10.9.1.1:80", "proxy", services.CodeCheckDown},
		{"10.9.1.1:80", "app", services.CodePoolDown},
		{"self:80", "app", services.CodeCheckDown},
	} {
		cfg, err := config.Parse("rhid.yaml", fmt.Appendf(nil, `
nodes: [{name: a, address: 10.1.0.1}]
checks: {proxy: {type: tcp, address: "self:8080"}, app: {type: tcp}}
services: [{name: atm, vips: [%s], via: [kernel], check: {all: [proxy, app]}, servers: {addresses: [%q]}}]
`, atmVIP, tt.server), nil)
		if err != nil {
			t.Fatal(err)
		}
		m, err := model.New(cfg, "a", model.Extra{})
		if err != nil {
			t.Fatal(err)
		}
		e := New(m, Options{}, time.Unix(1e9, 0))
		for _, spec := range m.Specs {
			state := checks.Up
			if spec.Name == tt.failing {
				state = checks.Down
			}
			e.Step(e.node.Now, ChecksChanged{{ID: spec.ID, State: state}})
		}
		if got := e.Service("atm").State.Reason; got.Code != tt.want || !strings.HasPrefix(got.Evidence, "check "+tt.failing+" is down") {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}
