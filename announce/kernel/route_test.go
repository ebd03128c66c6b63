package kernel

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"rhid/announce"
	"rhid/internal/sys/vrf"
)

func TestRoutesPutInEveryForm(t *testing.T) {
	const lo6 = "route fd00:255::10/128 dev lo table 254 proto 151 metric 100"
	for _, tt := range []struct {
		form   string
		rank   int
		v4, v6 string
	}{
		{NextHopLo, 0, "route 10.255.0.10/32 dev lo table 254 proto 151 metric 100", lo6},
		{
			NextHopBlackhole, 0, "route blackhole 10.255.0.10/32 table 254 proto 151 metric 100",
			"route blackhole fd00:255::10/128 dev lo table 254 proto 151 metric 100",
		},
		{NextHopTier, 1, "route 10.255.0.10/32 via 169.254.100.100 dev lo table 254 proto 151 metric 100", lo6},
		{NextHopTier, 7, "route 10.255.0.10/32 via 169.254.100.200 dev lo table 254 proto 151 metric 100", lo6},
	} {
		f, w := testWorld(func(s *Settings) { s.NextHop = tt.form })
		settle(t, w.route, want4(100, tt.rank), want6(100, 0))
		wantDump(t, f, tt.v4, tt.v6)
		remove(t, w.route, vip4, vip4, vip6, vip6)
		wantDump(t, f)
	}
}

func TestRoutesMetricChangeAddsBeforeItDeletes(t *testing.T) {
	for _, r := range []func(uint32, int) announce.Route{want4, want6} {
		f, w := testWorld()
		settle(t, w.route, r(100, 0))
		wantPlaces(t, w.route, r(100, 0).Prefix.String(), announce.Place{Name: "table 254", State: announce.Present})
		f.journal = nil
		settle(t, w.route, r(200, 0))
		if len(f.journal) != 2 || !strings.HasPrefix(f.journal[0], "add ") || !strings.HasPrefix(f.journal[1], "del ") {
			t.Errorf("changes were %q, want an add and then a del", f.journal)
		}
		if got := dump(f); !strings.HasSuffix(got, "metric 200") || strings.Contains(got, "\n") {
			t.Errorf("left:\n%s", got)
		}
	}
}

func TestRoutesChangeOfFormReplacesOwn(t *testing.T) {
	f, w := testWorld()
	settle(t, w.route, want4(100, 0))
	s := testSettings()
	s.NextHop = NextHopTier
	s.Protocol = 152
	w.Configure(s)
	f.journal = nil
	settle(t, w.route, want4(100, 2))
	wantDump(t, f, "route 10.255.0.10/32 via 169.254.100.200 dev lo table 254 proto 152 metric 100")
	wantNoDel(t, f)
	settle(t, w.route, want4(100, 0)) // only the tier differs
	wantDump(t, f, "route 10.255.0.10/32 via 169.254.100.10 dev lo table 254 proto 152 metric 100")
	f.rs[0].gateway = f.rs[0].gateway.Next()
	wantPlaces(t, w.route, vip4, announce.Place{
		Name: "table 254", State: announce.Present,
		Why: "the route is 10.255.0.10/32 via 169.254.100.11 dev lo table 254 proto 152 metric 100 instead of " +
			"10.255.0.10/32 via 169.254.100.10 dev lo table 254 proto 152 metric 100",
	})
}

// wantNoDel checks that no route was deleted, even briefly.
func wantNoDel(t *testing.T, f *fake) {
	t.Helper()
	for _, op := range f.journal {
		if strings.HasPrefix(op, "del ") {
			t.Errorf("%s: the route was away for a moment", op)
		}
	}
}

func TestRoutesChangeOfTable(t *testing.T) {
	f, w := testWorld()
	settle(t, w.route, want6(100, 0))
	s := testSettings()
	s.Table = 151
	w.Configure(s)
	wantPlaces(t, w.route, vip6, announce.Place{Name: "table 151", State: announce.Gone}, announce.Place{
		Name: "table 254 metric 100", State: announce.Leaving,
		Why: "left over: fd00:255::10/128 dev lo table 254 proto 151 metric 100",
	})
	settle(t, w.route, want6(100, 0))
	wantDump(t, f, "route fd00:255::10/128 dev lo table 151 proto 151 metric 100")
}

func TestForeignRoutesAreKept(t *testing.T) {
	foreign := func(metric uint32, proto uint8) route {
		return route{kind: unix.RTN_UNICAST, dst: pfx(vip4), link: loopback, table: 254, metric: metric, proto: proto}
	}
	f, w := testWorld()
	f.rs = []route{foreign(100, unix.RTPROT_BIRD), foreign(20, 4)}
	before := dump(f)
	if got := read(t, w.route); len(got) != 0 {
		t.Errorf("Read takes the routes of others for its own: %v", got)
	}
	put(t, w.route, want4(100, 0), "add 10.255.0.10/32 dev lo table 254 proto 151 metric 100: "+
		"protocol bird owns a route to 10.255.0.10/32 with metric 100 in table 254")
	remove(t, w.route, vip4)
	wantDump(t, f, before)
	settle(t, w.route, want4(200, 0)) // another metric does not conflict
	remove(t, w.route, vip4)
	wantDump(t, f, before)
}

