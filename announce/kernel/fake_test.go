package kernel

import (
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"rhid/announce"
	"rhid/internal/sys/vrf"
)

// fake is an in-memory kernel. TestFakeIsLikeTheKernel compares it with the real one.
type fake struct {
	mu      sync.Mutex
	old     bool // before 5.18: addresses have no protocol number
	rs      []route
	as      []addr
	names   map[int]string
	down    map[string]bool  // interfaces by name
	refuse  map[string]error // by the text of the operation
	journal []string         // every attempted change
	changes uint32           // of the lease

	renewals  chan uint32 // gets the stamp of each renewal of the lease
	addrDumps int
}

func newFake() *fake {
	return &fake{
		names: map[int]string{loopback: "lo", 2: "eth0"}, down: map[string]bool{}, refuse: map[string]error{}, renewals: make(chan uint32, 1),
	}
}

// hold locks the fake, for tests with several goroutines.
func (f *fake) hold() (release func()) {
	f.mu.Lock()
	return f.mu.Unlock
}

func (f *fake) link(index int, name string) (link, error) {
	defer f.hold()()
	for i, n := range f.names {
		if i == index || n == name {
			return link{i, n, !f.down[n]}, f.refuse["look at "+n]
		}
	}
	return link{name: name}, nil
}

func (f *fake) routes(proto uint8, table int) ([]route, error) {
	defer f.hold()()
	other := func(r route) bool { return (proto != 0 && r.proto != proto) || (table != 0 && r.table != table) }
	return slices.DeleteFunc(slices.Clone(f.rs), other), f.refuse["list routes"]
}

func (f *fake) addrs(...uint8) ([]addr, error) {
	defer f.hold()()
	f.addrDumps++
	return slices.Clone(f.as), f.refuse["list addresses"]
}

func (f *fake) try(op string) error {
	f.journal = append(f.journal, op)
	return f.refuse[op]
}

func (f *fake) place(r route) int {
	return slices.IndexFunc(f.rs, func(o route) bool {
		return o.dst == r.dst && o.table == r.table && o.metric == r.metric
	})
}

func (f *fake) addRoute(r route) error {
	defer f.hold()()
	if err := f.try("add " + r.String()); err != nil {
		return err
	}
	switch {
	case f.down["lo"]:
		return unix.ENETDOWN
	case f.place(r) >= 0:
		return unix.EEXIST
	}
	f.rs = append(f.rs, r)
	return nil
}

func (f *fake) replaceRoute(r route) error {
	defer f.hold()()
	if err := f.try("replace " + r.String()); err != nil {
		return err
	}
	if i := f.place(r); i >= 0 {
		f.rs[i] = r
		return nil
	}
	f.rs = append(f.rs, r)
	return nil
}

func (f *fake) delRoute(r route) error {
	defer f.hold()()
	if err := f.try("del " + r.String()); err != nil {
		return err
	}
	i := slices.Index(f.rs, r)
	if i < 0 {
		return unix.ESRCH
	}
	f.rs = slices.Delete(f.rs, i, i+1)
	return nil
}

// localRoute returns the route that the kernel adds for an address.
func localRoute(a addr) route {
	r := route{
		kind: unix.RTN_LOCAL, dst: netip.PrefixFrom(a.prefix.Addr(), a.prefix.Addr().BitLen()),
		link: a.link, table: unix.RT_TABLE_LOCAL, proto: unix.RTPROT_KERNEL,
	}
	if a.prefix.Addr().Is4() {
		r.scope = unix.RT_SCOPE_HOST
	}
	return r
}

func (f *fake) addAddr(a addr, life time.Duration) error {
	defer f.hold()()
	if err := f.try("add " + a.String()); err != nil {
		return err
	}
	same := func(o addr) bool {
		return o.link == a.link && o.prefix.Addr() == a.prefix.Addr() && (a.prefix.Addr().Is6() || o.prefix == a.prefix)
	}
	switch there := slices.ContainsFunc(f.as, same); {
	case there && life == 0:
		return unix.EEXIST
	case life > 0:
		f.as = slices.DeleteFunc(f.as, same)
		f.changes++
		a.stamp = f.changes
		select {
		case f.renewals <- a.stamp:
		default:
		}
	default:
		f.rs = append(f.rs, localRoute(a))
	}
	if f.old {
		a.proto = 0
	}
	f.as = append(f.as, a)
	return nil
}

func (f *fake) delAddr(a addr) error {
	defer f.hold()()
	if err := f.try("del " + a.String()); err != nil {
		return err
	}
	i := slices.IndexFunc(f.as, func(o addr) bool {
		return o.prefix == a.prefix && o.link == a.link && o.label == a.label && (a.prefix.Addr().Is4() || o.proto == a.proto)
	})
	if i < 0 {
		return unix.EADDRNOTAVAIL
	}
	f.as = slices.Delete(f.as, i, i+1)
	f.rs = slices.DeleteFunc(f.rs, func(r route) bool { return r == localRoute(a) })
	return nil
}

