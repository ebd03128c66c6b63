//go:build integration

package scenarios

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// TestHostLossRemovesBGPRoutes measures how long a BGP route outlives its host at the first FRR and BIRD routers,
// without BFD. The hold time is 3 s, and also 9 s with RHID_FULL. A killed process closes its sessions; a frozen
// or cut-off one is detected after the hold time. RHID_RUNS repeats it.
func TestHostLossRemovesBGPRoutes(t *testing.T) {
	t.Parallel()
	s := &hostLossLab{siteLab: startBGPSite(t), watches: map[string]*lab.FIBWatch{}, figures: map[string]spread{}}
	for _, n := range []*lab.Node{s.torFRR, s.torBird} {
		for _, v := range []string{siteATM, siteATM6} {
			s.watches[n.Name+" "+v] = n.WatchFIB(v)
		}
	}
	holds := []time.Duration{3 * time.Second}
	if os.Getenv("RHID_FULL") != "" {
		holds = append(holds, 9*time.Second)
	}
	for i, hold := range holds {
		if i > 0 {
			s.lb.StopRhid(s.rhid, siteUp)
		}
		s.holdTime(hold)
		s.rhid = s.run(strings.Replace(s.unleased(), "hold: 3s", "hold: "+hold.String(), 1)) // Kill would wait for the lease's guard
		for range runs(t) {
			for _, d := range hostLossDeaths() {
				lab.Measure(t, func() []string { return s.dieBGP(d, hold) })
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.figures)) {
		t.Logf("%-55s %v", name, s.figures[name])
	}
}

// holdTime sets the routers' BGP hold time; the lower of the two sides' values applies.
func (s *siteLab) holdTime(hold time.Duration) {
	s.t.Helper()
	seconds := int(hold.Seconds())
	for _, peer := range []string{"10.1.1.1", "fd00:1:1::1"} {
		s.torFRR.Must("vtysh", "-c", "configure terminal", "-c", "router bgp 65001",
			"-c", fmt.Sprintf("neighbor %s timers %d %d", peer, seconds/3, seconds))
	}
	own, err := s.torBird.ReadFile("/etc/bird/bird.conf")
	if err != nil {
		s.t.Fatal(err)
	}
	const head = "template bgp rhid from timing {\n"
	s.torBird.WriteFile("/tmp/hold.conf",
		strings.Replace(own, head, fmt.Sprintf("%s  hold time %d;\n  keepalive time %d;\n", head, seconds, seconds/3), 1))
	if out := s.torBird.Must("birdc", "configure", `"/tmp/hold.conf"`); !strings.Contains(out, "Reconfigur") {
		s.t.Fatalf("BIRD: %s", out)
	}
}

// dieBGP fails and restores the host once, and returns the missed limits.
func (s *hostLossLab) dieBGP(d hostLossDeath, hold time.Duration) (misses []string) {
	s.t.Helper()
	s.overBGP()
	time.Sleep(time.Second) // let keepalives pass both ways
	for _, w := range s.watches {
		w.Reset()
	}
	bound := hold + time.Second
	if d.name == "kill -9" {
		bound = killLimit
	}
	began := time.Now()
	d.do(s)
	for what, w := range s.watches {
		router, vip, _ := strings.Cut(what, " ")
		row := fmt.Sprintf("%s, hold %v, %s, %s", d.name, hold, router, vip)
		took := w.WaitGone(hostLossLimit).At.Sub(began)
		s.figures[row] = append(s.figures[row], took)
		if took > bound {
			misses = append(misses, fmt.Sprintf("%s: gone after %v, limit %v", row, took, bound))
		}
	}
	d.undo(s)
	return misses
}
