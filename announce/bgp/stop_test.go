package bgp

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/osrg/gobgp/v3/pkg/packet/bgp"

	"rhid/announce"
)

func TestStopWithdrawsThenSendsCease(t *testing.T) {
	b, r := joined(t, "192.0.2.10/32")
	b.put("192.0.2.10/32", announce.Attrs{})
	r.update()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	if err := b.Stop(ctx, "maintenance CHG123"); err != nil {
		t.Fatal(err)
	}
	r.wants("-192.0.2.10/32")
	note, ok := r.next().Body.(*bgp.BGPNotification)
	if !ok || note.ErrorCode != 6 || note.ErrorSubcode != 2 || string(note.Data) != "\x12maintenance CHG123" {
		t.Errorf("received %+v, want cease 6/2 with the text", note)
	}
	select {
	case <-r.closed():
	case <-time.After(deadline):
		t.Error("the connection is still open")
	}
	if err := b.Put(ctx, announce.Route{Prefix: netip.MustParsePrefix("192.0.2.10/32")}); !errors.Is(err, errStopped) {
		t.Errorf("Put after Stop: %v", err)
	}
}

// A router may wait minutes for the OPEN of a connection that a stopping speaker has abandoned, and refuse the restarted one meanwhile.
func TestStopOpensNoConnection(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: r.addr.AsSlice()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	active := r.neighbour()
	active.Passive = false
	active.Port = int(netip.MustParseAddrPort(listener.Addr().String()).Port())
	b := start(t, "192.0.2.10/32", active)
	conn, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if err := r.open(conn, deadline); err != nil {
		t.Fatal(err)
	}
	b.state("127.0.1.1", "established")
	if err := errors.Join(b.Stop(t.Context(), "bye"), listener.SetDeadline(time.Now().Add(50*time.Millisecond))); err != nil {
		t.Fatal(err)
	}
	if again, err := listener.Accept(); err == nil {
		again.Close()
		t.Fatal("the speaker dialled while it stopped")
	}
}

// A router that stops reading does not block Stop, and the other router gets its withdrawals and the shutdown communication.
func TestStopWithBlackHole(t *testing.T) {
	r, healthy := newRouter(t, "127.0.1.1", routeASN), newRouter(t, "127.0.1.2", routeASN)
	r.segment = 536
	r.hold = 30
	b := start(t, "192.0.2.10/32", r.neighbour(), healthy.neighbour())
	b.join(r)
	b.join(healthy)
	r.gate.Lock()
	defer r.gate.Unlock()
	var many []uint32
	for i := range uint32(900) {
		many = append(many, i)
	}
	// Send until the socket buffers are full: writes to this router stall while those to the other continue.
	for i, stuck := uint32(0), 0; stuck < 50; i++ {
		b.put("192.0.2.10/32", announce.Attrs{Metric: i, Communities: many})
		b.place("192.0.2.10/32", "127.0.1.2", "present", "")
		seen, err := b.Read(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		stuck++
		if p := seen[netip.MustParsePrefix("192.0.2.10/32")].Places[0]; !strings.Contains(p.Why, "is not written yet") {
			stuck = 0
		} else if stuck > 40 {
			<-time.After(50 * time.Millisecond) // a busy machine may only have been slow
		}
		if i > 5000 {
			t.Fatal("the router took everything")
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	begin := time.Now()
	err := b.Stop(ctx, "bye")
	if took := time.Since(begin); took > 6*time.Second {
		t.Errorf("Stop took %v, its context ended after 3s", took)
	}
	if err == nil || !strings.Contains(err.Error(), "neighbour 127.0.1.1: 1 withdraws were not written") ||
		strings.Contains(err.Error(), "127.0.1.2") {
		t.Errorf("Stop returned %v, want the black hole named, and only it", err)
	}
	for {
		note, ok := healthy.next().Body.(*bgp.BGPNotification)
		if !ok {
			continue
		}
		if note.ErrorCode != 6 || note.ErrorSubcode != 2 {
			t.Errorf("the healthy router received %+v, want cease 6/2", note)
		}
		return
	}
}
