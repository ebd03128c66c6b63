package bgp

import (
	"bytes"
	"net"
	"net/netip"
	"testing"
	"time"

	"rhid/announce"

	"github.com/osrg/gobgp/v3/pkg/packet/bgp"
	"github.com/osrg/gobgp/v3/pkg/packet/bmp"
)

const takenVIP = "192.0.2.10/32"

// reporter is a router's BMP connection.
type reporter struct {
	t testing.TB
	net.Conn
}

// report connects to the BMP station from an address.
func report(t testing.TB, from string, to netip.AddrPort) *reporter {
	t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	c, err := d.DialContext(t.Context(), "tcp", to.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return &reporter{t, c}
}

func (r *reporter) send(msgs ...*bmp.BMPMessage) {
	r.t.Helper()
	if _, err := r.Write(wire(r.t, msgs...)); err != nil {
		r.t.Fatal(err)
	}
}

func wire(t testing.TB, msgs ...*bmp.BMPMessage) []byte {
	t.Helper()
	var out []byte
	for _, m := range msgs {
		b, err := m.Serialize()
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, b...)
	}
	return out
}

// sessionOf returns the Peer Up message of router 127.0.1.1 for its session with this host.
func sessionOf(flags uint8) *bmp.BMPMessage {
	open := bgp.NewBGPOpenMessage(uint16(ourASN%65536), 9, "192.0.2.1", nil)
	return bmp.NewBMPPeerUpNotification(*takenPeer(bmp.BMP_PEER_TYPE_GLOBAL, flags), "127.0.1.1", 179, 40000, open, open)
}

func takenPeer(kind, flags uint8) *bmp.BMPPeerHeader {
	return bmp.NewBMPPeerHeader(kind, flags, 0, "127.0.0.1", ourASN, "192.0.2.200", 0)
}

// routeReport returns a BMP message that announces or withdraws a route.
func routeReport(kind, flags uint8, here bool, node uint32) *bmp.BMPMessage {
	p := netip.MustParsePrefix(takenVIP)
	list := []*bgp.IPAddrPrefix{bgp.NewIPAddrPrefix(uint8(p.Bits()), p.Addr().String())}
	u := bgp.NewBGPUpdateMessage(list, nil, nil)
	if here {
		own := bgp.NewPathAttributeLargeCommunities([]*bgp.LargeCommunity{{ASN: ourASN, LocalData1: node, LocalData2: 0}})
		u = bgp.NewBGPUpdateMessage(nil, append(attributes("127.0.0.1", ourASN), own), list)
	}
	return bmp.NewBMPRouteMonitoring(*takenPeer(kind, flags), u)
}

// A route that the router rejects is reported as refused despite the TCP acknowledgement. Without BMP evidence, a
// route is not reported as accepted.
func TestBMPReportsRouteAcceptance(t *testing.T) {
	const post = bmp.BMP_PEER_FLAG_POST_POLICY
	r := newRouter(t, "127.0.1.1", routeASN)
	st := Settings{
		ASN: ourASN, RouterID: netip.MustParseAddr("192.0.2.200"), Port: freePort(t), NodeID: 7, AcceptTimeout: 400 * time.Millisecond,
		ListenAddresses: []netip.Addr{netip.MustParseAddr("127.0.0.1")}, Neighbours: []Neighbour{r.neighbour()},
		Allowed: []netip.Prefix{netip.MustParsePrefix(takenVIP)},
		BMP:     Station{Listen: netip.MustParseAddrPort("127.0.0.1:0")},
	}
	b := startWith(t, st)
	station := netip.MustParseAddrPort(b.station.Addr().String())
	b.join(r)
	b.put(takenVIP, announce.Attrs{})
	b.place(takenVIP, "127.0.1.1", "present", notConfirmed)

	stranger := report(t, "127.0.9.9", station)
	if _, err := stranger.Read(make([]byte, 1)); err == nil {
		t.Error("a host that is no neighbour may report")
	}

	taken := func(best bool) {
		t.Helper()
		b.until("the route to be taken", func() (bool, string) {
			p := b.place(takenVIP, "127.0.1.1", "present", "")
			return p.Why == "" && p.Best == best, p.Why
		})
	}
	monitor := report(t, "127.0.1.1", station)
	monitor.send(sessionOf(0), routeReport(0, post, true, 7))
	taken(false)
	monitor.send(routeReport(0, post, false, 7))
	b.place(takenVIP, "127.0.1.1", "refused", "RFC 8212")
	monitor.send(routeReport(0, post, true, 7))
	taken(false)
	monitor.send(routeReport(bmp.BMP_PEER_TYPE_LOCAL_RIB, 0, true, 7), routeReport(bmp.BMP_PEER_TYPE_LOCAL_RIB, 0, false, 7))
	b.place(takenVIP, "127.0.1.1", "refused", "dampening")
	monitor.send(routeReport(bmp.BMP_PEER_TYPE_LOCAL_RIB, 0, true, 8))
	taken(false)
	monitor.send(routeReport(bmp.BMP_PEER_TYPE_LOCAL_RIB, 0, true, 7))
	taken(true)

	_ = monitor.Close()
	b.place(takenVIP, "127.0.1.1", "present", notConfirmed)
}

// FuzzMonitor sends arbitrary BMP data. At worst, the connection is closed.
func FuzzMonitor(f *testing.F) {
	const post = bmp.BMP_PEER_FLAG_POST_POLICY
	for _, flags := range []uint8{0, post, bmp.BMP_PEER_FLAG_TWO_AS, bmp.BMP_PEER_FLAG_ADJ_RIB_TYP} {
		f.Add(wire(f, sessionOf(0), routeReport(0, flags, true, 7), routeReport(0, flags, false, 7)))
		f.Add(wire(f, routeReport(bmp.BMP_PEER_TYPE_LOCAL_RIB, flags, true, 7)))
	}
	f.Add([]byte{3, 0, 0, 0, 48, 3})
	f.Add([]byte{3, 255, 255, 255, 255, 0})
	f.Fuzz(func(_ *testing.T, b []byte) {
		s := &Speaker{asn: ourASN, routerID: [4]byte{192, 0, 2, 200}, changes: make(chan struct{}, 1)}
		s.seen.setAllowed([]netip.Prefix{netip.MustParsePrefix(takenVIP)})
		n := newNeighbour(Neighbour{Address: netip.MustParseAddr("127.0.1.1"), ASN: routeASN, IPv4: true}, ourASN)
		n.local = netip.MustParseAddr("127.0.0.1")
		s.neighbours = []*neighbour{n}
		m := newBMPConn(s)
		_ = m.Serve(bytes.NewReader(b))
		m.Close()
	})
}
