package forward

import (
	"maps"
	"net/netip"
	"testing"
)

func TestPlanSkipsNodesAtSomePorts(t *testing.T) {
	prefix := netip.MustParsePrefix("192.0.2.1/32")
	address := netip.MustParseAddr("10.0.0.1")
	endpoints, _ := newEndpoints(Peer{Name: "b", Address: address}, []Peer{{Name: "a", Address: address}, {Name: "c", Address: address}}, nil)
	answering := map[string]PeerStatus{"a": {Answers: true}, "c": {Answers: true}}
	both := hops{first: endpoints["a"].gateway4, next: endpoints["c"].gateway4}
	onlyC := hops{first: both.next, next: both.next}
	for name, tt := range map[string]struct {
		skip  map[uint16][]string
		vip   hops
		ports map[vipPort]hops
	}{
		"one node at one port": {map[uint16][]string{80: nil, 443: {"a"}}, both, map[vipPort]hops{{prefix, 443}: onlyC}},
		"every node":           {map[uint16][]string{443: {"a", "c"}}, both, map[vipPort]hops{{prefix, 443}: {}}},
		"the other ports":      {map[uint16][]string{0: {"a"}, 443: nil}, onlyC, map[vipPort]hops{{prefix, 443}: both}},
		"no member":            {map[uint16][]string{443: {"z"}}, both, nil},
	} {
		got := newPlan("b", []VIP{{Prefix: prefix, Chain: []string{"c", "a"}, Skip: tt.skip}}, endpoints, answering)
		if got.vips[prefix] != tt.vip || !maps.Equal(got.ports, tt.ports) {
			t.Errorf("%s: %+v, with the ports %+v", name, got.vips[prefix], got.ports)
		}
	}
}
