//go:build integration

package announcing

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/sys/times"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// route returns the status of one VIP in one backend.
func (s *lostWithdrawLab) route(st control.Status, vip, via string) announce.RouteStatus {
	s.t.Helper()
	for _, svc := range st.Services {
		for _, v := range svc.VIPs {
			if v.Prefix.String() == vip {
				return v.Routes[via]
			}
		}
	}
	s.t.Fatalf("status has no %s", vip)
	return announce.RouteStatus{}
}

// settled waits until the status shows a service in its desired state.
func (s *lostWithdrawLab) settled(svc *bankService, wanted bool) {
	s.t.Helper()
	for _, vip := range svc.vips() {
		s.WaitFor(fmt.Sprintf("status of %s: wanted %v and so", vip, wanted), retryLimit, func() bool {
			st := s.route(s.status(), vip, svc.via)
			return st.Wanted == wanted && st.Here == wanted && st.Differs.IsZero()
		})
	}
}

// differs waits until the status shows that a VIP has differed from its desired state since after began, with a
// place in the given state and reason.
func (s *lostWithdrawLab) differs(vip, via string, wanted bool, began time.Time, state announce.PlaceState, why string) {
	s.t.Helper()
	var st announce.RouteStatus
	s.WaitFor(fmt.Sprintf("status of %s: %s, %s", vip, state, why), retryLimit, func() bool {
		st = s.route(s.status(), vip, via)
		return st.Wanted == wanted && slices.ContainsFunc(st.Places, func(p announce.Place) bool {
			return p.State == state && strings.Contains(p.Why, why) && !p.Since.IsZero()
		})
	})
	if st.Here != wanted || st.Differs.Before(began) || st.Differs.After(time.Now()) {
		s.t.Errorf("status of %s: %+v, want a difference since %v", vip, st, began)
	}
}

// alarmed waits for the alarm of a difference that began after began, with its
// age and its reason.
func (s *lostWithdrawLab) alarmed(vip, via string, wanted bool, began time.Time, why string) {
	s.t.Helper()
	var r announce.RouteStatus
	var age time.Duration
	a := s.alarm("wanted-not-actual", vip+" "+via, func(st control.Status, a control.Alarm) bool {
		r = s.route(st, vip, via)
		age = time.Since(a.Since)
		return strings.Contains(a.Detail, why)
	})
	if r.Wanted != wanted || r.Differs.Before(began) || age < retryAlarm {
		s.t.Errorf("status of %s: %+v, want a difference since soon after %v", vip, r, began)
	}
	words := map[bool]string{true: "wanted announced, out of sync for ", false: "wanted withdrawn, out of sync for "}[wanted]
	if !a.Since.Equal(r.Differs) || !strings.HasPrefix(a.Detail, words) {
		s.t.Errorf("alarm of %s: %+v, want %q … %q", vip, a, words, why)
	}
	s.t.Logf("status: %s: %s", a.What, a.Detail)
}

// alarm waits for an alarm that satisfies is.
func (s *lostWithdrawLab) alarm(code, what string, is func(control.Status, control.Alarm) bool) (found control.Alarm) {
	s.t.Helper()
	s.WaitFor("the alarm "+code+" of "+what, retryLimit, func() bool {
		st := s.status()
		return slices.ContainsFunc(st.Alarms, func(a control.Alarm) bool {
			found = a
			return a.Code == code && a.What == what && is(st, a)
		})
	})
	return found
}

// neighboursDown expects the alarm of all four sessions.
func (s *lostWithdrawLab) neighboursDown() {
	s.t.Helper()
	for _, name := range []string{"tor-frr", "tor-frr-6", "tor-bird", "tor-bird-6"} {
		a := s.alarm("neighbour-down", name, func(_ control.Status, a control.Alarm) bool { return a.Detail != "" })
		s.t.Logf("status: neighbour %s down: %s", name, a.Detail)
		if strings.Contains(a.Detail, "MD5 password for this host") {
			s.t.Errorf("%s has the right password, and is accused of another", name)
		}
	}
}

// still checks that a router still has the route, because the withdrawal was lost.
func (s *lostWithdrawLab) still(n *lab.Node, vip string) {
	s.t.Helper()
	if len(n.Kernel(vip)) == 0 {
		s.t.Errorf("%s has lost %s although the withdraw could not reach it", n.Name, vip)
	}
}

// goneBy waits until a router drops a route, within bound of back.
func (s *lostWithdrawLab) goneBy(router, vip, what string, back time.Time, bound time.Duration) {
	s.t.Helper()
	w := s.watches[router][vip]
	s.WaitFor(vip+" gone from "+router, retryLimit, func() bool { return len(s.Node(router).Kernel(vip)) == 0 })
	w.WaitGone(retryLimit)
	var at time.Time
	for _, e := range w.Events() {
		if isDelete(e) {
			at = times.Max(at, e.At)
		}
	}
	s.judge(fmt.Sprintf("%s → %s gone from %s", what, vip, router), at.Sub(back), bound)
}

// thereBy waits for a route at a router, within bound of back.
func (s *lostWithdrawLab) thereBy(router, vip, what string, back time.Time, bound time.Duration) {
	s.t.Helper()
	at := s.watches[router][vip].WaitThere(retryLimit).At
	s.judge(fmt.Sprintf("%s → %s at %s", what, vip, router), at.Sub(back), bound)
}

// judge compares a measurement with its bound.
func (s *lostWithdrawLab) judge(what string, took, bound time.Duration) {
	s.t.Helper()
	s.misses = append(s.misses, s.miss(what, took, bound)...)
}

func (s *lostWithdrawLab) miss(what string, took, bound time.Duration) []string {
	s.t.Helper()
	s.t.Logf("%s: %s", what, labcluster.Milliseconds(took))
	if took <= bound {
		return nil
	}
	return []string{fmt.Sprintf("%s: took %v, want at most %v", what, took, bound)}
}

// agreed waits for an event after last which reports that the BGP service's VIPs are in their desired state. It
// must come within the bound of the last session's return.
func (s *lostWithdrawLab) agreed(last uint64, what string, up map[string]time.Time) {
	s.t.Helper()
	back := slices.MaxFunc(slices.Collect(maps.Values(up)), time.Time.Compare)
	s.agreedOn(last, what, s.bgp.name+" bgp", "the last session is there", back, retryBound)
}

func (s *lostWithdrawLab) agreedOn(last uint64, what, subject, cause string, back time.Time, bound time.Duration) {
	s.t.Helper()
	var at time.Time
	s.WaitFor("rhid's event "+subject+" "+what, retryLimit, func() bool {
		for _, e := range s.events(last) {
			if e.Kind == "route" && e.What == what && e.Subject == subject {
				at = e.Time
			}
		}
		return !at.IsZero()
	})
	s.judge(fmt.Sprintf("%s → status of %s agrees", cause, subject), at.Sub(back), bound)
}

// birdLearns measures when the kernel service leaves core-bird's database. That is the network's part: BIRD's
// routes follow at its next tick.
func (s *lostWithdrawLab) birdLearns(back time.Time) {
	s.t.Helper()
	for i, vip := range s.kernel.vips() {
		s.WaitFor(vip+" gone from core-bird's database", retryLimit, func() bool {
			return !strings.Contains(s.coreBird.Must("birdc", "show", "ospf", "state", "all", []string{"o4", "o6"}[i]), "external "+vip)
		})
		s.judge("the router goes on → "+vip+" gone from core-bird's database", time.Since(back), retryBound)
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
