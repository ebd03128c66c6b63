package daemons

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
	"rhid/internal/test/sim/seeds"
)

const shedEvery = 4 * time.Second

// dnsText continues the services with DNS-only ones that share the check of s0: web in both sites, and web-A and
// web-B in one each. The names are vip (s0), web and local (web-A, web-B). Only local depends on site A's uplink.
func (f *file) dnsText() string {
	s := f.shape
	if !s.DNS {
		return ""
	}
	service := func(name, sites string) string {
		order := filter(s.order(0), func(n string) bool { return strings.Contains(sites, s.site(n)) })
		return fmt.Sprintf("  - {name: %s, order: [%s], check: s0-c0, damping: {penalty: 0}, failback: {mode: %s, delay: %s, ramp: %s}}\n",
			name, strings.Join(order, ", "), s.Failback, failback, s.Ramp)
	}
	vipServices := "s0"
	if len(f.orders["s0"]) < s.Nodes { // each site needs a service
		vipServices = "web"
	}
	return service("web", "AB") + service("web-A", "A") + service("web-B", "B") + fmt.Sprintf(`dns:
  link_hold_down: %s
  shed: {step: 20%%, max: 40%%, every: %s}
  zones:
    - zone: example
      nameservers: {ns: [192.0.2.53]}
      names:
        - {name: vip, services: [%s], answers: [{address: 192.0.2.1, site: A}, {address: 192.0.2.2, site: B}]}
        - {name: web, services: [web], answers: [{address: 192.0.2.1, site: A}, {address: 192.0.2.2, site: B}]}
        - {name: local, services: [web-A, web-B], answers: [{address: 192.0.2.1, site: A, link: uplink}, {address: 192.0.2.2, site: B}]}
`, failback, shedEvery, vipServices)
}

var dnsNames = []string{"vip", "web", "local"}

func (w *harness) dnsTable(node string) *policy.Table {
	snapshot, err := w.nodes[node].daemon.Snapshot(w.t.Context())
	w.must(err)
	return snapshot.DNS.Table
}

// dnsShares resolves a name for 2,000 client networks, and returns the percentage of each site that gets any.
func (w *harness) dnsShares(table *policy.Table, name string) map[string]float64 {
	compiled, err := policy.Compile(*table)
	w.must(err)
	const networks = 2000
	shares := map[string]float64{}
	for i := range networks {
		result, _ := compiled.Resolve(name+".example.", policy.IPv4, netip.AddrFrom4([4]byte{100, byte(i >> 8), byte(i), 1}), nil)
		shares[result.Site] += 100.0 / networks
	}
	return shares
}

// checkDNSAtRest is the invariant: all nodes have the same table, and it sends no client to a failed site while another can serve.
func (w *harness) checkDNSAtRest() {
	if !w.shape.DNS {
		return
	}
	fault := w.dnsFault()
	var retrying bool // a refused node is elected now and then, which gossip takes a moment to spread
	w.Locked(func() { retrying = w.refusing() })
	for end := time.Now().Add(3 * handover); fault != "" && retrying && time.Now().Before(end); fault = w.dnsFault() {
		time.Sleep(time.Second)
	}
	if fault != "" {
		w.Locked(func() { w.Violatef("%s", fault) })
	}
}

func (w *harness) dnsFault() string {
	nodes := w.runningNodes()
	if len(nodes) == 0 || slices.ContainsFunc(nodes, func(n string) bool { return w.nodes[n].file != w.file }) {
		return ""
	}
	table := w.dnsTable(nodes[0])
	for _, n := range nodes {
		if diff := cmp.Diff(table, w.dnsTable(n), cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); table == nil || diff != "" {
			return fmt.Sprintf("the DNS tables of %s and %s differ or are missing:\n%s", nodes[0], n, diff)
		}
	}
	for _, name := range dnsNames {
		able := map[string]bool{}
		w.Locked(func() {
			for _, n := range nodes {
				if w.Healthy(w.Host(n), "s0") {
					able[w.shape.site(n)] = true
				}
			}
			linked := func(n string) bool { return w.shape.site(n) == "A" && !w.nodes[n].Failed[uplink] }
			if name == "local" && !slices.ContainsFunc(nodes, linked) {
				delete(able, "A")
			}
			// A site that cannot announce its VIP ranks below one that is out of contact.
			if name == "vip" && len(nodes) < len(w.names) && !slices.ContainsFunc(nodes, func(n string) bool { return w.able(n, "s0") }) {
				clear(able)
			}
		})
		for site := range w.dnsShares(table, name) {
			if site == "" || (len(able) > 0 && !able[site]) {
				return fmt.Sprintf("%s resolves to site %q, although only %v can serve: %+v", name, site, slices.Collect(maps.Keys(able)), table)
			}
		}
	}
	return ""
}

