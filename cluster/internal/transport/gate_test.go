package transport

import (
	"net/netip"
	"testing"
)

// The per-node limit leaves room for other nodes, and the total limit protects the host.
func TestGateLimitsBytesRead(t *testing.T) {
	addr := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}) }
	g := NewGate(nil)
	for i := range 6 {
		if !g.count(addr(i), usage{1, maxBytesPerNode}) || g.count(addr(i), usage{bytes: 1}) {
			t.Errorf("node %d may not have %d bytes, or more", i, maxBytesPerNode)
		}
		g.count(addr(i), usage{bytes: -1})
	}
	if g.count(addr(7), usage{1, 1}) {
		t.Error("all together may have more")
	}
	g.count(addr(7), usage{-1, -1})
	for i := range 6 {
		g.count(addr(i), usage{-1, -maxBytesPerNode})
	}
	if len(g.from) > 0 || g.all != (usage{}) {
		t.Errorf("%v, %v of nothing", g.from, g.all)
	}
}
