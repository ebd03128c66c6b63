package failover

import (
	"strings"
	"testing"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/override"
)

func TestShiftIsRefusedWithOSPF(t *testing.T) {
	d := newDriver(t, "self, peer")
	d.feed(d.healthy(), peerSays(cluster.ServiceState{}, true))
	percent := 30
	err := d.CheckShift(control.Intent{Kind: override.Shift, Subject: "service:atm", Arg: "peer", Percent: &percent})
	if err == nil || !strings.Contains(err.Error(), "OSPF") {
		t.Errorf("got %v, want a refusal that names OSPF", err)
	}
}