func TestRandomDNS(t *testing.T) {
	seeds.Run(t, 4, func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 25))
		s := randomShape(r)
		s.DNS = true
		s.Sites = 2
		s.Services = 1
		s.Apart = false
		s.Capacity = 0
		s.Brake = 0
		all, pauses := pick(r, s, 2+r.IntN(7))
		site := []string{"A", "B"}[r.IntN(2)]
		if r.IntN(2) == 0 {
			all[r.IntN(len(all))] = step{text: "s0 fails in " + site, do: failsInSite("s0", site, true)}
		}
		checkInvariants(t, s, seed, all, pauses)
	})
}

func dnsShape() Shape {
	return Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 1, Failback: "auto", DNS: true, Probes: true, Uplink: "effect: alarm"}
}

// wantInA checks on every node which percentage of the clients of some names, by default all, go to site A.
func (s *stage) wantInA(after time.Duration, want float64, names ...string) {
	s.t.Helper()
	time.Sleep(after)
	if names == nil {
		names = dnsNames
	}
	tolerance := 3.0
	if want == 0 || want == 100 {
		tolerance = 0.01
	}
	for _, node := range s.runningNodes() {
		for _, name := range names {
			if got := s.dnsShares(s.dnsTable(node), name)["A"]; got < want-tolerance || got > want+tolerance {
				s.t.Errorf("%s sends %.1f%% of %s to site A, want %v%%", node, got, name, want)
			}
		}
	}
}

func (s *stage) wantNoRealAlarm() {
	s.t.Helper()
	for _, alarm := range s.status("n0").Alarms {
		if alarm.Code != "insecure" && !alarm.Drill {
			s.t.Errorf("unexpected alarm: %+v", alarm)
		}
	}
}

const gossipTime = 100 * time.Millisecond

func TestDNSFailoverAndHoldDown(t *testing.T) {
	for _, perSite := range []bool{false, true} {
		shape := dnsShape()
		shape.PerSite = perSite
		play(t, shape, func(s *stage) {
			s.wantInA(0, 50)
			s.wantNoRealAlarm()
			s.do(fails("n0"))
			s.wantInA(gossipTime, 50)
			s.do(fails("n1"))
			s.wantInA(gossipTime, 0)
			time.Sleep(detection) // a hold-down needs a successor whose route is exported
			s.do(works("n0", "n1"))
			s.wantInA(failback-time.Second, 0)
			s.wantInA(2*time.Second, 50)

			s.kill("n2")
			s.kill("n3")
			s.wantInA(calm, 100)
			s.do(fails("n0", "n1")) // a silent site may still serve, and this one cannot
			if s.wantInA(gossipTime, 0); !s.alarmed("n0", control.AlarmDNSNameDown) {
				t.Error("no alarm for names that are down everywhere")
			}
			s.do(works("n0", "n1"))
			time.Sleep(calm)
			s.start("n2", false)
			s.wantInA(failback-time.Second, 100)
			s.wantInA(calm, 50)
		})
	}
}

func TestDNSLinkHoldDown(t *testing.T) {
	play(t, dnsShape(), func(s *stage) {
		s.failCheck(uplink, true, "n0")
		s.wantInA(gossipTime, 50)
		for _, end := range []func(*harness){func(*harness) { time.Sleep(time.Second) }, intent("failback", "cluster", "", 0)} {
			s.failCheck(uplink, true, "n0", "n1")
			s.wantInA(gossipTime, 0, "local")
			s.failCheck(uplink, false, "n0", "n1")
			s.wantInA(failback-time.Second, 0, "local")
			s.do(end)
			s.wantInA(gossipTime, 50)
		}
	})
}

