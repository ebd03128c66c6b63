package bfd

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"
)

// A flood from unknown sources must not crowd the router's packets out of the socket buffer.
func TestFloodFromUnknownSourcesIsFiltered(t *testing.T) {
	l, err := listen(listenKey{hops: HopsMulti}, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer l.conn.Close()
	router := netip.MustParseAddr("127.0.0.1")
	if err := l.setFilter([]netip.Addr{netip.MustParseAddr("10.0.0.1"), router}); err != nil {
		t.Fatal(err)
	}
	to := l.conn.LocalAddr().(*net.UDPAddr).AddrPort().Port()
	write(t, "127.0.0.2", router, to, 20_000)
	write(t, "127.0.0.1", router, to, 1)
	if d, ok := l.next(); !ok || d.from != router {
		t.Errorf("the router's packet came in as %+v, %v", d, ok)
	}
	if d, ok := l.next(); ok {
		t.Errorf("a packet of %v got into the buffer", d.from)
	}
}

func TestFilterOfIPv6Addresses(t *testing.T) {
	l, err := listen(listenKey{v6: true, hops: HopsSingle}, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer l.conn.Close()
	own := netip.MustParseAddr("::1")
	to := l.conn.LocalAddr().(*net.UDPAddr).AddrPort().Port()
	for _, c := range []struct {
		from []netip.Addr
		in   bool
	}{
		{nil, false},
		{[]netip.Addr{netip.MustParseAddr("::2"), netip.MustParseAddr("fe80::1%lo")}, false},
		{append(slices.Repeat([]netip.Addr{netip.MustParseAddr("::2")}, maxFiltered), own), true},
		{nil, false},
		{[]netip.Addr{netip.MustParseAddr("fd00::1"), own, netip.MustParseAddr("fd00::2")}, true},
	} {
		if err := l.setFilter(c.from); err != nil {
			t.Fatal(err)
		}
		write(t, "::1", own, to, 1)
		if d, ok := l.next(); ok != c.in {
			t.Errorf("with %v let in: %v, %+v", c.from, ok, d)
		}
	}
}

func write(t *testing.T, from string, to netip.Addr, port uint16, times int) {
	t.Helper()
	c, err := net.DialUDP("udp", &net.UDPAddr{IP: net.ParseIP(from)}, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, port)))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for range times {
		if _, err := c.Write([]byte("noise")); err != nil {
			t.Fatal(err)
		}
	}
}

// Forged session-initiating packets are rate-limited before their digests are checked, and the established session stays up.
func TestSessionSurvivesFloodOfForgedPackets(t *testing.T) {
	t.Parallel()
	p := loopback("127.0.0.1")
	p.Auth = Auth{Type: MeticulousKeyedSHA1, KeyID: 1, Key: "secret"}
	a, b := startTwo(t, p, p)
	a.wait(Up)
	b.wait(Up)
	forged := Auth{Type: MeticulousKeyedSHA1, KeyID: 1, Key: "guess"}.sign(
		packet{state: Down, mult: 3, my: 99, minTx: time.Second, minRx: time.Second}.append(nil), 1)
	const flood = 10_000
	var digests, dropped int
	for range flood {
		a.locked(func(now time.Time) {
			a.deliver(now, datagram{from: p.Address, ttl: ttl, hops: HopsSingle, body: forged})
			switch err := a.entries[0].rejectErr; {
			case errors.Is(err, errAuth):
				digests++
			case errors.Is(err, errFlood):
				dropped++
			}
		})
	}
	if dropped < flood/2 || digests+dropped != flood {
		t.Errorf("of %d forged packets %d cost a digest, %d were dropped before", flood, digests, dropped)
	}
	if st := a.until(func(st Status) bool { return st.Why == "" }); st.State != Up || st.Flaps != 0 || st.Refused != flood {
		t.Errorf("after the flood: %+v", st)
	}
	a.until(func(Status) bool { return a.accepted() }) // the router's own packets get through
	a.stop()
	b.stop()
}

// accepted reports whether the last packet was accepted.
func (e *end) accepted() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.entries[0].rejectErr == nil
}

// Without a safeguard, one forged packet with discriminator 0 from any host could end a multihop session.
func TestMultihopRejectsForgedPackets(t *testing.T) {
	p := loopback("127.0.0.1")
	p.Hops = HopsMulti
	p.Auto = false
	p.MinTTL = 254
	a, b := startTwo(t, p, p)
	a.wait(Up)
	b.wait(Up)
	forged := packet{state: Down, mult: 3, my: 99, minTx: time.Second, minRx: time.Second}.append(nil)
	a.locked(func(now time.Time) {
		a.deliver(now, datagram{from: p.Address, ttl: 253, hops: HopsMulti, body: forged})
	})
	if st := a.until(func(st Status) bool { return st.Refused == 1 }); st.State != Up || st.Flaps != 0 {
		t.Errorf("after a packet from farther away: %+v", st)
	}
	a.stop()
	b.stop()
}
