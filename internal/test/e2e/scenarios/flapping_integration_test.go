//go:build integration

package scenarios

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

const (
	flapToggle  = 300 * time.Millisecond
	flapSpacing = 5100 * time.Millisecond // kernel.spacing, as the shipped configuration has BIRD
	flapArrival = 1100 * time.Millisecond // that a withdraw keeps
	flapBird    = 6 * time.Second         // MinLSInterval and tick of lb1's BIRD
	flapSlack   = 1500 * time.Millisecond // of checks, and of routers
)

// flapTime is how long to toggle, and how long to listen to what is at rest.
func flapTime() (toggle, rest time.Duration) {
	if os.Getenv("RHID_FULL") != "" {
		return 10 * time.Minute, 10 * time.Minute
	}
	return 13 * time.Second, 8 * time.Second
}

// TestFlappingServiceConverges has a service die and live again every 300 ms, for ten minutes
// with RHID_FULL: what leaves the host is bounded by kernel.spacing over OSPF, and
// by what the checks can see over BGP. Once the service is stable, its routes are
// back in time. What does not change sends nothing.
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
		time.Sleep(time.Until(stable.Add(flapSpacing + flapBird + flapSlack))) // for what BIRD still has to say
		return misses
	})
	// A check that one missed probe turns is no state that does not change.
	s.configure(calm)
	s.lb.Rhid("reload")
	s.silent()
}

// toggle lets both services die and live, and leaves them alive. It says how often
// and since when.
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
			for _, w := range bankWays(svc.via) {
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
				s.t.Logf("stable → %s at %s: %s", vip, w.router, ms(took))
				if took > bound {
					late = append(late, fmt.Sprintf("stable → %s at %s: took %v, want at most %v", vip, w.router, took, bound))
				}
			}
		}
	}
	return late
}

// bounded counts what left the host, and returns what is too much. Each
// announcement is followed by one withdraw; two of a kind are at least the spacing
// apart in OSPF.
func (s *lostWithdrawLab) bounded(toggles int, took time.Duration) (wrong []string) {
	s.t.Helper()
	for _, svc := range s.services {
		for _, vip := range svc.vips() {
			changes := len(s.watches["lb1"][vip].Events())
			for _, w := range bankWays(svc.via) {
				of := func(e lab.Event) bool {
					return e.Sent && e.Iface == w.iface && e.Kind == w.kind && (e.Announces(vip) || e.Withdraws(vip))
				}
				sent, bound := fresh(s.wire.Events(of), vip), toggles+2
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

// fresh counts updates of what was announced before. One that says the same as
// that before it is its retransmission: ospf6d acknowledges later than the second
// after which lb1's repeats.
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

// silent listens to a state that does not change.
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
