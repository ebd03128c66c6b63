package bgp

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/internal/codec"

	"github.com/google/go-cmp/cmp"
	"github.com/osrg/gobgp/v3/pkg/packet/bgp"
)

// The speaker redials a router that restarts repeatedly, without an Idle delay.
func TestReconnect(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	port := freePort(t)
	listen := func() net.Listener {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.1.1:%d", port))
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	accept := func(l net.Listener) {
		c, err := l.Accept()
		if err != nil {
			t.Error(err)
			return
		}
		if err := r.open(c, deadline); err != nil {
			t.Error(err)
		}
	}
	n := r.neighbour()
	n.Passive = false
	n.Port = port
	b := startWith(t, Settings{ASN: ourASN, RouterID: netip.MustParseAddr("192.0.2.200"), Port: -1,
		Neighbours: []Neighbour{n}, Allowed: []netip.Prefix{netip.MustParsePrefix("192.0.2.10/32")}})
	b.put("192.0.2.10/32", announce.Attrs{})
	b.place("192.0.2.10/32", "127.0.1.1", "pending", "session not established: connection refused")

	l := listen()
	accept(l)
	r.update()
	b.place("192.0.2.10/32", "127.0.1.1", "present", "")
	_ = l.Close()
	r.cut()
	b.place("192.0.2.10/32", "127.0.1.1", "pending", "session not established: connection")
	b.place("192.0.2.10/32", "127.0.1.1", "pending", "session not established: connection refused")

	l = listen()
	defer func() { _ = l.Close() }()
	back := time.Now()
	accept(l)
	took := time.Since(back)
	r.update()
	t.Logf("established %v after the router listened again", took)
	if took > 4*time.Second {
		t.Errorf("the session came back after %v", took)
	}
	if st := b.state("127.0.1.1", "established"); st.Flaps != 1 || st.LastDown == nil {
		t.Errorf("status %+v, want one flap with its reason", st)
	}
}

// A router's connection is accepted immediately after each session loss.
func TestAcceptAfterLoss(t *testing.T) {
	b, r := joined(t, "192.0.2.10/32")
	for i := range 3 {
		r.cut()
		begin := time.Now()
		b.join(r)
		if took := time.Since(begin); took > 4*time.Second {
			t.Errorf("loss %d: the session came back after %v", i, took)
		}
	}
}

// A connection that ends during setup, such as the loser of a collision, does not delay the next.
func TestSetupAfterInterruptedSetup(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	b := start(t, "192.0.2.10/32", r.neighbour())
	for i := range 100 {
		c := b.dial(r)
		if err := write(c, r.hello()); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Duration(i%10) * 200 * time.Microsecond) // vary the point of interruption
		_ = c.Close()
		begin := time.Now()
		r.connect(b.addr)
		if took := time.Since(begin); took > 2*time.Second {
			t.Errorf("connection %d: established after %v", i, took)
		}
		r.cut()
		<-r.closed()
	}
}

// A router that dials twice uses only one connection. The other must close when setup completes, not with a
// NOTIFICATION seconds later.
func TestSilentConnectionEndsWithTheSetup(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	b := start(t, "192.0.2.10/32", r.neighbour())
	silent := b.dial(r)
	if _, err := codec.ReadMessage(silent, make([]byte, codec.MaxMessage)); err != nil {
		t.Fatalf("this host's OPEN: %v", err)
	}
	r.connect(b.addr)
	_ = silent.SetReadDeadline(time.Now().Add(initialSetupTimeout / 2))
	if m, err := codec.ReadMessage(silent, make([]byte, codec.MaxMessage)); err != nil || m.Type != codec.MsgNotification {
		t.Errorf("the silent connection got a message of kind %d (%v), want a NOTIFICATION at once", m.Type, err)
	}
}

func TestDownReasons(t *testing.T) {
	tests := []struct {
		name string
		end  func(*router)
		kind DownKind
		text string
	}{
		{"cut", (*router).cut, DownClosed, "connection lost"},
		{"notification", func(r *router) {
			r.send(bgp.NewBGPNotificationMessage(6, 2, append([]byte{4}, "CHG7"...)))
		}, DownReceived, `cease: administrative shutdown (6/2), "CHG7"`},
		{"malformed", func(r *router) {
			r.mu.Lock()
			defer r.mu.Unlock()
			_, _ = r.conn.Write([]byte(strings.Repeat("\xff", 16) + "\x00\x12\x04")) // shorter than a header
		}, DownSent, "message header error: bad message length (1/2)"},
		{"silence", func(*router) {}, DownHoldTimer, "hold timer expired: nothing heard for 3s"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := newRouter(t, "127.0.1.1", routeASN)
			if tt.kind == DownHoldTimer { // the other cases must not hit the hold timer
				r.hold = 3
			}
			b := start(t, "192.0.2.10/32", r.neighbour())
			b.join(r)
			b.until("the negotiated hold time", func() (bool, string) {
				st := b.Neighbours()[0]
				return st.HoldSeconds == int(r.hold) || st.LastDown != nil, fmt.Sprint(st.HoldSeconds)
			})
			tt.end(r)
			b.down(tt.kind, tt.text)
		})
	}
}

