package bgp

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/internal/codec"

	"github.com/osrg/gobgp/v3/pkg/packet/bgp"
)

// A router that abandoned its connections, such as by crashing during setup, can reconnect immediately.
func TestHungConnectionsDoNotBlockSetup(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	b := start(t, "192.0.2.10/32", r.neighbour())
	for range maxConns + 1 {
		b.dial(r)
	}
	began := time.Now()
	b.join(r)
	if took := time.Since(began); took >= initialSetupTimeout {
		t.Errorf("the session came after %v", took)
	}
}

// An idle inbound connection does not stop this host from dialling.
func TestIdleConnectionDoesNotStopDialling(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	n := r.neighbour()
	n.Passive = false
	n.Port = freePort(t)
	b := start(t, "192.0.2.10/32", n)
	b.place("192.0.2.10/32", "127.0.1.1", "", "")
	b.dial(r)
	b.state("127.0.1.1", stateOpenSent)
	here, err := net.Listen("tcp", fmt.Sprintf("127.0.1.1:%d", n.Port))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = here.Close() }()
	began := time.Now()
	c, err := here.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if err := r.open(c, deadline); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); took >= initialSetupTimeout {
		t.Errorf("the session came after %v", took)
	}
}

// In a connection collision, only one connection may get an OPEN. Otherwise the router might close the one that is
// already established here, leaving no session until the next retry.
func TestCollisionSendsOneOpen(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	b, theirs := startDialling(t, r)
	b.state("127.0.1.1", stateOpenSent)
	ours := b.dial(r)
	if err := r.open(theirs, deadline); err != nil {
		t.Fatal(err)
	}
	_ = ours.SetReadDeadline(time.Now().Add(deadline))
	if m, err := codec.ReadMessage(ours, make([]byte, codec.MaxMessage)); err == nil && m.Type != codec.MsgNotification {
		t.Errorf("the other connection got a message of kind %d, want a NOTIFICATION or an end", m.Type)
	}
}

// On a dialled connection, the KEEPALIVE waits until the router has closed its own connection, or has had the time to do so.
// FRR closes the winner of a collision too if it reads the KEEPALIVE earlier.
func TestKeepaliveWaitsForOtherConnectionToClose(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	b, winner := startDialling(t, r)
	awaitMessage(t, winner, bgp.BGP_MSG_OPEN)
	b.dial(r)
	b.until("the router's own connection", func() (bool, string) {
		b.mu.Lock()
		defer b.mu.Unlock()
		return len(b.neighbours[0].conns) == 2, "not accepted yet"
	})

	began := time.Now()
	if err := errors.Join(write(winner, r.hello()), write(winner, bgp.NewBGPKeepAliveMessage())); err != nil {
		t.Fatal(err)
	}
	awaitMessage(t, winner, bgp.BGP_MSG_KEEPALIVE)
	if took := time.Since(began); took < notificationTimeout {
		t.Errorf("the KEEPALIVE came after %v, while the router still had the other connection open", took)
	}
	b.state("127.0.1.1", stateEstablished)
}

// A router that also holds back its KEEPALIVE gets a session, whichever side has dialled.
func TestRouterThatSendsItsKeepaliveLast(t *testing.T) {
	connections := map[string]func(*testing.T, *router) (*harness, net.Conn){
		"dialled": startDialling,
		"accepted": func(t *testing.T, r *router) (*harness, net.Conn) {
			b := start(t, "192.0.2.10/32", r.neighbour())
			return b, b.dial(r)
		},
	}
	for name, connect := range connections {
		t.Run(name, func(t *testing.T) {
			r := newRouter(t, "127.0.1.1", routeASN)
			b, c := connect(t, r)
			if err := write(c, r.hello()); err != nil {
				t.Fatal(err)
			}
			awaitMessage(t, c, bgp.BGP_MSG_OPEN)
			awaitMessage(t, c, bgp.BGP_MSG_KEEPALIVE)
			if err := write(c, bgp.NewBGPKeepAliveMessage()); err != nil {
				t.Fatal(err)
			}
			b.state("127.0.1.1", stateEstablished)
		})
	}
}

