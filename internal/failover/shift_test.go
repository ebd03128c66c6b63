package failover

import (
	"strings"
	"testing"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/override"
)

func TestShiftIsRefusedWithOldNodesOrOSPF(t *testing.T) {
	for want, ofPeer := range map[string][]string{"upgrade them first: peer": nil, "OSPF": cluster.Capabilities()} {
		d := newDriver(t, "self, peer")
		observed := peerSays(cluster.ServiceState{}, true).(ClusterObserved)
		observed.View.Nodes[0].State = &cluster.State{Capabilities: cluster.Capabilities()}
		observed.View.Nodes[1].State.Capabilities = ofPeer
		d.feed(d.healthy(), observed)
		percent := 30
		err := d.CheckShift(control.Intent{Kind: override.Shift, Subject: "service:atm", Arg: "peer", Percent: &percent})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