// A full table is discarded and the session stays up. Of the prefixes that overlap VIPs, at most max_prefixes are stored.
func TestTooManyRoutes(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	n := r.neighbour()
	n.MaxPrefixes = 100
	b := start(t, "192.0.2.10/32 10.0.0.0/15", n)
	b.join(r)
	attrs := attributes("127.0.1.1", routeASN)
	const many = 200_000
	var nlri []*bgp.IPAddrPrefix
	for i := range many {
		nlri = append(nlri, bgp.NewIPAddrPrefix(32, netip.AddrFrom4([4]byte{10, byte(i >> 16), byte(i >> 8), byte(i)}).String()))
		if len(nlri) == 500 {
			r.send(bgp.NewBGPUpdateMessage(nil, attrs, nlri))
			nlri = nil
		}
	}
	b.until("all to be counted", func() (bool, string) {
		st := b.Neighbours()[0]
		return st.Ignored == many-100 && len(b.Overlaps()) == 100 && st.Received > many*98/100, fmt.Sprintf("%+v, %d kept", st, len(b.Overlaps()))
	})
	b.put("192.0.2.10/32", announce.Attrs{})
	r.update()
	b.place("192.0.2.10/32", "127.0.1.1", "present", "")
	r.send(bgp.NewBGPUpdateMessage([]*bgp.IPAddrPrefix{bgp.NewIPAddrPrefix(32, "10.0.0.7")}, nil, nil))
	b.until("room again", func() (bool, string) { return len(b.Overlaps()) == 99, fmt.Sprint(len(b.Overlaps())) })
}

// The router's ASN differs from the configured one.
func TestSetupFails(t *testing.T) {
	r := newRouter(t, "127.0.1.1", routeASN)
	n := r.neighbour()
	n.ASN = 64999
	b := start(t, "192.0.2.10/32", n)
	b.until("a refusal", func() (bool, string) {
		c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP("127.0.1.1")}}).Dial("tcp", b.addr.String())
		if err == nil {
			err = r.open(c, 2*time.Second)
		}
		return err != nil && strings.Contains(err.Error(), "refused"), fmt.Sprint(err)
	})
	b.down(DownSent, "bad peer AS (2/2)")
}

// A router that answers the OPEN with a NOTIFICATION.
func TestSetupIsRefused(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.1.2:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			if _, err := read(c); err == nil {
				_ = write(c, bgp.NewBGPNotificationMessage(2, 2, nil))
			}
		}
	}()
	n := Neighbour{Address: netip.MustParseAddr("127.0.1.2"), ASN: routeASN, Port: l.Addr().(*net.TCPAddr).Port, IPv4: true}
	b := startWith(t, Settings{ASN: ourASN, RouterID: netip.MustParseAddr("192.0.2.200"), Port: -1, Neighbours: []Neighbour{n}})
	b.down(DownSetup, "refused the session with a NOTIFICATION: OPEN message error: "+
		"bad peer AS (2/2); it is configured for another AS than 65010")
}

