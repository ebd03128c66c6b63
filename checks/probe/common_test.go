package probe

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"rhid/checks"
	"rhid/checks/checktest"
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
	p, err := checktest.TypeOf(Types(), &tcpOptions{}).NewProber(&tcpOptions{}, to, checks.Common{ResolveAll: true})
	if err != nil {
		t.Fatal(err)
	}
	if res := p.Probe(t.Context()); !res.OK || !strings.Contains(res.Detail, "127.0.0.1") {
		t.Errorf("%+v", res)
	}
	to.Addr = netip.MustParseAddr("127.0.0.9") // no listener at this address
	if p, err = checktest.TypeOf(Types(), &tcpOptions{}).NewProber(&tcpOptions{}, to, checks.Common{}); err != nil {
		t.Fatal(err)
	}
	if res := p.Probe(t.Context()); res.Cause != checks.CauseRefused {
		t.Errorf("with a fixed address: %+v", res)
	}
}
