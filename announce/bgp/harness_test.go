package bgp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/announce"
)

func discard() *slog.Logger { return slog.New(slog.DiscardHandler) }

// harness is a running speaker with test helpers.
type harness struct {
	*Speaker
	t    testing.TB
	addr netip.AddrPort
}

// start runs a speaker on a free port of 127.0.0.1 (and ::1) with neighbours.
func start(t testing.TB, allowed string, neighbours ...Neighbour) *harness {
	t.Helper()
	st := Settings{ASN: ourASN, RouterID: netip.MustParseAddr("192.0.2.200"), Port: freePort(t), Neighbours: neighbours}
	for _, n := range neighbours {
		a := netip.MustParseAddr("127.0.0.1")
		if n.Address.Is6() {
			a = netip.IPv6Loopback()
		}
		if !slices.Contains(st.ListenAddresses, a) {
			st.ListenAddresses = append(st.ListenAddresses, a)
		}
	}
	for p := range strings.FieldsSeq(allowed) {
		st.Allowed = append(st.Allowed, netip.MustParsePrefix(p))
	}
	return startWith(t, st)
}

// complete fills in the defaults that the configuration would supply.
func complete(st Settings) Settings {
	st.AcceptTimeout = cmp.Or(st.AcceptTimeout, 3*time.Second)
	if st.Port > 0 && st.ListenAddresses == nil {
		st.ListenAddresses = []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}
	}
	st.Neighbours = slices.Clone(st.Neighbours)
	for i := range st.Neighbours {
		n := &st.Neighbours[i]
		n.Name = cmp.Or(n.Name, n.Address.String())
		n.Port = cmp.Or(n.Port, 179)
		n.MaxPrefixes = cmp.Or(n.MaxPrefixes, 1000)
		n.Hold = cmp.Or(n.Hold, 9*time.Second)
		n.ConnectRetry = cmp.Or(n.ConnectRetry, time.Second)
		n.Keepalive = cmp.Or(n.Keepalive, n.Hold/3)
	}
	return st
}

func (b *harness) Configure(ctx context.Context, st Settings) error {
	return b.Speaker.Configure(ctx, complete(st))
}

func startWith(t testing.TB, st Settings) *harness {
	t.Helper()
	st = complete(st)
	out := &testWriter{t: t}
	t.Cleanup(out.close)
	s, err := Start(t.Context(), st, slog.New(slog.NewTextHandler(out, nil)))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ran := make(chan error, 1)
	go func() { ran <- s.Run(ctx) }()
	t.Cleanup(func() {
		stop, done := context.WithTimeout(context.Background(), 5*deadline)
		defer done()
		if err := s.Stop(stop, "test over"); err != nil && !errors.Is(err, errStopped) {
			t.Errorf("Stop: %v", err)
		}
		cancel()
		if err := <-ran; err != nil {
			t.Errorf("Run: %v", err)
		}
	})
	b := &harness{Speaker: s, t: t}
	if len(st.ListenAddresses) > 0 {
		b.addr = netip.AddrPortFrom(st.ListenAddresses[0], uint16(st.Port))
	}
	return b
}

// testWriter drops lines that sessions log after the test has ended.
type testWriter struct {
	t      testing.TB
	mu     sync.Mutex
	closed bool
}

func (w *testWriter) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closed = true
}

func (w *testWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.closed && w.t.Context().Err() == nil {
		w.t.Log(strings.TrimSpace(string(b)))
	}
	return len(b), nil
}

// freePort picks a port below the ephemeral range, so that no connection can take it before the speaker listens.
func freePort(t testing.TB) int {
	t.Helper()
	for range 100 {
		port := 20000 + rand.IntN(10000) //nolint:forbidigo // concurrent test processes must differ
		l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
		if err == nil {
			_ = l.Close()
			return port
		}
	}
	t.Fatal("no port is free")
	return 0
}

// joined starts a speaker with an established session to one router.
func joined(t testing.TB, allowed string) (*harness, *router) {
	t.Helper()
	r := newRouter(t, "127.0.1.1", routeASN)
	b := start(t, allowed, r.neighbour())
	b.join(r)
	return b, r
}

