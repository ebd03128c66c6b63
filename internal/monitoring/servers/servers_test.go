package servers

import (
	"errors"
	"maps"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

func TestMergeAddsUpTheNodes(t *testing.T) {
	at := func(node string, connections int) control.ServerAt {
		return control.ServerAt{Node: node, Connections: connections}
	}
	server := func(service, address string, connections int, nodes ...control.ServerAt) control.Server {
		return control.Server{Services: []string{service}, Backend: "app", Name: "one", Address: address, Connections: connections, Nodes: nodes}
	}
	got := Merge(map[string][]control.Server{
		"a1": {server("atm", "10.9.1.1:1", 0, at("a1", 5)), server("pos", "10.9.1.1:1", 0, at("a1", 5))},
		"a2": {server("atm", "10.9.1.1:1", 0, at("a2", 2))},
		"b1": {server("pos", "10.9.2.1:1", 0, at("b1", 1))},
	}, []string{"a1", "a2", "b1", "b2", "b3"}, map[string]error{"b3": errors.New("no reading")})
	shared := server("", "10.9.1.1:1", 7, at("a1", 5), at("a2", 2))
	shared.Services = []string{"atm", "pos"}
	want := control.Servers{Servers: []control.Server{shared, server("pos", "10.9.2.1:1", 1, at("b1", 1))}}
	want.Unanswered = []string{"b2", "b3"}
	want.Failures = []control.ServersFailure{{Node: "b3", Why: "no reading"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestUnlistedConnections(t *testing.T) {
	to := netip.MustParseAddrPort
	ofProxy := map[netip.AddrPort]int{to("10.9.1.1:1"): 3, to("10.9.1.2:1"): 2, to("10.9.1.3:8"): 1}
	o := outgoing{ofProxy: ofProxy, all: map[netip.AddrPort]int{to("10.8.0.1:22"): 1, to("10.7.0.1:22"): 1}}
	maps.Copy(o.all, ofProxy)
	o.isPresent = map[string]bool{"10.9.1.1:1": true, "10.9.1.3": true}
	got := o.unlisted([]string{"10.8.0.0/16"})
	if diff := cmp.Diff(map[string]int{"10.9.1.2:1": 2, "10.8.0.1:22": 1}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if count := o.to("10.9.1.3"); count != 1 {
		t.Errorf("a server without a port has %d connections", count)
	}
}

func TestConnectionsAtAPortOffset(t *testing.T) {
	to := netip.MustParseAddrPort
	all := map[netip.AddrPort]int{to("10.9.1.1:1443"): 3, to("10.9.1.2:9443"): 2}
	o := outgoing{
		all: all, ofProxy: all, isListening: map[uint16]bool{443: true},
		isPresent: map[string]bool{"10.9.1.1:1000": true, "10.9.1.2:9000": true, "10.9.1.2:9443": true},
	}
	for address, want := range map[string]int{"10.9.1.1:1000": 3, "10.9.1.2:9000": 0, "10.9.1.2:9443": 2} {
		if got := o.to(address); got != want {
			t.Errorf("%s has %d connections, want %d", address, got, want)
		}
	}
	if removed := o.unlisted(nil); len(removed) > 0 {
		t.Errorf("these seem removed: %v", removed)
	}
}
