//go:build integration

package announcing

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/sys/times"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	retryFrozen   = 30 * time.Second       // how long a process is frozen
	retryBound    = time.Second            // until a lost change is repaired after the router returns
	retryBirdTick = time.Second            // interval of BIRD's route calculation (tick, in whole seconds)
	retryWork     = 250 * time.Millisecond // BIRD's processing time per tick on a busy machine
	retryAcked    = 8 * time.Second        // until all routers acknowledge a withdrawal, which is resent after 5 s
	retryAlarm    = 3 * time.Second        // how long a difference lasts before it raises an alarm
	retrySpacing  = 6 * time.Second        // BIRD keeps 5 s between two LSAs of one prefix
	retryHold     = 9 * time.Second        // BGP hold time: the window for observing an unconfirmed withdrawal
	retryLimit    = 30 * time.Second       // for all other waits; another test covers reconnection times
)

// TestWithdrawIsRetriedAfterLoss freezes routers during a withdrawal, resets and refuses sessions, and blocks
// announcements. While the network differs from the desired state, the status reports since when and why. Once the
// router returns, the difference is repaired within a second.
func TestWithdrawIsRetriedAfterLoss(t *testing.T) {
	t.Parallel()
	s := &lostWithdrawLab{
		bgp:    &bankService{name: "bgp", via: "bgp", number: 30},
		kernel: &bankService{name: "kernel", via: "kernel", number: 40},
	}
	s.bank = openBank(startSite(t, lab.Options{}), s.bgp, s.kernel)
	s.holdTime(retryHold)
	s.announce(strings.Replace(s.config(), "hold: 3s", "hold: "+retryHold.String(), 1))
	s.wire = s.lb.Capture("")
	lab.Measure(t, func() []string {
		s.announced()
		s.frozenRouters()
		s.recover()
		return s.misses
	})
	lab.Measure(t, func() []string {
		s.announced()
		s.frozenLocalDaemons(func() {
			s.refusedWithdraw()
			s.refusedAnnounce()
		})
		if len(s.misses) > 0 {
			s.kernel.health.Resume()
			return s.misses
		}
		s.foreignRoute()
		return s.misses
	})
}

type lostWithdrawLab struct {
	*bank
	bgp, kernel *bankService
	wire        *lab.Capture
	quiet       time.Time // when the kernel service was last withdrawn from OSPF
	costChanges int
	misses      []string // missed bounds
}

// freeze suspends processes, at most until the test ends: the failure report needs them running.
func (s *lostWithdrawLab) freeze(n *lab.Node, name string) {
	s.t.Helper()
	s.t.Cleanup(func() { n.Thaw(name) })
	n.Freeze(name)
}

// announced waits for the desired state, and starts a measurement.
func (s *lostWithdrawLab) announced() {
	s.t.Helper()
	for _, svc := range s.services {
		s.waitAnnounced(svc)
		s.settled(svc, true)
	}
	s.misses = nil
}

// recover restores the services after a withdrawal.
func (s *lostWithdrawLab) recover() {
	s.t.Helper()
	for _, svc := range s.services {
		svc.health.Resume()
	}
	for _, svc := range s.services {
		s.waitAnnounced(svc)
	}
}

// frozenRouters freezes both BGP routers, one OSPF router and the local zebra, fails the pools, and thaws the routers 30 s later.
func (s *lostWithdrawLab) frozenRouters() {
	s.t.Helper()
	s.forget(s.bgp)
	s.forget(s.kernel)
	s.wire.Reset()
	s.freeze(s.torFRR, "bgpd")
	s.freeze(s.torBird, "bird")
	s.freeze(s.coreBird, "bird")
	s.freeze(s.lb, "zebra")
	frozen := time.Now()
	s.bgp.health.Stop()
	s.kernel.health.Stop()
	for _, vip := range s.bgp.vips() {
		for _, w := range bankUplinks("bgp") {
			s.wire.Wait("the withdraw of "+vip+" to "+w.router, retryLimit, w.withdraws(vip))
		}
		s.differs(vip, "bgp", false, frozen, announce.Unconfirmed, "withdraw sent, and nothing was heard from the neighbour since")
	}
	for _, vip := range s.kernel.vips() {
		out := s.watches["lb1"][vip].Wait("no longer announced", retryLimit, isDelete).At
		s.judge("pool dies → "+vip+" out of the kernel beside a frozen zebra", out.Sub(frozen), retryBound+2*bankProbe)
		s.differs(vip, "kernel", false, frozen, announce.Leaving,
			"not in the kernel, FRR's OSPF database still has it; zebra does not answer since ")
	}
	for _, vip := range s.bgp.vips() {
		s.differs(vip, "bgp", false, frozen, announce.Unconfirmed, "session lost (hold timer expired")
	}
	time.Sleep(time.Until(frozen.Add(retryFrozen - time.Second)))
	for _, vip := range s.bgp.vips() {
		s.alarmed(vip, "bgp", false, frozen, "session lost (hold timer expired")
		s.still(s.torFRR, vip)
		s.still(s.torBird, vip)
	}
	for _, vip := range s.kernel.vips() {
		s.alarmed(vip, "kernel", false, frozen, "not in the kernel, FRR's OSPF database still has it; zebra does not answer since ")
		s.still(s.coreFRR, vip)
		s.still(s.coreBird, vip)
	}
	time.Sleep(time.Until(frozen.Add(retryFrozen)))
	s.thawRouters()
}

