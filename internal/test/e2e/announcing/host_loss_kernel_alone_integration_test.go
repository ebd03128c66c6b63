//go:build integration

package announcing

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/sys/times"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	hostLossLease = 2500 * time.Millisecond // until a leased route has left the far router's kernel
	hostLossLimit = 30 * time.Second        // for all other waits
)

// hostLossDeath is one kind of host failure.
type hostLossDeath struct {
	name string
	do   func(s *hostLossLab)
	undo func(s *hostLossLab)
}

func hostLossDeaths() []hostLossDeath {
	return []hostLossDeath{
		{"kill -9", func(s *hostLossLab) { s.rhid.Kill() }, func(s *hostLossLab) { s.rhid = s.lb.StartRhid(siteConfig) }},
		{"SIGSTOP", func(s *hostLossLab) { s.rhid.Stop() }, func(s *hostLossLab) { s.rhid.Cont() }},
	}
}

// TestHostLossRemovesOSPFRoutes measures how long a leased OSPF route outlives its daemon at the first FRR and BIRD
// routers. RHID_RUNS repeats it.
func TestHostLossRemovesOSPFRoutes(t *testing.T) {
	t.Parallel()
	s := &hostLossLab{siteLab: startSite(t, lab.Options{}), watches: map[string]*lab.FIBWatch{}, figures: map[string]labcluster.Samples{}}
	for _, n := range []string{"core-frr", "core-bird"} {
		for _, v := range []string{siteCounter, siteCounter6} {
			s.watches[n+" "+v] = s.Node(n).WatchFIB(v)
		}
	}
	s.rhid = s.run(s.shipped())
	for range labcluster.Runs(t) {
		for _, d := range hostLossDeaths() {
			lab.Measure(t, func() []string { return s.die(d) })
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.figures)) {
		t.Logf("%-55s %v", name, s.figures[name])
	}
}

type hostLossLab struct {
	*siteLab
	rhid    *lab.Proc
	watches map[string]*lab.FIBWatch // by router and VIP
	figures map[string]labcluster.Samples
}

// die fails and restores the host once, and returns the failed expectations.
func (s *hostLossLab) die(d hostLossDeath) (misses []string) {
	s.t.Helper()
	s.settled()
	// An LSA within 1 s of the last is dropped and resent 5 s later (MinLSArrival, RFC 2328).
	s.calm(slices.Collect(maps.Values(s.watches))...)
	for _, w := range s.watches {
		w.Reset()
	}
	began := time.Now()
	d.do(s)
	for what, w := range s.watches {
		router, vip, _ := strings.Cut(what, " ")
		row := fmt.Sprintf("%s, %s, %s", d.name, router, vip)
		s.WaitFor(row+": gone, and told so", hostLossLimit, func() bool { return s.lostFromLB(router, vip) && !s.lastLoss(w).IsZero() })
		took := s.lastLoss(w).Sub(began)
		s.figures[row] = append(s.figures[row], took)
		if took > hostLossLease {
			misses = append(misses, fmt.Sprintf("%s: gone after %v, limit %v", row, took, hostLossLease))
		}
	}
	d.undo(s)
	return misses
}

// lostFromLB reports whether a router has lost lb1's direct route to a VIP. It may briefly have the other daemon's
// route through the branch.
func (s *hostLossLab) lostFromLB(router, vip string) bool {
	s.t.Helper()
	return !slices.ContainsFunc(s.Node(router).Kernel(vip), func(r lab.KernelRoute) bool { return r.Dev == "eth1" })
}

// lastLoss returns when the router lost its route from lb1, or zero if it has one.
func (s *hostLossLab) lastLoss(w *lab.FIBWatch) time.Time {
	s.t.Helper()
	var at time.Time
	for _, e := range w.Events() {
		lb := slices.ContainsFunc(e.Hops, func(r lab.KernelRoute) bool { return r.Dev == "eth1" })
		if isDelete(e) || !lb {
			at = times.MinNonZero(at, e.At)
		} else {
			at = time.Time{}
		}
	}
	return at
}
