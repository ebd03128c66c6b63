package report

import (
	"net/netip"
	"testing"
	"time"

	"rhid/announce/bgp"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/services"
)

func TestFirstSessionHasTimeToComeUp(t *testing.T) {
	started := time.Unix(1e9, 0)
	for name, tt := range map[string]struct {
		state        string
		failing, now time.Duration // after the start
		alarms       int
	}{
		"the router has not answered yet":      {"active", 0, 5 * time.Second, 0},
		"it stays down":                        {"active", 0, 9 * time.Second, 1},
		"it has reset the first session":       {Established, 0, 10 * time.Second, 0},
		"it keeps resetting the session":       {Established, 0, 15 * time.Second, 1},
		"a stable session is lost right after": {"active", 5 * time.Second, 8 * time.Second, 1},
	} {
		s := Snapshot{Started: started, Now: started.Add(tt.now), Model: &model.Model{}, Neighbours: []bgp.NeighbourStatus{
			{Name: "tor", State: tt.state, Failing: started.Add(tt.failing), HoldSeconds: 9},
		}}
		if got := s.neighbourAlarms(); len(got) != tt.alarms {
			t.Errorf("%s: got the alarms %+v, want %d", name, got, tt.alarms)
		}
	}
}

// In both cases b announces atm, and c's path probes reach b only at the VIP of pos.
func TestLostProbesInAFailoverAreNoRefusal(t *testing.T) {
	atmVIP, posVIP := netip.MustParsePrefix("10.255.0.10/32"), netip.MustParsePrefix("10.255.0.20/32")
	node := func(name string, states map[string]cluster.ServiceState) cluster.NodeView {
		return cluster.NodeView{Name: name, Liveness: cluster.Alive, State: &cluster.State{Services: states}}
	}
	view := &cluster.View{Nodes: []cluster.NodeView{
		node("b", map[string]cluster.ServiceState{"atm": {State: services.State{Announcing: true}, Places: 1}}),
		node("c", map[string]cluster.ServiceState{
			"atm": {Paths: []cluster.Path{{VIP: atmVIP}}},
			"pos": {Paths: []cluster.Path{{VIP: posVIP, Nodes: []string{"b"}}}},
		}),
	}}
	for name, tt := range map[string]struct {
		neverReached []netip.Prefix
		alarms       int
	}{
		"the VIP has just moved to b": {nil, 0},
		"a router filters a new VIP":  {[]netip.Prefix{atmVIP}, 1},
	} {
		s := Snapshot{Now: time.Unix(1e9, 0), Model: &model.Model{}, View: view, Services: []Service{
			{Model: &model.Service{Name: "atm"}, NeverReached: tt.neverReached}, {Model: &model.Service{Name: "pos"}},
		}}
		s.Model.Self.Name = "c"
		if got := s.neverReachedAlarms(); len(got) != tt.alarms {
			t.Errorf("%s: got the alarms %+v, want %d", name, got, tt.alarms)
		}
	}
}