// thawRouters resumes them all and measures the recovery.
func (s *lostWithdrawLab) thawRouters() {
	s.t.Helper()
	last := s.lastEvent()
	back := map[string]time.Time{}
	for _, p := range []struct {
		node *lab.Node
		name string
	}{{s.torFRR, "bgpd"}, {s.torBird, "bird"}, {s.coreBird, "bird"}, {s.lb, "zebra"}} {
		back[p.node.Name] = time.Now()
		p.node.Thaw(p.name)
	}
	s.birdLearns(back["core-bird"]) // first, because it is timed by polling
	for _, vip := range s.bgp.vips() {
		for _, w := range bankUplinks("bgp") {
			s.goneBy(w.router, vip, "the router goes on", back[w.router], retryBound)
		}
	}
	for _, vip := range s.kernel.vips() {
		s.goneBy("core-frr", vip, "zebra goes on", back["lb1"], retryBound)
		// BIRD's first tick runs as it resumes, before it has read a packet.
		s.goneBy("core-bird", vip, "the router goes on", back["core-bird"], retryBirdTick+retryWork)
	}
	s.agreedOn(last, "withdrawn", s.kernel.name+" kernel", "zebra goes on", back["lb1"], retryAcked)
	s.agreed(last, "withdrawn", s.sessions(back["tor-bird"]))
}

// frozenLocalDaemons freezes the local OSPF daemons for 30 s, so that the kernel service's withdrawal is lost, and
// calls meanwhile. OSPF's dead interval removes the route long before the thaw. The routers still hold the old
// LSAs and revive them with the adjacency; that must be only temporary.
func (s *lostWithdrawLab) frozenLocalDaemons(meanwhile func()) {
	s.t.Helper()
	time.Sleep(retrySpacing) // otherwise the withdrawal is deferred, and the dead interval expires first
	s.forget(s.kernel)
	s.freeze(s.lb, "ospfd")
	s.freeze(s.lb, "ospf6d")
	s.freeze(s.lb, "bird")
	frozen := time.Now()
	s.kernel.health.Stop()
	for _, vip := range s.kernel.vips() {
		out := s.watches["lb1"][vip].Wait("no longer announced", retryLimit, isDelete).At
		for _, w := range bankUplinks("kernel") {
			if at := s.watches[w.router][vip].WaitGone(retryLimit).At; at.Before(out) {
				s.misses = append(s.misses, fmt.Sprintf("%s lost %s %v before the withdraw", w.router, vip, out.Sub(at)))
			}
		}
	}
	silent := func(check func(vip, via string, wanted bool, began time.Time, why string)) {
		for i, vip := range s.kernel.vips() {
			check(vip, "kernel", false, frozen, []string{"ospfd", "ospf6d"}[i]+" does not answer since ")
			check(vip, "kernel", false, frozen, "BIRD does not answer since ")
		}
	}
	silent(func(vip, via string, wanted bool, began time.Time, why string) {
		s.differs(vip, via, wanted, began, announce.Leaving, why)
	})
	meanwhile()
	silent(s.alarmed)
	time.Sleep(time.Until(frozen.Add(retryFrozen)))
	last := s.lastEvent()
	back := time.Now()
	s.forget(s.kernel)
	s.lb.Thaw("ospfd")
	s.lb.Thaw("ospf6d")
	s.lb.Thaw("bird")
	s.agreedOn(last, "withdrawn", s.kernel.name+" kernel", "the OSPF daemons go on", back, retryAcked)
	s.adjacent()
	for _, vip := range s.kernel.vips() {
		for _, node := range []string{"core-frr", "core-bird", "branch"} {
			if !s.left(node, vip) {
				s.misses = append(s.misses, fmt.Sprintf("OSPF is back beside rhid → %s is at %s still", vip, node))
				continue
			}
			s.judge(fmt.Sprintf("OSPF is back beside rhid → %s was at %s for", vip, node), s.there(node, vip), retryBound)
		}
	}
	s.quiet = time.Now()
}