func TestWithdrawIsConfirmed(t *testing.T) {
	const vip = "192.0.2.10/32"
	r, other := newRouter(t, "127.0.1.1", routeASN), newRouter(t, "127.0.1.2", routeASN)
	b := start(t, vip, r.neighbour(), other.neighbour())
	announced := func() {
		t.Helper()
		b.put(vip, announce.Attrs{})
		for _, x := range []*router{r, other} {
			x.update()
			b.place(vip, x.addr.String(), "present", "")
		}
	}
	withdrawn := func() {
		t.Helper()
		b.remove(vip)
		for _, x := range []*router{r, other} {
			x.wants("-" + vip)
		}
		b.place(vip, "127.0.1.1", "unconfirmed", "withdraw sent, and nothing was heard from the neighbour since")
		b.alive(other, vip, "gone")
	}
	b.join(r)
	b.join(other)

	announced()
	heard := b.Neighbours()[0].MessagesIn
	r.keepalive() // received before the withdrawal, so it confirms nothing
	b.until("the keepalive to be counted", func() (bool, string) {
		got := b.Neighbours()[0].MessagesIn
		return got > heard, fmt.Sprint(got)
	})
	withdrawn()
	b.alive(r, vip, "")

	announced()
	withdrawn()
	r.cut() // the speaker cannot know that the router saw the session end
	b.place(vip, "127.0.1.1", "unconfirmed", "session lost (connection lost")
	b.join(r)
	b.place(vip, "127.0.1.1", "", "")

	announced()
	withdrawn()
	r.send(bgp.NewBGPNotificationMessage(6, 4, nil)) // it ended the session itself
	b.place(vip, "127.0.1.1", "", "")
	b.join(r)

	announced()
	r.cut()
	b.place(vip, "127.0.1.1", "pending", "session not established")
	b.remove(vip) // while there is no session
	b.place(vip, "127.0.1.1", "unconfirmed", "the router keeps the route until it notices")
	b.join(r)
	other.update()
	b.alive(other, vip, "")

	announced() // an announcement supersedes a pending withdrawal
	b.remove(vip)
	b.put(vip, announce.Attrs{Metric: 9})
	b.place(vip, "127.0.1.1", "present", "")
}

func TestConfigure(t *testing.T) {
	kept := newRouter(t, "127.0.1.1", routeASN)
	changed := newRouter(t, "127.0.1.2", routeASN)
	gone := newRouter(t, "127.0.1.3", routeASN)
	added := newRouter(t, "127.0.1.4", routeASN)
	b := start(t, "192.0.2.10/32 192.0.2.11/32", kept.neighbour(), changed.neighbour(), gone.neighbour())
	for _, r := range []*router{kept, changed, gone} {
		b.join(r)
	}
	b.put("192.0.2.10/32", announce.Attrs{})
	b.put("192.0.2.11/32", announce.Attrs{Metric: 1}) // differs, to force separate UPDATEs
	for _, r := range []*router{kept, changed, gone} {
		r.update()
		r.update()
	}
	before := b.state("127.0.1.1", "established")

	st := b.set
	other := changed.neighbour()
	other.Hold = 30 * time.Second
	same := kept.neighbour()
	same.Name = "another name is no change"
	st.Neighbours = []Neighbour{same, other, added.neighbour()}
	st.Allowed = []netip.Prefix{netip.MustParsePrefix("192.0.2.11/32"), netip.MustParsePrefix("192.0.2.12/32")}
	if err := b.Configure(t.Context(), st); err != nil {
		t.Fatal(err)
	}
	for _, r := range []*router{changed, gone} {
		m := r.next() // the withdrawal of the removed VIP, unless the session ends first
		if u, ok := m.Body.(*bgp.BGPUpdate); ok && describe(u) == "-192.0.2.10/32" {
			m = r.next()
		}
		note, ok := m.Body.(*bgp.BGPNotification)
		if !ok || note.ErrorCode != 6 || note.ErrorSubcode != 3 {
			t.Errorf("%v received %+v, want cease 6/3", r.addr, note)
		}
	}
	b.join(changed)
	b.join(added)
	b.put("192.0.2.12/32", announce.Attrs{})
	for _, r := range []*router{changed, added} {
		b.place("192.0.2.11/32", r.addr.String(), "present", "")
		b.place("192.0.2.12/32", r.addr.String(), "present", "")
	}
	var got []string
	for range 3 { // route refreshes for the new VIP, and the withdrawal of the old one
		got = append(got, fmt.Sprintf("%T", kept.next().Body))
	}
	slices.Sort(got)
	if diff := cmp.Diff([]string{"*bgp.BGPRouteRefresh", "*bgp.BGPRouteRefresh", "*bgp.BGPUpdate"}, got); diff != "" {
		t.Errorf("the kept router received (-want +got):\n%s", diff)
	}
	kept.wants("+192.0.2.12/32, path [65010], via 127.0.0.1, med 0")
	kept.quiet()
	after := b.state("127.0.1.1", "established")
	if !after.Since.Equal(before.Since) || after.Flaps != 0 || after.Name != same.Name {
		t.Errorf("the unchanged session: before %+v, after %+v", before, after)
	}
	var names []string
	for _, n := range b.Neighbours() {
		names = append(names, n.Address)
	}
	if got := strings.Join(names, " "); got != "127.0.1.1 127.0.1.2 127.0.1.4" {
		t.Errorf("neighbours %s", got)
	}
}