// startDialling starts a speaker that dials r, and returns the router's end of that connection.
func startDialling(t *testing.T, r *router) (*harness, net.Conn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: r.addr.AsSlice()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	n := r.neighbour()
	n.Passive = false
	n.Port = l.Addr().(*net.TCPAddr).Port
	b := start(t, "192.0.2.10/32", n)
	c, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return b, c
}

// awaitMessage reads the next message, which must have the given type.
func awaitMessage(t *testing.T, c net.Conn, want uint8) {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(deadline))
	m, err := read(c)
	if err != nil {
		t.Fatalf("no message of type %d: %v", want, err)
	}
	if m.Header.Type != want {
		t.Fatalf("got a message of type %d, want %d", m.Header.Type, want)
	}
}

// A new VIP triggers a route refresh. Otherwise another node's route for it, received and discarded earlier, would be missed.
func TestNewVIPRequestsRouteRefresh(t *testing.T) {
	b, r := joined(t, "192.0.2.10/32")
	st := b.set
	if err := b.Configure(t.Context(), st); err != nil { // no new VIP
		t.Fatal(err)
	}
	st.Allowed = append(st.Allowed, netip.MustParsePrefix("192.0.2.11/32"))
	if err := b.Configure(t.Context(), st); err != nil {
		t.Fatal(err)
	}
	asked := map[uint16]int{}
	for range 2 {
		m, ok := r.next().Body.(*bgp.BGPRouteRefresh)
		if !ok {
			t.Fatal("no ROUTE-REFRESH")
		}
		asked[m.AFI]++
	}
	if asked[bgp.AFI_IP] != 1 || asked[bgp.AFI_IP6] != 1 {
		t.Errorf("asked for %v", asked)
	}
	b.put("192.0.2.11/32", announce.Attrs{})
	r.update()
	b.place("192.0.2.11/32", "127.0.1.1", "present", "")
}

// Continuous refresh requests are answered once a second. The session stays up, and withdrawals still reach the other router.
func TestRefreshFlood(t *testing.T) {
	withBystander(t, func(b *harness, evil *router) {
		b.put("192.0.2.10/32", announce.Attrs{})
		b.join(evil)
		since := b.state("127.0.1.1", stateEstablished).Since
		before := b.Neighbours()[0].MessagesOut
		began := time.Now()
		for range 3 * int(refreshEvery/time.Second) {
			for range 1000 {
				evil.send(bgp.NewBGPRouteRefreshMessage(bgp.AFI_IP, 0, bgp.SAFI_UNICAST))
			}
			<-time.After(refreshEvery / 2)
		}
		most := uint64(time.Since(began)/refreshEvery) + 5 // the first UPDATE and KEEPALIVE, and two End-of-RIB
		if st := b.state("127.0.1.1", stateEstablished); !st.Since.Equal(since) || st.MessagesOut-before > most {
			t.Errorf("%d messages in %v, want at most %d in one session: %+v", st.MessagesOut-before, time.Since(began), most, st)
		}
		b.remove("192.0.2.10/32")
	})
}

// A router that restarts after many refresh requests can reconnect immediately.
func TestRestartAfterRefreshes(t *testing.T) {
	b, r := joined(t, "192.0.2.10/32")
	for range 30 {
		r.send(bgp.NewBGPRouteRefreshMessage(bgp.AFI_IP, 0, bgp.SAFI_UNICAST))
	}
	began := time.Now()
	r.cut()
	b.join(r)
	if took := time.Since(began); took >= initialSetupTimeout {
		t.Errorf("the session came after %v", took)
	}
}

// The neighbour's address is local, and the only listener there is rhid itself.
func TestSessionWithItself(t *testing.T) {
	port := freePort(t)
	n := Neighbour{Address: netip.MustParseAddr("127.0.0.1"), ASN: routeASN, Port: port, IPv4: true}
	b := startWith(t, Settings{ASN: ourASN, RouterID: netip.MustParseAddr("192.0.2.200"), Port: port,
		ListenAddresses: []netip.Addr{n.Address}, Neighbours: []Neighbour{n}})
	b.down(DownSent, "at 127.0.0.1 is rhid itself")
}