// left waits until a node has no route to a VIP, and reports whether that happened. After a machine stall, FRR may
// keep one of its own LSAs that a neighbour returned to it.
func (s *lostWithdrawLab) left(node, vip string) bool {
	s.t.Helper()
	until := time.Now().Add(retryLimit)
	for len(s.Node(node).Kernel(vip)) > 0 {
		if time.Now().After(until) {
			return false
		}
		time.Sleep(10 * time.Millisecond)
	}
	return true
}

// there returns how long a node had a route to a VIP since forget. The route must be gone by now.
func (s *lostWithdrawLab) there(node, vip string) (sum time.Duration) {
	s.t.Helper()
	var since time.Time
	for _, e := range s.watches[node][vip].Events() {
		switch {
		case !isDelete(e):
			since = times.MinNonZero(since, e.At)
		case !since.IsZero():
			sum += e.At.Sub(since)
			since = time.Time{}
		}
	}
	return sum
}

// adjacent waits until lb1's OSPF daemons have learned the network again.
func (s *lostWithdrawLab) adjacent() {
	s.t.Helper()
	s.WaitFor("lb1's FRR having learned the network again", siteUp, func() bool {
		return slices.Contains(s.vias(s.lb, "10.3.0.0/24"), "10.1.3.2") && len(s.lb.Kernel("fd00:3::/64")) == 1
	})
	s.WaitFor("lb1's BIRD having learned the network again", siteUp, func() bool {
		return strings.Contains(s.lb.Must("birdc", "show ospf neighbors o4"), "Full") &&
			strings.Contains(s.lb.Must("birdc", "show ospf neighbors o6"), "Full")
	})
}

// refuse resets the sessions with both BGP routers and refuses new ones: one as if its daemon had exited, the
// other by administrative shutdown.
func (s *lostWithdrawLab) refuse() {
	s.t.Helper()
	s.torFRR.RefuseTCP(179)
	for _, p := range []string{"rhid4", "rhid6"} {
		s.torBird.Must("birdc", "disable", p)
	}
}

// accept undoes refuse, waits for all sessions, and returns when each was established, by neighbour name.
func (s *lostWithdrawLab) accept() map[string]time.Time {
	s.t.Helper()
	began := time.Now()
	s.torFRR.AcceptTCP(179)
	for _, p := range []string{"rhid4", "rhid6"} {
		s.torBird.Must("birdc", "enable", p)
	}
	return s.sessions(began)
}

// sessions waits until rhid has all its sessions after the routers came back.
func (s *lostWithdrawLab) sessions(back time.Time) map[string]time.Time {
	s.t.Helper()
	up := map[string]time.Time{}
	s.WaitFor("all sessions", retryLimit, func() bool {
		for _, n := range s.status().Neighbours {
			if n.Established {
				up[n.Name] = n.Since
			}
		}
		return len(up) == 4
	})
	for _, name := range slices.Sorted(maps.Keys(up)) {
		s.t.Logf("session with %s: %s after the router is back", name, labcluster.Milliseconds(up[name].Sub(back)))
	}
	return up
}

