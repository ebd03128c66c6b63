package bgp

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	api "github.com/osrg/gobgp/v3/api"
	"github.com/osrg/gobgp/v3/pkg/apiutil"
	"github.com/osrg/gobgp/v3/pkg/server"

	"rhid/announce"
)

// startGoBGP runs GoBGP's server as a passive router, and returns it as a neighbour.
func startGoBGP(t *testing.T) (*server.BgpServer, Neighbour) {
	n := Neighbour{
		Address: netip.MustParseAddr("127.0.1.1"), Source: netip.MustParseAddr("127.0.0.1"), ASN: routeASN, Port: freePort(t), IPv4: true,
	}
	router := server.NewBgpServer()
	go router.Serve()
	global := &api.Global{Asn: routeASN, RouterId: "192.0.2.1", ListenAddresses: []string{n.Address.String()}, ListenPort: int32(n.Port)}
	if err := router.StartBgp(t.Context(), &api.StartBgpRequest{Global: global}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = router.StopBgp(context.Background(), &api.StopBgpRequest{}) })
	if err := router.AddPeer(t.Context(), &api.AddPeerRequest{Peer: &api.Peer{
		Conf: &api.PeerConf{NeighborAddress: n.Source.String(), PeerAsn: ourASN}, Transport: &api.Transport{PassiveMode: true},
		Timers: &api.Timers{Config: &api.TimersConfig{HoldTime: 3, KeepaliveInterval: 1}},
	}}); err != nil {
		t.Fatal(err)
	}
	return router, n
}

func routesOf(ctx context.Context, router *server.BgpServer) (routes []string, err error) {
	ipv4 := &api.Family{Afi: api.Family_AFI_IP, Safi: api.Family_SAFI_UNICAST}
	request := &api.ListPathRequest{TableType: api.TableType_GLOBAL, Family: ipv4}
	err = router.ListPath(ctx, request, func(d *api.Destination) {
		attributes, err := apiutil.GetNativePathAttributes(d.GetPaths()[0])
		routes = append(routes, fmt.Sprint(d.GetPrefix(), attributes, err))
	})
	return routes, err
}

// GoBGP asks for a shorter hold time than the speaker does, so the session lasts only if the speaker follows it.
func TestSessionWithGoBGP(t *testing.T) {
	router, n := startGoBGP(t)
	n.Hold = 90 * time.Second
	n.NextHop = netip.MustParseAddr("192.0.2.200")
	b := start(t, "192.0.2.10/32", n)
	has := func(want ...string) {
		t.Helper()
		b.until(fmt.Sprintf("GoBGP to have %q", want), func() (bool, string) {
			got, err := routesOf(t.Context(), router)
			return err == nil && slices.Equal(got, want), fmt.Sprint(got, err)
		})
	}
	b.put("192.0.2.10/32", announce.Attrs{Metric: 100, Prepend: 1, Communities: announce.Communities{65010<<16 | 7}})
	has("192.0.2.10/32[{Origin: i} {AsPath: 65010 65010} {Nexthop: 192.0.2.200} {Med: 100} {Communities: 65010:7}] <nil>")
	b.until("more KEEPALIVEs than fit into the hold time", func() (enough bool, state string) {
		err := router.ListPeer(t.Context(), &api.ListPeerRequest{}, func(p *api.Peer) {
			enough = p.GetState().GetMessages().GetReceived().GetKeepalive() >= 5
			state = p.GetState().String()
		})
		return enough, fmt.Sprint(state, err)
	})
	b.remove("192.0.2.10/32")
	has()
	if status := b.state("127.0.1.1", "established"); status.Flaps != 0 {
		t.Errorf("the session was lost: %+v", status)
	}
}