// join connects r and waits until both sides are Established.
func (b *harness) join(r *router) {
	b.t.Helper()
	before := b.flaps(r)
	r.connect(b.addr)
	b.until("a session with "+r.addr.String(), func() (bool, string) {
		b.mu.Lock()
		defer b.mu.Unlock()
		n := neighbourAt(b.neighbours, r.addr)
		return n.established() && n.flaps >= before, n.state()
	})
}

// dial opens a connection from r without sending anything.
func (b *harness) dial(r *router) net.Conn {
	b.t.Helper()
	c, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: r.addr.AsSlice()}}).Dial("tcp", b.addr.String())
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _ = c.Close() })
	return c
}

// flaps returns the flap count that r will have once its current session has ended.
func (b *harness) flaps(r *router) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := neighbourAt(b.neighbours, r.addr)
	if n.established() {
		return n.flaps + 1
	}
	return n.flaps
}

func (b *harness) put(prefix string, a announce.Attrs) {
	b.t.Helper()
	if err := b.Put(b.t.Context(), announce.Route{Prefix: netip.MustParsePrefix(prefix), Attrs: a}); err != nil {
		b.t.Fatal(err)
	}
}

func (b *harness) remove(prefix string) {
	b.t.Helper()
	if err := b.Remove(b.t.Context(), netip.MustParsePrefix(prefix)); err != nil {
		b.t.Fatal(err)
	}
}

// place waits until a prefix has the state want at a neighbour, with a reason that contains why. want is "" for a
// prefix that Read does not return.
func (b *harness) place(prefix, at, want, why string) announce.Place {
	b.t.Helper()
	var got announce.Place
	b.until(fmt.Sprintf("%s at %s to be %q (%s)", prefix, at, want, why), func() (bool, string) {
		seen, err := b.Read(b.t.Context())
		if err != nil {
			return false, err.Error()
		}
		entry, ok := seen[netip.MustParsePrefix(prefix)]
		if !ok {
			return want == "", "not in Read"
		}
		for _, p := range entry.Places {
			if p.Name == at {
				got = p
				return p.State.String() == want && strings.Contains(p.Why, why), fmt.Sprintf("%v: %s", p.State, p.Why)
			}
		}
		return false, "no such place"
	})
	return got
}

// alive sends keepalives from r until a prefix has the state want there.
func (b *harness) alive(r *router, prefix, want string) {
	b.t.Helper()
	b.until(prefix+" to be confirmed by "+r.addr.String(), func() (bool, string) {
		r.keepalive()
		seen, err := b.Read(b.t.Context())
		if err != nil {
			return false, err.Error()
		}
		state := ""
		for _, p := range seen[netip.MustParsePrefix(prefix)].Places {
			if p.Name == r.addr.String() {
				state = p.State.String()
			}
		}
		return state == want, state
	})
}

// state waits for the state of a session.
func (b *harness) state(at, want string) NeighbourStatus {
	b.t.Helper()
	var got NeighbourStatus
	b.until(at+" to be "+want, func() (bool, string) {
		for _, n := range b.Neighbours() {
			if n.Address == at {
				got = n
				return n.State == want, n.State
			}
		}
		return false, "no such neighbour"
	})
	return got
}

// down waits until the first neighbour's session is down for the given reason.
func (b *harness) down(kind DownKind, text string) {
	b.t.Helper()
	b.until("the reason "+text, func() (bool, string) {
		d := b.Neighbours()[0].LastDown
		return d != nil && d.Kind == kind && strings.Contains(d.Text, text), fmt.Sprintf("%+v", d)
	})
}

// until evaluates cond at every signalled change, and every 20 ms.
func (b *harness) until(what string, cond func() (bool, string)) {
	b.t.Helper()
	end := time.NewTimer(deadline)
	defer end.Stop()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		ok, got := cond()
		if ok {
			return
		}
		select {
		case <-end.C:
			b.t.Fatalf("waited for %s; it is %s", what, got)
		case <-b.Changes():
		case <-tick.C:
		}
	}
}
