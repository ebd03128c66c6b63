//go:build integration

package scenarios

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/test/lab"
)

const (
	timesAbove = 5 * time.Millisecond    // rhid's allowed overhead over the median of the bare route
	timesFew   = 10                      // samples needed for that: with fewer, the bare route varies more
	timesGross = 30 * time.Millisecond   // allowed overhead over the minimum, with fewer samples
	timesMore  = 3                       // maximum rounds with few samples: router timers can inflate one
	timesRest  = 1500 * time.Millisecond // FRR delays its reaction to a topology change by up to a second
	timesPause = 6200 * time.Millisecond // BIRD keeps 5 s between two LSAs of a prefix, and recalculates once a second
)

// ospfPath is one path from lb1 to the branch over two OSPF hops.
type ospfPath struct {
	daemon string // the routing daemon on lb1
	dev    string // at the branch
	other  string // lb1's link for the other daemon, cut during the measurement
	pause  time.Duration
}

func ospfPaths() []ospfPath {
	return []ospfPath{
		{"FRR", "eth3", "lb1:eth4", timesRest},
		{"BIRD", "eth4", "lb1:eth3", timesPause},
	}
}

// TestOSPFTimes measures route propagation from lb1's kernel to the branch's over two OSPF hops, through FRR and
// BIRD, in IPv4 and IPv6. It compares a bare route, added and deleted directly, with rhid's, timed from its
// decision. With RHID_RUNS=10, rhid may add 5 ms to the median. Fewer runs detect only gross regressions, because
// router timers or a machine stall can spoil a single sample.
func TestOSPFTimes(t *testing.T) {
	s := &ospfTimes{siteLab: startSite(t, lab.Options{}), figures: map[string]spread{}, far: map[string]*lab.FIBWatch{}}
	s.host = watchKernel(t, s.lb)
	for _, v := range []string{siteCounter, siteCounter6} {
		s.far[v] = s.branch.WatchFIB(v)
	}
	health := s.srv1.Serve("10.9.1.1:9300")
	for _, p := range ospfPaths() {
		s.Cut(p.other)
		s.WaitFor("the way by "+p.dev, siteUp, func() bool { return s.adjacent(p) })
		for try := 1; ; try++ {
			s.bare(p)
			rhid := s.run(p.config(s.config(10, 10)))
			s.byRhid(p, health)
			s.lb.StopRhid(rhid, siteUp)
			wrong := s.compare(p)
			if len(wrong) == 0 {
				break
			}
			t.Log(strings.Join(wrong, "\n"))
			if try == timesMore || s.runs() >= timesFew {
				t.Errorf("%s: rhid adds too much", p.daemon)
				break
			}
		}
		s.Heal(p.other)
		s.lb.Must("sh", "-c", "ip addr replace fd00:1:3::1/64 dev eth3; ip addr replace fd00:1:4::1/64 dev eth4")
	}
	s.costs()
	for _, name := range slices.Sorted(maps.Keys(s.figures)) {
		t.Logf("%-42s %v", name, s.figures[name])
	}
}

// adjacent reports whether lb1's daemon has its neighbour in both families.
func (s *ospfTimes) adjacent(p ospfPath) bool {
	s.t.Helper()
	if p.daemon == "BIRD" {
		return strings.Contains(s.lb.Must("birdc", "show ospf neighbors o4"), "Full") &&
			strings.Contains(s.lb.Must("birdc", "show ospf neighbors o6"), "Full")
	}
	return slices.Contains(s.vias(s.lb, "10.3.0.0/24"), "10.1.3.2") &&
		strings.Contains(s.lb.Must("vtysh", "-c", "show ipv6 ospf6 neighbor"), "Full")
}

type ospfTimes struct {
	*siteLab
	host    *siteKernel
	far     map[string]*lab.FIBWatch // at branch
	figures map[string]spread
}

// config limits read-back to one daemon, so that its spacing applies.
func (p ospfPath) config(text string) string {
	return strings.Replace(text, "from: [frr, bird]", "from: ["+strings.ToLower(p.daemon)+"]", 1)
}