// dump lists k's objects for the test prefixes, one per line and sorted. It omits the kernel's own local routes.
func dump(k stack) string {
	rs, errR := k.routes(0, 0)
	as, errA := k.addrs(unix.AF_INET, unix.AF_INET6)
	if err := errors.Join(errR, errA); err != nil {
		return err.Error()
	}
	var lines []string
	for _, r := range rs {
		if inTest(r.dst.Addr()) && r.proto != unix.RTPROT_KERNEL {
			lines = append(lines, "route "+r.String())
		}
	}
	for _, a := range as {
		if inTest(a.prefix.Addr()) {
			lines = append(lines, "address "+a.String())
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func inTest(a netip.Addr) bool {
	return netip.MustParsePrefix("10.255.0.0/16").Contains(a) || netip.MustParsePrefix("fd00:255::/32").Contains(a)
}

const (
	vip4 = "10.255.0.10/32"
	vip6 = "fd00:255::10/128"
)

func pfx(s string) netip.Prefix { return netip.MustParsePrefix(s) }

func testSettings() Settings {
	return Settings{
		Protocol: 151, Table: 254, NextHop: NextHopLo, Tiers: []int{10, 100, 200}, Label: "lo:rhid",
		VIPs: []netip.Prefix{pfx(vip4), pfx(vip6), pfx("10.255.0.11/32")},
	}
}

// testWorld returns a World on a fake kernel, with optional changes to the settings.
func testWorld(change ...func(*Settings)) (*fake, *World) {
	f := newFake()
	s := testSettings()
	for _, c := range change {
		c(&s)
	}
	return f, newWorld(f, s, vrf.Device{}, slog.New(slog.DiscardHandler))
}

// want4 and want6 return the desired routes of the test VIPs.
func want4(metric uint32, rank int) announce.Route {
	return announce.Route{Prefix: pfx(vip4), Attrs: announce.Attrs{Metric: metric, Rank: rank}}
}

func want6(metric uint32, rank int) announce.Route {
	return announce.Route{Prefix: pfx(vip6), Attrs: announce.Attrs{Metric: metric, Rank: rank}}
}

func local4(m announce.LocalMode) announce.Route { return announce.Route{Prefix: pfx(vip4), Local: m} }

func local6(m announce.LocalMode) announce.Route { return announce.Route{Prefix: pfx(vip6), Local: m} }

// read returns a target's observed state by prefix.
func read(t *testing.T, target announce.Target) map[string]announce.Seen {
	t.Helper()
	seen, err := target.Read(t.Context())
	if err != nil {
		t.Fatalf("Read: %v", err)
	}
	out := map[string]announce.Seen{}
	for p, s := range seen {
		out[p.String()] = s
	}
	return out
}

// settle acts as the reconciler: it reads, and puts each route that differs. One Put must suffice, except that an
// IPv6 address needs a second to remove the previous form.
func settle(t *testing.T, target announce.Target, all ...announce.Route) {
	t.Helper()
	for _, r := range all {
		most := 1
		if r.Local == announce.LocalAddress && r.Prefix.Addr().Is6() {
			most = 2
		}
		for tries := 0; ; tries++ {
			s := read(t, target)[r.Prefix.String()]
			if s.Here && target.Same(r, s) {
				break
			}
			if tries == most {
				t.Fatalf("after Put of %+v there is %+v", r, s)
			}
			put(t, target, r, "")
		}
	}
}

// put calls Put and checks its error.
func put(t *testing.T, target announce.Target, r announce.Route, want string) {
	t.Helper()
	got := ""
	if err := target.Put(t.Context(), r); err != nil {
		got = err.Error()
	}
	if got != want {
		t.Errorf("Put says  %s\nwant %s", got, want)
	}
}

func remove(t *testing.T, target announce.Target, prefixes ...string) {
	t.Helper()
	for _, p := range prefixes {
		if err := target.Remove(t.Context(), pfx(p)); err != nil {
			t.Fatalf("Remove: %v", err)
		}
	}
}

func wantPlaces(t *testing.T, target announce.Target, prefix string, want ...announce.Place) {
	t.Helper()
	if diff := cmp.Diff(want, read(t, target)[prefix].Places); diff != "" {
		t.Errorf("places of %s (-want +got):\n%s", prefix, diff)
	}
}

func wantDump(t *testing.T, k stack, lines ...string) {
	t.Helper()
	if diff := cmp.Diff(strings.Join(lines, "\n"), dump(k)); diff != "" {
		t.Errorf("kernel differs (-want +got):\n%s", diff)
	}
}
