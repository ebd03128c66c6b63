package probe

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"rhid/checks"
)

// TestResolveAll probes localhost through the real resolver.
func TestResolveAll(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	to := targetOf(l.Addr().(*net.TCPAddr).AddrPort(), probeLimit)
	to.Host = "localhost"
	to.Source = netip.MustParseAddr("127.0.0.1")
	p, err := typeOfOptions(&tcpOptions{}).NewProber(&tcpOptions{}, to, checks.Common{ResolveAll: true})
	if err != nil {
		t.Fatal(err)
	}
	if res := p.Probe(t.Context()); !res.OK || !strings.Contains(res.Detail, "127.0.0.1") {
		t.Errorf("%+v", res)
	}
	to.Addr = netip.MustParseAddr("127.0.0.9") // no listener at this address
	if p, err = typeOfOptions(&tcpOptions{}).NewProber(&tcpOptions{}, to, checks.Common{}); err != nil {
		t.Fatal(err)
	}
	if res := p.Probe(t.Context()); res.Cause != checks.CauseRefused {
		t.Errorf("with a fixed address: %+v", res)
	}
}

// If a name resolves to a host without a server, every type reports the resolved address.
func TestFailureNamesResolvedAddress(t *testing.T) {
	closed := closedPort(t)
	to := checks.Target{Host: "localhost", Port: closed.Port(), Source: netip.MustParseAddr("127.0.0.1"), Limit: probeLimit}
	for _, typ := range Types() {
		if typ.Target != checks.TargetPort || typ.Name == "utilisation" { // A missing agent makes that check blind, not fail.
			continue
		}
		o := optionsOf(typ.Name, map[string]map[string]any{
			"udp": {"Send": "x"}, "dns": {"Query": "a.example"}, "radius": {"Secret": "x", "User": "x"}, "haproxy": {"Backend": "a"},
			"haproxy-rate": {"Backend": "a"},
		}[typ.Name])
		if res := probeOnce(t, o, to); !matches(res, "refused: ...; localhost is 127.0.0.1") {
			t.Errorf("%s: %+v", typ.Name, res)
		}
	}
}