// config has one service, with a cost for FRR and one for
// BIRD. FRR's costs are those of the next hop and of the device.
func (s *ospfTimes) config(tier, metric int) string {
	s.t.Helper()
	head, _, _ := strings.Cut(s.shipped(), "checks:\n")
	if tier == 100 {
		head = strings.Replace(head, "tiers: [10, 100, 200]", "tiers: [100, 10, 200]", 1)
		head = strings.Replace(head, siteDevices, "tier_devices: [rhid-t1, rhid-t0, rhid-t2]", 1)
	}
	return head + fmt.Sprintf(`vip: {linger: 500ms}
checks:
  health: {type: tcp, interval: 300ms, timeout: 250ms, fall: 2, rise: 2}
services:
  - {name: counter, vips: [%s, %q], via: [kernel], servers: {addresses: ["10.9.1.1:9300"]}, check: health,
     metric: {base: %d, step: 90}, damping: {penalty: 0}}
`, siteCounter, siteCounter6, metric)
}

func (s *ospfTimes) note(p ospfPath, who, what, vip string, took time.Duration) {
	family := "IPv4"
	if netip.MustParsePrefix(vip).Addr().Is6() {
		family = "IPv6"
	}
	name := fmt.Sprintf("%s %s, %s, %s", p.daemon, family, what, who)
	s.figures[name] = append(s.figures[name], took)
}

// bare adds and deletes the routes as rhid would.
func (s *ospfTimes) bare(p ospfPath) {
	s.t.Helper()
	device, err := s.host.nl.LinkByName("rhid-t0")
	if err != nil {
		s.t.Fatal(err)
	}
	routes := map[string]*netlink.Route{siteCounter: bareRoute(siteCounter, 1), siteCounter6: bareRoute(siteCounter6, device.Attrs().Index)}
	time.Sleep(p.pause)
	for range s.runs() {
		for _, vip := range []string{siteCounter, siteCounter6} {
			s.far[vip].Reset()
			began := time.Now()
			if err := s.host.nl.RouteAdd(routes[vip]); err != nil {
				s.t.Fatal(err)
			}
			s.note(p, "bare", "announce", vip, s.far[vip].WaitThere(siteUp).At.Sub(began))
		}
		time.Sleep(p.pause)
		for _, vip := range []string{siteCounter, siteCounter6} {
			s.far[vip].Reset()
			began := time.Now()
			if err := s.host.nl.RouteDel(routes[vip]); err != nil {
				s.t.Fatal(err)
			}
			s.note(p, "bare", "withdraw", vip, s.far[vip].WaitGone(siteUp).At.Sub(began))
		}
		time.Sleep(p.pause)
	}
}

func bareRoute(vip string, link int) *netlink.Route {
	prefix := netip.MustParsePrefix(vip)
	r := &netlink.Route{
		Dst:       &net.IPNet{IP: prefix.Addr().AsSlice(), Mask: net.CIDRMask(prefix.Bits(), prefix.Addr().BitLen())},
		LinkIndex: link, Protocol: siteProto, Priority: 10, Table: unix.RT_TABLE_MAIN,
	}
	if prefix.Addr().Is4() {
		r.Gw = net.IPv4(169, 254, 100, 10)
		r.Flags = int(netlink.FLAG_ONLINK)
	}
	return r
}

func (s *ospfTimes) runs() int { return runs(s.t) }

// byRhid restores and fails the pool. Times are measured from rhid's decision.
func (s *ospfTimes) byRhid(p ospfPath, health *lab.Server) {
	s.t.Helper()
	s.announced(true)
	for range s.runs() {
		time.Sleep(p.pause)
		s.decided(p, "withdraw", health.Stop, func(w *lab.FIBWatch) time.Time { return w.WaitGone(siteUp).At })
		s.announced(false)
		time.Sleep(p.pause)
		s.decided(p, "announce", health.Resume, func(w *lab.FIBWatch) time.Time { return w.WaitThere(siteUp).At })
		s.announced(true)
	}
}

