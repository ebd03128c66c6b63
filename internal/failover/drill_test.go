package failover

import (
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/timing"
	"rhid/services"
)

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