// An earlier process left one route to adopt, one prefix with two metrics, and two routes that are no longer desired.
func TestRoutesOfEarlierProcess(t *testing.T) {
	f, old := testWorld()
	settle(t, old.route, want4(100, 0), want6(100, 0))
	gone := old.conf.Load().announcement(want4(100, 0))
	gone.dst = pfx("10.255.9.9/32")
	elsewhere := gone
	elsewhere.table = 99
	f.rs = append(f.rs, old.conf.Load().announcement(want6(300, 0)), gone, elsewhere)
	f.journal = nil

	w := newWorld(f, testSettings(), vrf.Device{}, nil)
	seen := read(t, w.route)
	if s := seen[vip4]; !s.Here || !w.route.Same(want4(100, 0), s) {
		t.Errorf("the IPv4 route is not adopted: %+v", s)
	}
	if s := seen[vip6]; !s.Here || w.route.Same(want6(100, 0), s) {
		t.Errorf("the second IPv6 route goes unnoticed: %+v", s)
	}
	settle(t, w.route, want6(100, 0))
	if s := seen["10.255.9.9/32"]; !s.Here || len(s.Places) != 2 {
		t.Errorf("a route to what is no VIP any more is seen as %+v", s)
	}
	remove(t, w.route, "10.255.9.9/32")
	wantDump(t, f,
		"route 10.255.0.10/32 dev lo table 254 proto 151 metric 100",
		"route fd00:255::10/128 dev lo table 254 proto 151 metric 100")
	if all := strings.Join(f.journal, "\n"); strings.Contains(all, "10.255.0.10/32") {
		t.Errorf("adopting was not free of changes:\n%s", all)
	}
}

func TestInvalidRoutesAreRejected(t *testing.T) {
	f, w := testWorld()
	put(t, w.route, announce.Route{Prefix: pfx("0.0.0.0/0")}, "add announcement route: 0.0.0.0/0 is not a configured VIP")
	for metric, name := range map[uint32]string{0: "0", 1 << 24: "16777216"} {
		put(t, w.route, want4(metric, 0), "add announcement route to 10.255.0.10/32: metric "+name+" is not between 1 and 16777215")
	}
	wantDump(t, f)
	f.down["lo"] = true
	put(t, w.route, want4(100, 0), "add 10.255.0.10/32 dev lo table 254 proto 151 metric 100: lo is down: network is down")
}