// refusedWithdraw delivers a withdrawal to a router that does not process it, and then resets the session.
func (s *lostWithdrawLab) refusedWithdraw() {
	s.t.Helper()
	s.forget(s.bgp)
	s.wire.Reset()
	s.freeze(s.torFRR, "bgpd")
	began := time.Now()
	s.bgp.health.Stop()
	uplink := bankUplinks("bgp")[0]
	for _, vip := range s.bgp.vips() {
		s.wire.Wait("the withdraw of "+vip+" to tor-frr", retryLimit, uplink.withdraws(vip))
	}
	s.refuse()
	back := time.Now()
	s.torFRR.Thaw("bgpd")
	for _, vip := range s.bgp.vips() {
		s.goneBy("tor-frr", vip, "the session was reset and the router goes on", back, retryBound)
		s.differs(vip, "bgp", false, began, announce.Unconfirmed, "session lost (connection lost")
	}
	for _, vip := range s.bgp.vips() {
		s.alarmed(vip, "bgp", false, began, "session lost (connection lost")
	}
	s.neighboursDown()
	last := s.lastEvent()
	s.forget(s.bgp)
	up := s.accept()
	s.agreed(last, "withdrawn", up)
	for _, vip := range s.bgp.vips() {
		for _, w := range bankUplinks("bgp") {
			if events := s.watches[w.router][vip].Events(); len(events) > 0 {
				s.t.Errorf("%s came back to %s with the session: %+v", vip, w.router, events)
			}
		}
	}
}

// refusedAnnounce restores the pool while no session is up.
func (s *lostWithdrawLab) refusedAnnounce() {
	s.t.Helper()
	s.refuse()
	s.WaitFor("rhid having lost its sessions", retryLimit, func() bool {
		return !slices.ContainsFunc(s.status().Neighbours, func(n control.Neighbour) bool { return n.Established })
	})
	began := time.Now()
	s.bgp.health.Resume()
	for _, vip := range s.bgp.vips() {
		s.differs(vip, "bgp", true, began, announce.Pending, "session not established: ")
	}
	for _, vip := range s.bgp.vips() {
		s.alarmed(vip, "bgp", true, began, "session not established: ")
	}
	s.neighboursDown()
	last := s.lastEvent()
	s.forget(s.bgp)
	up := s.accept()
	for i, vip := range s.bgp.vips() {
		for _, w := range bankUplinks("bgp") {
			name := w.router + []string{"", "-6"}[i]
			s.thereBy(w.router, vip, "the session is there", up[name], retryBound)
		}
	}
	s.agreed(last, "announced", up)
}

// foreignRoute replaces the announcement route with a foreign one.
func (s *lostWithdrawLab) foreignRoute() {
	s.t.Helper()
	vip := s.kernel.vips()[0]
	s.lb.Must("ip", "route", "add", vip, "via", "10.9.1.1", "dev", "eth5", "metric", "10", "proto", "static")
	began := time.Now()
	s.kernel.health.Resume()
	const reason = "protocol static owns a route to 10.255.0.40/32 with metric 10 in table 254"
	var st announce.RouteStatus
	s.WaitFor("the failure in status", retryLimit, func() bool {
		st = s.route(s.status(), vip, "kernel")
		return st.Err != ""
	})
	if !st.Wanted || st.Here || st.Attempts == 0 || st.Differs.Before(began) || !strings.Contains(st.Err, reason) {
		s.t.Errorf("status of %s kernel: %+v", vip, st)
	}
	s.alarmed(vip, "kernel", true, began, reason)
	time.Sleep(time.Until(s.quiet.Add(retrySpacing)))
	last := s.lastEvent()
	s.forget(s.kernel)
	s.awaitAckPhase()
	s.lb.Must("ip", "route", "del", vip, "proto", "static", "metric", "10")
	removed := time.Now()
	s.thereBy("core-frr", vip, "the foreign route went", removed, retryBound)
	s.thereBy("branch", vip, "the foreign route went", removed, retryBound)
	s.thereBy("core-bird", vip, "the foreign route went", removed, retryBound+retryBirdTick)
	s.agreedOn(last, "announced", s.kernel.name+" kernel", "the foreign route went", removed, retryBound)
}

// awaitAckPhase returns halfway between two runs of core-frr's acknowledgement timer. The status must wait
// for the next run, so a change just after one would leave rhid no part of the bound.
func (s *lostWithdrawLab) awaitAckPhase() {
	s.t.Helper()
	const period = time.Second
	s.wire.Reset()
	s.costChanges++ // any new LSA will do
	s.lb.Must("vtysh", "-c", "configure terminal", "-c", "interface eth3", "-c", fmt.Sprint("ip ospf cost ", 10+s.costChanges))
	acked := s.wire.Wait("core-frr's acknowledgement", retryLimit, func(e lab.Event) bool {
		return e.Kind == lab.OSPFAck && !e.Sent && e.Iface == "eth3" && e.Src.Addr().Is4()
	})
	time.Sleep(time.Until(acked.At.Add(period / 2)))
}
