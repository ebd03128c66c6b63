package kernel

import (
	"bytes"
	"net/netip"
	"slices"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

func bytesOf(parts []nl.NetlinkRequestData) []byte {
	var b bytes.Buffer
	for _, d := range parts {
		b.Write(d.Serialize())
	}
	return b.Bytes()
}

// wire encodes r as the kernel would.
func wire(r route) []byte { return bytesOf(routeMessage(r)) }

func wireAddr(a addr) []byte { return bytesOf(addrMessage(a)) }

func wireLink(index int32, up bool) []byte {
	msg := nl.NewIfInfomsg(unix.AF_UNSPEC)
	msg.Index = index
	if up {
		msg.Flags = unix.IFF_UP
	}
	return msg.Serialize()
}

const (
	testPort  = 4711
	otherPort = 4712
)

// signals drains c and returns the number of pending signals.
func signals(c <-chan struct{}) int {
	n := len(c)
	for range n {
		<-c
	}
	return n
}

// Relevant netlink events trigger a re-read of the targets and of the learned routes.
func TestEvents(t *testing.T) {
	_, w := testWorld()
	w.self = testPort
	c := w.conf.Load()
	own := c.announcement(want4(100, 0))
	stranger := own
	foreign := own
	kernel4 := own
	kernel6 := own
	stranger.dst = pfx("192.0.2.0/24")
	stranger.proto = unix.RTPROT_OSPF
	foreign.proto = unix.RTPROT_OSPF
	kernel4.proto = unix.RTPROT_KERNEL
	kernel6.proto = unix.RTPROT_KERNEL
	kernel6.dst = pfx(vip6)
	address := c.address(pfx(vip4))
	another := foreignAddr("10.1.1.1/24", 2)
	for _, tt := range []struct {
		name             string
		kind             uint16
		from             uint32
		data             []byte
		compare, sighted int
	}{
		{"own route deleted by somebody", unix.RTM_DELROUTE, otherPort, wire(own), 1, 0},
		{"own route deleted by the kernel", unix.RTM_DELROUTE, 0, wire(own), 1, 0},
		{"own route put in by rhid", unix.RTM_NEWROUTE, testPort, wire(own), 0, 0},
		{"own route replaced by a daemon", unix.RTM_NEWROUTE, otherPort, wire(foreign), 1, 1},
		{"the daemon's table moves", unix.RTM_NEWROUTE, otherPort, wire(stranger), 0, 0},
		{"the daemon's table shrinks", unix.RTM_DELROUTE, otherPort, wire(stranger), 0, 0},
		{"local route of an IPv4 address", unix.RTM_NEWROUTE, 0, wire(kernel4), 0, 0},
		{"local route of an IPv4 address goes", unix.RTM_DELROUTE, 0, wire(kernel4), 1, 0},
		{"local route of an IPv6 address", unix.RTM_NEWROUTE, 0, wire(kernel6), 1, 0},
		{"half a route", unix.RTM_NEWROUTE, otherPort, wire(own)[:7], 1, 0},
		{"a route without its destination", unix.RTM_NEWROUTE, otherPort, wire(stranger)[:14], 0, 0},
		{"VIP put on by somebody", unix.RTM_NEWADDR, otherPort, wireAddr(address), 1, 0},
		{"VIP put on by rhid", unix.RTM_NEWADDR, testPort, wireAddr(address), 0, 0},
		{"another address", unix.RTM_NEWADDR, otherPort, wireAddr(another), 0, 0},
		{"another address deleted, and IPv4 routes in silence", unix.RTM_DELADDR, otherPort, wireAddr(another), 1, 1},
		{"half an address", unix.RTM_NEWADDR, otherPort, []byte{unix.AF_INET}, 1, 0},
		{"lo changes", unix.RTM_NEWLINK, 0, wireLink(loopback, true), 1, 1},
		{"a link goes down, and IPv4 routes in silence", unix.RTM_NEWLINK, 0, wireLink(7, false), 1, 1},
		{"a link comes up", unix.RTM_NEWLINK, 0, wireLink(7, true), 0, 1},
		{"a link is deleted", unix.RTM_DELLINK, 0, wireLink(7, false), 1, 1},
		{"half a link", unix.RTM_NEWLINK, 0, []byte{0}, 1, 1},
	} {
		for range 3 { // signals are coalesced
			w.handle(syscall.NetlinkMessage{Header: syscall.NlMsghdr{Type: tt.kind, Pid: tt.from}, Data: tt.data})
		}
		got := []int{signals(w.Addresses().Changes()), signals(w.Routes().Changes()), signals(w.Sighted())}
		if diff := cmp.Diff([]int{tt.compare, tt.compare, tt.sighted}, got); diff != "" {
			t.Errorf("%s: signals for addresses, routes, sightings (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestSightings(t *testing.T) {
	f, w := testWorld()
	by := func(proto uint8, prefix string) route { // a route installed by a routing daemon
		via := netip.MustParseAddr("10.1.0.1")
		return route{kind: unix.RTN_UNICAST, dst: pfx(prefix), proto: proto, gateway: via, metric: 20, table: unix.RT_TABLE_MAIN}
	}
	look := func(name string, want Sightings) {
		t.Helper()
		got, err := w.Sightings()
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(want, got, cmp.Comparer(func(a, b netip.Prefix) bool { return a == b })); d != "" {
			t.Errorf("%s (-want +got):\n%s", name, d)
		}
	}
	blackhole := by(unix.RTPROT_BIRD, "10.255.0.11/32") // configured in BIRD, not learned
	blackhole.gateway = netip.Addr{}
	all := Sightings{VIPs: map[netip.Prefix]bool{pfx(vip4): true}, IPv4: 1, IPv6: 1}
	f.rs = []route{
		by(unix.RTPROT_OSPF, vip4), by(unix.RTPROT_OSPF, "10.3.0.0/24"), by(unix.RTPROT_BIRD, "fd00:3::/64"),
		by(unix.RTPROT_STATIC, "10.4.0.0/24"), w.conf.Load().announcement(want6(100, 0)), blackhole,
	}
	look("at first", all)
	f.rs = nil
	look("nothing was heard", all)
	w.handle(syscall.NetlinkMessage{Header: syscall.NlMsghdr{Type: unix.RTM_DELROUTE}, Data: wire(by(unix.RTPROT_STATIC, vip4))})
	look("a static route is none of them", all)
	w.handle(syscall.NetlinkMessage{Header: syscall.NlMsghdr{Type: unix.RTM_DELROUTE}, Data: wire(by(unix.RTPROT_OSPF, vip4))})
	look("gone", Sightings{VIPs: map[netip.Prefix]bool{}})
}

// Routing daemons install routes with several next hops, or with a next hop of the other family.
func TestGateway(t *testing.T) {
	_, w := testWorld()
	r := w.conf.Load().announcement(want4(100, 0))
	link := []byte{8, 0, 0, 0, 2, 0, 0, 0}
	hop := append([]byte{16, 0, 0, 0, 2, 0, 0, 0}, nl.NewRtAttr(unix.RTA_GATEWAY, []byte{10, 1, 0, 2}).Serialize()...)
	other := append([]byte{unix.AF_INET6, 0}, netip.MustParseAddr("fe80::1").AsSlice()...)
	for _, tt := range []struct {
		name  string
		kind  int
		value []byte
		want  string
	}{
		{"one", unix.RTA_GATEWAY, []byte{10, 1, 0, 1}, "10.1.0.1"},
		{"several, the second with a gateway", unix.RTA_MULTIPATH, slices.Concat(link, hop), "10.1.0.2"},
		{"several links", unix.RTA_MULTIPATH, slices.Concat(link, link), "invalid IP"},
		{"of the other family", unix.RTA_VIA, other, "fe80::1"},
		{"cut short", unix.RTA_MULTIPATH, hop[:12], "invalid IP"},
	} {
		got, ok := parseRoute(append(wire(r), nl.NewRtAttr(tt.kind, tt.value).Serialize()...))
		if !ok || got.gateway.String() != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got.gateway, tt.want)
		}
	}
}

// FuzzEvents checks that any kernel message that the parsers accept survives a round trip.
func FuzzEvents(f *testing.F) {
	_, w := testWorld()
	c := w.conf.Load()
	for _, form := range []string{NextHopLo, NextHopTier} {
		c.NextHop = form
		f.Add(uint16(unix.RTM_NEWROUTE), wire(c.announcement(want4(100, 1))))
		f.Add(uint16(unix.RTM_DELROUTE), wire(c.announcement(want6(100, 0))))
	}
	f.Add(uint16(unix.RTM_NEWADDR), wireAddr(c.address(pfx(vip4))))
	f.Add(uint16(unix.RTM_DELADDR), wireAddr(c.address(pfx(vip6))))
	f.Add(uint16(unix.RTM_NEWLINK), wireLink(loopback, true))
	f.Fuzz(func(t *testing.T, kind uint16, data []byte) {
		w.handle(syscall.NetlinkMessage{Header: syscall.NlMsghdr{Type: kind}, Data: data})
		if r, ok := parseRoute(data); ok && r.gateway.IsValid() == (r.gateway.BitLen() == r.dst.Addr().BitLen()) {
			if again, ok := parseRoute(wire(r)); !ok || again != r {
				t.Errorf("route %v reads back as %v", r, again)
			}
		}
		if a, ok := parseAddr(data); ok {
			a.stamp = 0 // set only by the kernel
			if again, ok := parseAddr(wireAddr(a)); !ok || again != a {
				t.Errorf("address %v reads back as %v", a, again)
			}
		}
	})
}
