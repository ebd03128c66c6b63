//go:build integration

package ospf

import (
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// With OSPF the VIPs are AnyIP routes. Connections of both families outlast a stop of rhid and the fail-back.
func TestOSPFKeepsConnections(t *testing.T) {
	t.Parallel()
	const held = 50
	l := newOSPFLab(t)
	l.vips = []ospfVIP{{"10.255.0.10/32", "atm", "lb2", "IPv4"}, {"fd00:255::10/128", "atm", "lb2", "IPv6"}}
	l.Node("lb1").Serve(":9100")
	l.Node("lb2").Serve(":9100")
	config, _, _ := strings.Cut(l.config(), "  - name: pos\n")
	config = strings.Replace(config, "kernel: {", "kernel: {readback: {from: [frr]}, ", 1)
	// While OSPF starts, a router may reinstall a route, and refuse a connection in between.
	l.WaitFor("routes between the branch and lb1", ospfUp, func() bool {
		return len(l.Node("lb1").Kernel("10.3.0.0/24")) > 0 && len(l.Node("branch").Kernel("fd00:1:1::/64")) > 0
	})
	l.startAll("/tmp/keep.yaml", config+"    keep_connections: true\n", "lb1", "lb2")
	l.settled()

	var clients []*lab.Terminals
	connectTo := func(host string) {
		for _, v := range l.vips {
			addr := netip.AddrPortFrom(netip.MustParsePrefix(v.prefix).Addr(), 9100).String()
			probe := l.Node("branch").Probe(addr, 50*time.Millisecond)
			l.WaitFor(host+" serving "+addr, ospfUp, func() bool { return l.leads(v, host) && probe.Result().Who[host] > 0 })
			probe.Stop()
			clients = append(clients, l.Node("branch").StartTerminals(addr, lab.TerminalOptions{Held: held, RequestEvery: 200 * time.Millisecond}))
		}
	}
	connectTo("lb1")
	l.procs["lb1"].Signal(syscall.SIGTERM)
	if err := l.procs["lb1"].Wait(ospfUp); err != nil {
		t.Fatalf("stopping rhid: %v", err)
	}
	connectTo("lb2")
	l.start("lb1")
	l.settled()
	for _, terminals := range clients {
		result := terminals.Stop()
		if t.Log(result); result.Losses() > 0 {
			t.Errorf("%d of %d connections were lost", result.Losses(), held)
		}
	}
}
