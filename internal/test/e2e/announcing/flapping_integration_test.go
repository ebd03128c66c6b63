//go:build integration

package announcing

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	flapToggle  = 300 * time.Millisecond
	flapSpacing = 5100 * time.Millisecond // kernel.spacing when BIRD is in use, as in the shipped configuration
	flapArrival = 1100 * time.Millisecond // minimum spacing before a withdrawal
	flapBird    = 6 * time.Second         // MinLSInterval and tick of lb1's BIRD
	flapSlack   = 1500 * time.Millisecond // for health checks and routers
)

// flapTime returns how long to flap, and how long to observe the stable state.
func flapTime() (toggle, rest time.Duration) {
	if os.Getenv("RHID_FULL") != "" {
		return 10 * time.Minute, 10 * time.Minute
	}
	return 13 * time.Second, 8 * time.Second
}

// TestFlappingServiceConverges toggles a service every 300 ms, for ten minutes with RHID_FULL. The host's updates
// are limited by kernel.spacing for OSPF, and by the health checks for BGP. Once the service is stable, its routes
// return in time and no more updates are sent.
func TestFlappingServiceConverges(t *testing.T) {
	t.Parallel()
	s := &lostWithdrawLab{
		bgp:    &bankService{name: "bgp", via: "bgp", number: 30},
		kernel: &bankService{name: "kernel", via: "kernel", number: 40},
	}
	s.bank = startBank(startSite(t, lab.Options{}), s.bgp, s.kernel)
	calm := s.config()
	s.configure(strings.Replace(calm,
		fmt.Sprintf("interval: %v, timeout: 250ms, fall: 2, rise: 2", bankProbe), "interval: 100ms, timeout: 90ms, fall: 1, rise: 1", 1))
	s.lb.Rhid("reload")
	s.wire = s.lb.Capture("")
	lab.Measure(t, func() []string {
		s.wire.Reset()
		began := time.Now()
		toggles, stable := s.toggle()
		t.Logf("toggled %d times in %v", toggles, time.Since(began).Round(time.Millisecond))
		misses := s.backInTime(stable)
		misses = append(misses, s.bounded(toggles, time.Since(began))...)
		time.Sleep(time.Until(stable.Add(flapSpacing + flapBird + flapSlack))) // wait for BIRD's delayed LSAs
		return misses
	})
	// Use a health check that a single lost result cannot flip.
	s.configure(calm)
	s.lb.Rhid("reload")
	s.silent()
}

// toggle fails and restores both services repeatedly, ending healthy. It returns the count and the time of the last recovery.
func (s *lostWithdrawLab) toggle() (toggles int, stable time.Time) {
	s.t.Helper()
	ticker := time.NewTicker(flapToggle)
	defer ticker.Stop()
	length, _ := flapTime()
	for end := time.Now().Add(length); time.Now().Before(end); toggles += 2 {
		for _, svc := range s.services {
			svc.health.Stop()
		}
		<-ticker.C
		stable = time.Now()
		for _, svc := range s.services {
			svc.health.Resume()
		}
		<-ticker.C
	}
	return toggles, stable
}

// backInTime waits for the routes of stable services, and returns those that are
// late.
func (s *lostWithdrawLab) backInTime(stable time.Time) (late []string) {
	s.t.Helper()
	for _, svc := range s.services {
		for _, vip := range svc.vips() {
			for _, w := range bankUplinks(svc.via) {
				s.WaitFor(vip+" at "+w.router+" from lb1", siteUp, func() bool {
					rs := s.Node(w.router).Kernel(vip)
					return len(rs) == 1 && rs[0].Dev == "eth1"
				})
				took := time.Since(stable)
				bound := flapSlack
				switch w.router {
				case "core-frr":
					bound += flapSpacing
				case "core-bird":
					bound += flapSpacing + flapBird
				}
				s.t.Logf("stable → %s at %s: %s", vip, w.router, labcluster.Milliseconds(took))
				if took > bound {
					late = append(late, fmt.Sprintf("stable → %s at %s: took %v, want at most %v", vip, w.router, took, bound))
				}
			}
		}
	}
	return late
}

// bounded counts the host's updates and reports any excess. Announcements and withdrawals alternate; in OSPF, two
// of the same kind are at least the spacing apart.
func (s *lostWithdrawLab) bounded(toggles int, took time.Duration) (wrong []string) {
	s.t.Helper()
	for _, svc := range s.services {
		for _, vip := range svc.vips() {
			changes := len(s.watches["lb1"][vip].Events())
			for _, w := range bankUplinks(svc.via) {
				of := func(e lab.Event) bool {
					return e.Sent && e.Iface == w.iface && e.Kind == w.kind && (e.Announces(vip) || e.Withdraws(vip))
				}
				sent := fresh(s.wire.Events(of), vip)
				bound := toggles + 2
				if svc.via == "kernel" {
					bound = 2 + 2*int(took/(flapSpacing+flapArrival))
				}
				s.t.Logf("%s to %s: %d updates in %v, at most %d (changes in lb1's kernel, all kinds: %d)",
					vip, w.router, sent, took.Round(time.Second), bound, changes)
				if sent > bound {
					for _, e := range s.wire.Events(of) {
						s.t.Logf("%v: %s %s→%s announced %v withdrawn %v", e.At.Format("05.000"), e.Iface, e.Src, e.Dst, e.Announced, e.Withdrawn)
					}
					wrong = append(wrong, fmt.Sprintf("%s to %s: %d updates, want at most %d", vip, w.router, sent, bound))
				}
				if sent == 0 {
					s.t.Errorf("%s to %s: no update at all: nothing toggled", vip, w.router)
				}
			}
		}
	}
	return wrong
}

// fresh counts the changes to an announced VIP. A repeated update is a retransmission: ospf6d acknowledges later
// than lb1's 1 s retransmission interval.
func fresh(events []lab.Event, vip string) (n int) {
	last := "announced"
	for _, e := range events {
		if word := map[bool]string{true: "withdrawn", false: "announced"}[e.Withdraws(vip)]; word != last {
			last = word
			n++
		}
	}
	return n
}

// silent checks that a stable state causes no updates.
func (s *lostWithdrawLab) silent() {
	s.t.Helper()
	s.wire.Reset()
	began := time.Now()
	_, rest := flapTime()
	time.Sleep(rest)
	events := s.wire.Events(func(e lab.Event) bool {
		return e.Sent && (e.Kind == lab.BGPUpdate || e.Kind == lab.OSPFUpdate)
	})
	s.t.Logf("at rest for %v: %d updates left lb1", time.Since(began).Round(time.Second), len(events))
	for _, e := range events {
		s.t.Errorf("at rest: %+v", e)
	}
}
