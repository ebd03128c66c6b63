package failover

import (
	"errors"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/timing"
	"rhid/services"
)

func TestDrillIsRefusedWithAnOlderNode(t *testing.T) {
	d := newDriver(t, "peer, self")
	view := viewWithPeer(cluster.Alive, activePeer)
	view.Nodes[0].State = &cluster.State{Capabilities: cluster.Capabilities()}
	d.feed(d.healthy(), ClusterObserved{view})
	minute := checks.Millis(time.Minute)
	_, _, err := d.DrillPlanner().Start(control.DrillRequest{Subject: "node:peer", Why: "exercise", For: minute, RTO: minute})
	if !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), "on peer does not support drills") {
		t.Errorf("got %v, want a refusal that names peer", err)
	}
}

// Whatever a drill's intent says, the only healthy node keeps announcing.
func FuzzDrillIntent(f *testing.F) {
	f.Add(`{"id":"1","rto":1000000000,"victims":{"self":null}}`)
	f.Add(`{"id":"1","rto":-1,"victims":{"self":["atm","x"],"y":[]}}`)
	f.Add(`{"id":`)
	f.Fuzz(func(t *testing.T, data string) {
		d := newDriver(t, "self, peer")
		d.feed(d.healthy(), ClusterObserved{viewWithPeer(cluster.Alive, failedPeer)})
		intent := cluster.Intent{
			Kind: drill.Kind, Subject: string(services.SubjectCluster), Data: data, For: time.Hour, Left: time.Hour, Clock: 1,
		}
		d.feed(ClusterObserved{viewWithPeer(cluster.Alive, failedPeer, intent)})
		for range 4 {
			d.expect(timing.DrillLead/2, services.Announce)
		}
	})
}
