//go:build integration

package announcing

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	// bfdGoal is how soon the router's kernel must have dropped the routes of a
	// silent host, with BFD at 100 ms × 3.
	bfdGoal = 400 * time.Millisecond
	// bfdQuick is the interval for measurements. Other tests use bfdCalm, which outlasts a machine stall.
	bfdQuick, bfdCalm = 100 * time.Millisecond, 600 * time.Millisecond
)

// bfdDeath is one kind of host failure. do returns its start time for each router.
type bfdDeath struct {
	name  string
	limit time.Duration
	do    func(s *bfdSite) (frr, bird time.Time)
	undo  func(s *bfdSite)
}

func bfdDeaths() []bfdDeath {
	once := func(f func(s *bfdSite)) func(*bfdSite) (time.Time, time.Time) {
		return func(s *bfdSite) (time.Time, time.Time) {
			at := time.Now()
			f(s)
			return at, at
		}
	}
	return []bfdDeath{
		{"kill -9", bfdGoal, once(func(s *bfdSite) { s.rhid.Signal(syscall.SIGKILL) }), func(*bfdSite) {}},
		{"SIGSTOP", bfdGoal, once(func(s *bfdSite) { s.rhid.Stop() }), func(*bfdSite) {}},
		{"host cut off, silently", bfdGoal, func(s *bfdSite) (time.Time, time.Time) {
			// The router's end of each link is blocked last, so the failure begins when the command returns.
			s.Blackhole("lb1:eth1")
			frr := time.Now()
			s.Blackhole("lb1:eth2")
			return frr, time.Now()
		}, func(s *bfdSite) {
			s.Unblackhole("lb1:eth1")
			s.Unblackhole("lb1:eth2")
		}},
	}
}

// bfdSite is the one-site scenario with BFD on the BGP sessions.
type bfdSite struct {
	*siteLab
	rhid    *lab.Proc
	watches map[string]*lab.FIBWatch // by router and VIP
}

// TestBFDDetectsHostLoss fails the host in each way that TCP does not reveal promptly, and measures the time until
// the routers' kernels drop its routes: FRR and BIRD, IPv4 and IPv6, BFD at 100 ms × 3. RHID_RUNS repeats it.
func TestBFDDetectsHostLoss(t *testing.T) {
	s := &bfdSite{siteLab: startBGPSite(t), watches: map[string]*lab.FIBWatch{}}
	s.routersSpeakBFD()
	for _, n := range []*lab.Node{s.torFRR, s.torBird} {
		for _, v := range []string{siteATM, siteATM6} {
			s.watches[n.Name+" "+v] = n.WatchFIB(v)
		}
	}
	for _, d := range bfdDeaths() {
		took := map[string]labcluster.Samples{}
		for range labcluster.Runs(t) {
			s.die(d, took)
		}
		for _, what := range slices.Sorted(maps.Keys(took)) {
			t.Logf("BFD 100 ms × 3 | %-22s | %-26s | %v", d.name, what, took[what])
		}
		for _, what := range d.late(took) {
			t.Errorf("%s: %s dropped after %v, limit %v", d.name, what, took[what], d.limit)
		}
	}
}

// late returns the routers and VIPs whose median exceeds the limit.
func (d bfdDeath) late(took map[string]labcluster.Samples) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(took)), func(what string) bool {
		figures := slices.Sorted(slices.Values(took[what]))
		return figures[len(figures)/2] <= d.limit
	})
}

// routersSpeakBFD turns BFD on at the top-of-rack routers.
func (s *bfdSite) routersSpeakBFD() {
	s.t.Helper()
	s.torFRR.Must("/usr/lib/frr/bfdd", "-d")
	s.WaitFor("bfdd", siteUp, func() bool {
		_, err := s.torFRR.Run("vtysh", "-d", "bfdd", "-c", "show bfd peers")
		return err == nil
	})
	s.torFRR.Must("vtysh", "-c", "configure", "-c", "bfd", "-c", "profile rhid",
		"-c", "receive-interval 100", "-c", "transmit-interval 100", "-c", "detect-multiplier 3", "-c", "exit", "-c", "exit",
		"-c", "router bgp 65001", "-c", "neighbor RHID bfd", "-c", "neighbor RHID bfd profile rhid")
	conf, err := s.torBird.ReadFile("/etc/bird/bird.conf")
	if err != nil {
		s.t.Fatal(err)
	}
	conf = strings.Replace(conf, "template bgp rhid from timing {\n", "template bgp rhid from timing {\n  bfd on;\n", 1)
	conf += "protocol bfd { interface \"*\" { interval 100 ms; multiplier 3; }; }\n"
	s.torBird.WriteFile("/tmp/bird.conf", conf)
	if out := s.torBird.Must("birdc", `configure "/tmp/bird.conf"`); !strings.Contains(out, "Reconfigur") {
		s.t.Fatalf("BIRD: %s", out)
	}
}

// start starts rhid with BFD and waits until it is announced and BFD is up.
func (s *bfdSite) start(interval time.Duration) {
	s.t.Helper()
	text := "stop: {drain_time: 500ms}\nvip: {linger: 300ms}\n" + s.configWithBFD(interval)
	s.rhid = s.run(text)
	s.overBGP()
	s.bfdUp("BFD with every router", interval)
	time.Sleep(500 * time.Millisecond) // BIRD applies a completed poll sequence at its next packet
}

// configWithBFD returns the shipped configuration with BFD and without the lease, whose guard would outlive a killed rhid.
func (s *bfdSite) configWithBFD(interval time.Duration) string {
	s.t.Helper()
	return strings.ReplaceAll(s.unleased(), "families: [ipv", fmt.Sprintf("bfd: {interval: %v, multiplier: 3}, families: [ipv", interval))
}

// bfdUp waits until BFD is up with all routers, at multiplier 3.
func (s *bfdSite) bfdUp(what string, interval time.Duration) {
	s.t.Helper()
	each := float64(interval / time.Millisecond)
	s.until(what, func(n control.Neighbour) bool {
		return n.Established && n.BFD.State == "up" && n.BFD.IntervalMS == each && n.BFD.DetectionMS == 3*each
	})
}

// die fails the host once, and records when each router dropped each route.
func (s *bfdSite) die(d bfdDeath, took map[string]labcluster.Samples) {
	s.t.Helper()
	s.start(bfdQuick)
	for what, w := range s.watches {
		node, vip, _ := strings.Cut(what, " ")
		w.Reset()
		if len(s.Node(node).Kernel(vip)) != 1 {
			s.t.Fatalf("%s: %s had no route to %s before the failure", d.name, node, vip)
		}
	}
	frr, bird := d.do(s)
	for what, w := range s.watches {
		began := frr
		if strings.HasPrefix(what, s.torBird.Name+" ") {
			began = bird
		}
		figure := w.WaitGone(siteUp).At.Sub(began)
		if figure <= 0 {
			s.t.Errorf("%s: %s was dropped before the failure", d.name, what)
		}
		took[what] = append(took[what], figure)
	}
	s.rhid.Kill()
	d.undo(s)
}
