package bgp

import (
	"bytes"
	"errors"
	"io"
	"net/netip"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/osrg/gobgp/v3/pkg/packet/bgp"
	"github.com/osrg/gobgp/v3/pkg/packet/bmp"

	"rhid/announce"
	"rhid/announce/bgp/internal/adjout"
	"rhid/announce/bgp/internal/collector"
)

// placeAfterBMP returns the state of a route one accept timeout after a router sent a BMP stream.
func placeAfterBMP(t *testing.T, router, local, routerID, vip string, stream []byte) (place announce.Place) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		p := netip.MustParsePrefix(vip)
		sent := adjout.Route{State: adjout.Sent, At: time.Now()}
		n := newNeighbour(Neighbour{Address: netip.MustParseAddr(router), ASN: routeASN}, ourASN)
		n.local = netip.MustParseAddr(local)
		s := &Speaker{
			asn: ourASN, routerID: netip.MustParseAddr(routerID).As4(), set: Settings{NodeID: 7, AcceptTimeout: 3 * time.Second},
			seen: newSightings([]netip.Prefix{p}), neighbours: []*neighbour{n},
		}
		if err := newBMPConn(s).Serve(bytes.NewReader(stream)); !errors.Is(err, io.EOF) {
			t.Fatal(err)
		}
		<-time.After(s.set.AcceptTimeout)
		place = s.sentPlace(n, p, sent)
	})
	return place
}

// The recording is the initial dump of FRR 10.3 with the lines of `rhid config router`. It has a
// Peer Up and End-of-RIB markers for the Loc-RIB, which is not monitored.
func TestFRR10PostPolicyDump(t *testing.T) {
	stream, err := os.ReadFile("testdata/frr-10.3-post-policy.bmp")
	if err != nil {
		t.Fatal(err)
	}
	for vip, want := range map[string]announce.PlaceState{
		"10.255.0.10/32": announce.Present, "fd00:255::10/128": announce.Present, "10.255.0.11/32": announce.Refused,
	} {
		if got := placeAfterBMP(t, "10.1.1.2", "10.1.1.1", "10.9.9.1", vip, stream); got.State != want || got.Why == notConfirmed {
			t.Errorf("%s: got %+v, want %v", vip, got, want)
		}
	}
}

func TestBMPViewCountsWhereItHasShownARoute(t *testing.T) {
	const post, loc, vip6 = bmp.BMP_PEER_FLAG_POST_POLICY, bmp.BMP_PEER_TYPE_LOCAL_RIB, "2001:db8::10/128"
	type stream = []*bmp.BMPMessage
	in := func(kind uint8, instance uint64, m *bmp.BMPMessage) *bmp.BMPMessage {
		m.PeerHeader.PeerType = kind
		m.PeerHeader.PeerDistinguisher = instance
		return m
	}
	otherRoute := func(kind, flags uint8) *bmp.BMPMessage {
		nlri := []*bgp.IPAddrPrefix{bgp.NewIPAddrPrefix(24, "198.51.100.0")}
		return bmp.NewBMPRouteMonitoring(*takenPeer(kind, flags), bgp.NewBGPUpdateMessage(nil, attributes("127.0.0.1", ourASN), nlri))
	}
	endOfRIB := bmp.NewBMPRouteMonitoring(*takenPeer(0, post), bgp.NewEndOfRib(bgp.RF_IPv4_UC))
	locRIBDown := bmp.NewBMPPeerDownNotification(*takenPeer(loc, 0), bmp.BMP_PEER_DOWN_REASON_PEER_DE_CONFIGURED, nil, nil)
	namesake := in(1, 2, sessionOf(0))
	namesake.PeerHeader.PeerBGPID = []byte{192, 0, 2, 99}
	for _, tt := range []struct {
		name, vip string
		messages  stream
		refused   bool
	}{
		{"post-policy without the VIP", takenVIP, stream{otherRoute(0, post)}, true},
		{"post-policy withdrawal", takenVIP, stream{routeReport(0, post, false, 7)}, true},
		{"post-policy for the other family", vip6, stream{otherRoute(0, post)}, false},
		{"pre-policy with a post-policy End-of-RIB", takenVIP, stream{routeReport(0, 0, true, 7), endOfRIB}, false},
		{"Loc-RIB without the VIP", takenVIP, stream{otherRoute(loc, 0)}, true},
		{"Loc-RIB for the other family", vip6, stream{otherRoute(loc, 0)}, false},
		{"filtered Loc-RIB", takenVIP, stream{otherRoute(loc, collector.LocRIBFiltered)}, false},
		{"Loc-RIB no longer monitored", takenVIP, stream{otherRoute(loc, 0), locRIBDown}, false},
		{"Loc-RIB of a second VRF only", takenVIP, stream{in(loc, 2, otherRoute(loc, 0))}, false},
		{"a second VRF comes up", takenVIP, stream{routeReport(loc, 0, true, 7), in(loc, 2, sessionOf(0))}, false},
		{"a second VRF loses the prefix", takenVIP, stream{routeReport(loc, 0, true, 7), in(loc, 2, routeReport(loc, 0, false, 7))}, false},
		{"a second VRF has the same addresses", takenVIP, stream{namesake, in(1, 2, otherRoute(0, post))}, false},
		{"the session's own VRF lacks the VIP", takenVIP, stream{in(1, 2, sessionOf(0)), in(loc, 2, otherRoute(loc, 0))}, true},
	} {
		got := placeAfterBMP(t, "127.0.1.1", "127.0.0.1", "192.0.2.200", tt.vip, wire(t, append(stream{sessionOf(0)}, tt.messages...)...))
		state := announce.Present
		doubt := announce.NoDoubt
		if tt.refused {
			state = announce.Refused
			doubt = announce.DoubtMissing
		}
		if got.State != state || got.Doubt != doubt {
			t.Errorf("%s: got %+v, want %v with doubt %v", tt.name, got, state, doubt)
		}
	}
}

func TestOutrankedAllowsForLocalAS(t *testing.T) {
	s := &Speaker{asn: ourASN, set: Settings{NodeID: 7}}
	for _, tt := range []struct {
		name string
		path []uint32
		want bool
	}{
		{"equal", []uint32{1, ourASN}, false},
		{"equal with local-as", []uint32{2, 1, 2, ourASN}, false},
		{"prepended", []uint32{1, ourASN, ourASN}, true},
		{"prepended with local-as", []uint32{2, 1, 2, ourASN, ourASN}, true},
		{"from far away", []uint32{1, 2, 3, 4, ourASN}, true},
	} {
		back := Sighting{Here: true, ASPath: tt.path, LargeCommunities: []announce.LargeCommunity{{Global: ourASN, Local1: 8}}}
		if got := s.outranked(&neighbour{}, announce.Attrs{}, back); got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