func TestRouteErrorsAreReported(t *testing.T) {
	f, w := testWorld()
	settle(t, w.route, want4(100, 0))
	f.refuse["del 10.255.0.10/32 dev lo table 254 proto 151 metric 100"] = unix.EPERM
	const refused = "delete route 10.255.0.10/32 dev lo table 254 proto 151 metric 100: operation not permitted"
	put(t, w.route, want4(200, 0), refused)
	if err := w.route.Remove(t.Context(), pfx(vip4)); err == nil || err.Error() != refused {
		t.Errorf("Remove says %v\nwant %s", err, refused)
	}
	clear(f.refuse)
	remove(t, w.route, vip4) // retried without a Read in between
	wantDump(t, f)
	f.refuse["list routes"] = unix.ENOBUFS
	if _, err := w.route.Read(t.Context()); !errors.Is(err, unix.ENOBUFS) {
		t.Errorf("Read says %v, want no buffer space", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := w.route.Read(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("Read says %v, want context canceled", err)
	}
}

func TestRoutesLeaveAnyIPAlone(t *testing.T) {
	f, w := testWorld()
	settle(t, w.address, local4(announce.LocalAnyIP))
	if got := read(t, w.route); len(got) != 0 {
		t.Errorf("the AnyIP route is taken for an announcement: %v", got)
	}
	remove(t, w.route, vip4)
	if diff := cmp.Diff(anyIP4, dump(f)); diff != "" {
		t.Errorf("left (-want +got):\n%s", diff)
	}
}

// devicesWorld returns a World whose tiers have the devices t0, t1 and t2.
func devicesWorld() (*fake, *World) {
	f, w := testWorld(func(s *Settings) {
		s.NextHop = NextHopTier
		s.Devices = []string{"t0", "t1", "t2"}
	})
	f.names = map[int]string{loopback: "lo", 5: "t0", 6: "t1", 7: "t2"}
	return f, w
}

func TestDeviceFollowsRank(t *testing.T) {
	f, w := devicesWorld()
	for rank, link := range map[int]string{0: "#5", 1: "#6", 2: "#7", 9: "#7"} {
		settle(t, w.route, want6(100, rank), want4(100, rank))
		if got := dump(f); !strings.Contains(got, "fd00:255::10/128 dev "+link+" table 254 proto 151 metric 100") {
			t.Errorf("rank %d: there is\n%s", rank, got)
		}
	}
	settle(t, w.route, want6(100, 0))
	f.journal = nil
	settle(t, w.route, want6(100, 0))
	if len(f.journal) > 0 {
		t.Errorf("what is there already was changed: %q", f.journal)
	}
	settle(t, w.route, want6(190, 1))
	if len(f.journal) != 2 || !strings.HasPrefix(f.journal[0], "add ") || !strings.HasPrefix(f.journal[1], "del ") {
		t.Errorf("changes of rank were %q, want an add and then a del", f.journal)
	}
	remove(t, w.route, vip6, vip4)
	wantDump(t, f)
}

// A route via lo is replaced when devices are configured, and restored when they are removed. A recreated device
// has a new index and has lost its routes.
func TestDevicesAddedAndRemoved(t *testing.T) {
	f, w := devicesWorld()
	with := w.conf.Load().Settings
	without := testSettings()
	without.NextHop = NextHopTier
	w.Configure(without)
	settle(t, w.route, want6(100, 1))
	f.journal = nil
	w.Configure(with)
	settle(t, w.route, want6(100, 1))
	wantDump(t, f, "route fd00:255::10/128 dev #6 table 254 proto 151 metric 100")
	w.Configure(without)
	settle(t, w.route, want6(100, 1))
	wantDump(t, f, "route fd00:255::10/128 dev lo table 254 proto 151 metric 100")
	wantNoDel(t, f)
	w.Configure(with)
	delete(f.names, 6)
	f.names[9] = "t1"
	f.rs = nil
	settle(t, w.route, want6(100, 1))
	wantDump(t, f, "route fd00:255::10/128 dev #9 table 254 proto 151 metric 100")
}

func TestUnusableDevicesAreRejected(t *testing.T) {
	f, w := devicesWorld()
	settle(t, w.route, want6(100, 0))
	delete(f.names, 6)
	f.down["t2"] = true
	read(t, w.route)
	put(t, w.route, want6(200, 1), "add announcement route to fd00:255::10/128: there is no tier device t1")
	put(t, w.route, want6(200, 2), "add announcement route to fd00:255::10/128: tier device t2 is down or has no carrier")
	wantDump(t, f, "route fd00:255::10/128 dev #5 table 254 proto 151 metric 100")
	settle(t, w.route, want4(100, 1)) // has no device
	f.refuse["look at t0"] = unix.EPERM
	if _, err := w.route.Read(t.Context()); !errors.Is(err, unix.EPERM) {
		t.Errorf("Read says %v, want operation not permitted", err)
	}
}

// Rapid changes to an announcement are deferred, each with the time when it is allowed. A withdrawal waits no
// longer than the routers need.
func TestSpacing(t *testing.T) {
	put := func(metric uint32) func(*routes) error {
		return func(r *routes) error { return r.Put(context.Background(), want4(metric, 0)) }
	}
	withdraw := func(r *routes) error { return r.Remove(context.Background(), pfx(vip4)) }
	steal := func(r *routes) error {
		r.w.stack.(*fake).rs = nil
		_, err := r.Read(context.Background())
		return err
	}
	type step struct {
		what string
		do   func(*routes) error
		wait time.Duration // expected deferral
	}
	const spacing = 5100 * time.Millisecond
	for name, steps := range map[string][]step{
		"announced anew":           {{"announce", put(100), 0}, {"the same", put(100), 0}, {"other cost", put(200), spacing}},
		"withdrawn soon":           {{"announce", put(100), 0}, {"withdraw", withdraw, minLSArrival}, {"announce", put(100), spacing}},
		"withdrawn, nothing there": {{"withdraw", withdraw, 0}, {"announce", put(100), 0}},
		"taken away by somebody": {{"announce", put(100), 0}, {"steal", steal, 0}, {"announce", put(100), minLSArrival},
			{"steal", steal, 0}, {"other cost", put(200), spacing}},
		"withdrawn after quiet time": {{"announce", put(100), 0}, {"quiet", pause(minLSArrival), 0}, {"withdraw", withdraw, 0},
			{"announce", put(100), spacing}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, w := testWorld(func(s *Settings) { s.Spacing = spacing })
				for _, st := range steps {
					err := st.do(w.route)
					waited := time.Duration(0)
					if later := (*announce.Later)(nil); errors.As(err, &later) {
						waited = time.Until(later.At)
						<-time.After(waited)
						err = st.do(w.route)
					}
					if err != nil {
						t.Fatalf("%s: %v", st.what, err)
					}
					if diff := cmp.Diff(st.wait, waited); diff != "" {
						t.Errorf("%s waits (-want +got):\n%s", st.what, diff)
					}
				}
			})
		})
	}
}

// pause returns a step that waits for d.
func pause(d time.Duration) func(*routes) error {
	return func(*routes) error { <-time.After(d); return nil }
}