// decided triggers a decision in rhid and measures from its time.
func (s *ospfTimes) decided(p ospfPath, what string, cause func(), seen func(*lab.FIBWatch) time.Time) {
	s.t.Helper()
	for _, w := range s.far {
		w.Reset()
	}
	last := s.lastEvent()
	cause()
	at := map[string]time.Time{}
	for vip, w := range s.far {
		at[vip] = seen(w)
	}
	decision := s.waitEvent(last, "service", what, siteUp).Time
	for vip := range s.far {
		s.note(p, "rhid", what, vip, at[vip].Sub(decision))
	}
}

// costs raises and restores one daemon's cost with both paths up, so that the branch leaves that path and returns.
// Times are measured from the new route in lb1's kernel. rhid reads back only from FRR, so that BIRD's spacing
// does not slow down the other changes.
func (s *ospfTimes) costs() {
	s.t.Helper()
	asking := ospfPaths()[0]
	near := map[string]*lab.FIBWatch{siteCounter: s.lb.WatchFIB(siteCounter), siteCounter6: s.lb.WatchFIB(siteCounter6)}
	good := asking.config(s.config(10, 10))
	rhid := s.run(good)
	s.waitBranch(siteCounter, siteCounter6)
	for range max(1, s.runs()/2) {
		for _, p := range ospfPaths() {
			worse := s.config(100, 10)
			if p.daemon == "BIRD" {
				worse = s.config(10, 100)
			}
			s.cost(p, near, "cost up", asking.config(worse), false)
			s.cost(p, near, "cost down", good, true)
		}
	}
	s.lb.StopRhid(rhid, siteUp)
}

// cost makes one change of cost. open is whether the branch uses that daemon's path afterwards.
func (s *ospfTimes) cost(p ospfPath, near map[string]*lab.FIBWatch, what, text string, open bool) {
	s.t.Helper()
	time.Sleep(p.pause)
	for vip := range near {
		near[vip].Reset()
		s.far[vip].Reset()
	}
	s.configure(text)
	s.lb.Rhid("reload")
	for vip := range near {
		began := near[vip].Wait("the new form", siteUp, func(e lab.FIBEvent) bool { return !isDelete(e) }).At
		moved := s.far[vip].Wait("the way by "+p.dev+" changed", siteUp, func(e lab.FIBEvent) bool {
			return !isDelete(e) && open == slices.ContainsFunc(e.Hops, func(r lab.KernelRoute) bool { return r.Dev == p.dev })
		}).At
		s.note(p, "kernel to kernel", what, vip, moved.Sub(began))
	}
}

// announced waits until rhid's status shows the desired routes in the kernel and both databases.
func (s *ospfTimes) announced(wanted bool) {
	s.t.Helper()
	for _, vip := range []string{siteCounter, siteCounter6} {
		s.WaitFor(fmt.Sprintf("status of %s: %v and so", vip, wanted), siteUp, func() bool {
			for _, svc := range s.status().Services {
				for _, v := range svc.VIPs {
					if st := v.Routes["kernel"]; v.Prefix.String() == vip {
						return st.Wanted == wanted && st.Here == wanted && st.Differs.IsZero()
					}
				}
			}
			return false
		})
	}
}

// compare checks rhid's overhead over the bare route in a path's samples, and returns the exceeded limits.
func (s *ospfTimes) compare(p ospfPath) (wrong []string) {
	s.t.Helper()
	for _, name := range slices.Sorted(maps.Keys(s.figures)) {
		what, ok := strings.CutSuffix(name, ", rhid")
		if !ok || !strings.HasPrefix(name, p.daemon) {
			continue
		}
		by := s.figures[name]
		middle := median[time.Duration]
		limit := timesAbove
		if len(by) < timesFew {
			middle = slices.Min[[]time.Duration]
			limit = timesGross
		}
		bare := middle(s.figures[what+", bare"])
		above := middle(by) - bare
		s.t.Logf("%-42s rhid adds %s to %s", what, ms(above), ms(bare))
		if above > limit {
			wrong = append(wrong, fmt.Sprintf("%s: rhid adds %v, want at most %v", what, above, limit))
		}
	}
	return wrong
}