func TestDNSShedsInSteps(t *testing.T) {
	shape := dnsShape()
	shape.Busy = true
	play(t, shape, func(s *stage) {
		for site, sign := range map[string]float64{"A": -1, "B": 1} { // the active site, and the standby
			s.do(failsInSite("load", site, true))
			s.wantInA(gossipTime, 50+sign*10)
			s.wantInA(shedEvery, 50+sign*20)
			s.wantInA(shedEvery, 50+sign*20)
			s.do(failsInSite("load", site, false))
			s.wantInA(gossipTime, 50+sign*20)
			s.wantInA(shedEvery, 50+sign*10)
			s.wantInA(shedEvery, 50)
			time.Sleep(calm)
		}
	})
}

func TestDNSFollowsOverrides(t *testing.T) {
	play(t, dnsShape(), func(s *stage) {
		for _, tt := range []struct {
			kind, subject, arg string
			inA                float64
			names              []string
		}{
			{"drain", "node:n0", "", 50, nil},
			{"drain", "site:A", "", 0, nil},
			{"drain", "site:B", "", 100, nil},
			{"drain", "service:web", "", 50, nil},
			{"drain", "service:web-B", "", 100, []string{"local"}},
			{"pin", "service:web", "n3", 0, []string{"web"}},
			{"pin", "service:s0", "site:A", 100, []string{"vip"}},
			{"pin", "service:web-A", "n1", 50, nil},
			{"pin", "site:A", "site:B", 0, nil},
			{"pin", "site:B", "site:A", 100, nil},
		} {
			t.Log(tt)
			s.do(intent(tt.kind, tt.subject, tt.arg, 0))
			s.wantInA(gossipTime, tt.inA, tt.names...)
			s.wantInA(detection, tt.inA, tt.names...)
			s.do(clearOverride(tt.kind, tt.subject))
			s.wantInA(detection, 50)
		}
	})
}

func TestDNSOnlyServiceLeavesADrainedSite(t *testing.T) {
	play(t, dnsShape(), func(s *stage) {
		announcing := func() []string {
			nodes := s.status("n2").Cluster.Nodes
			return slices.Concat(nodes[0].Announcing, nodes[1].Announcing)
		}
		s.do(intent("drain", "site:A", "", 0))
		if s.wantInA(calm, 0); len(announcing()) > 0 {
			t.Errorf("the drained site still announces %v", announcing())
		}
		s.wantNoRealAlarm()
		s.do(fails("n2", "n3"))
		if s.wantInA(detection, 100); !slices.Contains(announcing(), "web-A") {
			t.Errorf("as the last resort it announces only %v", announcing())
		}
	})
}

func TestDNSShiftAndRamp(t *testing.T) {
	shape := dnsShape()
	shape.Ramp = 18 * time.Second
	play(t, shape, func(s *stage) {
		s.do(fails("n0", "n1"))
		time.Sleep(detection)
		s.do(works("n0", "n1"))
		s.wantInA(failback+time.Second, 5, "vip", "web")
		s.wantInA(8*time.Second, 25, "vip", "web")
		s.wantInA(rest, 50)
		for name, service := range map[string]string{"vip": "s0", "web": "web"} {
			shift := shiftIntent("site:B", 40, 20)
			shift.Subject = "service:" + service
			s.command(shift)
			s.wantInA(time.Second, 80, name)
			s.wantInA(shiftEvery, 60, name)
		}
		s.do(fails("n2", "n3"))
		s.wantInA(gossipTime, 100)
	})
}

func TestDNSFollowsColocatedGroup(t *testing.T) {
	shape := dnsShape()
	shape.Services = 2
	shape.Group = colocated
	play(t, shape, func(s *stage) {
		s.wantInA(0, 100, "vip")
		s.do(failsInSite("s1", "A", true))
		s.wantInA(gossipTime, 0, "vip")
	})
}

func TestDNSDrill(t *testing.T) {
	play(t, dnsShape(), func(s *stage) {
		for site, inA := range map[string]float64{"A": 0, "B": 100} {
			s.must(s.startDrill("n0", "site:"+site, 10*time.Second, 5*time.Second))
			s.wantInA(time.Second, inA)
			s.wantInA(8*time.Second, inA)
			s.wantNoRealAlarm()
			s.wantInA(2*time.Second, 50) // without a hold-down
			time.Sleep(calm)
		}
		s.must(s.startDrill("n0", "site:A", time.Minute, 5*time.Second))
		s.wantInA(time.Second, 0)
		s.do(intent("drain", "service:web-B", "", 0)) // aborts it
		s.wantInA(detection, 100, "local")
		s.wantInA(0, 50, "web")
	})
}
