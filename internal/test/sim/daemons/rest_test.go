package daemons

import (
	"slices"
	"testing"
	"time"
)

// rests sleeps for d, and expects no service to move.
func (s *stage) rests(d time.Duration) {
	s.t.Helper()
	before := map[string]int{}
	for _, unit := range s.shape.units() {
		before[unit] = s.moves(unit)
	}
	time.Sleep(d)
	for unit, n := range before {
		if now := s.moves(unit); now != n {
			s.t.Errorf("%s moved %d times in %s, though nothing happens", unit, now-n, d)
		}
	}
}

// A refused node is retried periodically. That must not free capacity on the node that still announces, or other
// services would move there and back.
func TestRetriesOfRefusedNodeMoveNoOtherService(t *testing.T) {
	play(t, Shape{Nodes: 5, Sites: 2, Services: 2, Announcers: 2, Apart: true, Failback: "auto", Capacity: 1, Far: true}, func(s *stage) {
		s.do(refuse("n3"))
		time.Sleep(rest)
		s.rests(time.Minute)
	})
}

// The order is reversed by a slow rolling reload, so the early nodes time out waiting for the new first node. Once its
// route is exported, they must not take the service from it.
func TestLateSuccessorKeepsTheService(t *testing.T) {
	play(t, Shape{Nodes: 6, Sites: 1, Services: 1, Announcers: 1, Failback: "auto", Far: true}, func(s *stage) {
		f := s.file.clone()
		slices.Reverse(f.orders["s0"])
		s.rollingReload(f, 2*handover)
		s.after(0, "s0", "n5")
		s.rests(time.Minute)
	})
}

// Both nodes lose their uplink, the preferred one first. Moving the service back to it would gain nothing.
func TestActiveNodeStaysWhereTheOtherIsNoBetter(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		s.do(func(w *harness) { w.failCheck(uplink, true, "n0") })
		s.after(detection, "s0", "n1")
		s.do(func(w *harness) { w.failCheck(uplink, true, "n1") })
		s.rests(time.Minute)
	})
}

// A node without sessions receives no routes. It must not conclude that the other node's route is refused.
func TestNodeWithoutSessionsDoesNotDoubtPeerRoute(t *testing.T) {
	shape := two("auto")
	shape.Announcers = 2
	play(t, shape, func(s *stage) {
		time.Sleep(100 * time.Millisecond) // its daemon sees the route change before it polls the sessions
		s.do(lose("n1"))
		time.Sleep(calm)
		s.checkAgreement()
	})
}

// A node that loses its sessions gossips first that its route is gone, and then why. Its successor must not change its
// route in between: route dampening could suppress the only route left.
func TestSuccessorAnnouncesOnce(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		time.Sleep(100 * time.Millisecond) // between two polls of the sessions
		s.Locked(func() { clear(s.routes.changed) })
		s.do(lose("n0"))
		s.after(calm, "s0", "n1")
		s.Locked(func() {
			if n := s.routes.changed[[2]string{"n1", "s0"}]; n != 1 {
				s.t.Errorf("n1 changed its route %d times", n)
			}
		})
	})
}

// Two nodes receive gossip, but theirs is dropped. Third-party gossip must not keep reviving their peers and changing their ranks.
func TestRanksSettleAfterOneWayPartition(t *testing.T) {
	shape := Shape{Nodes: 5, Sites: 1, Services: 1, Failback: "auto", Far: true, Delay: 43 * time.Millisecond, Loss: 0.02}
	play(t, shape, func(s *stage) {
		s.cut([]string{"n1", "n3"}, []string{"n0", "n2", "n4"}, false, true)
		time.Sleep(detection + witnessHold)
		s.Locked(func() { clear(s.routes.changed) })
		time.Sleep(gossipToDead)
		s.Locked(func() {
			for of, n := range s.routes.changed {
				if n > 2 { // once for each peer whose loss is detected late
					s.t.Errorf("%v changed its route %d times", of, n)
				}
			}
		})
	})
}

// With all_down: keep, a site whose servers have failed withdraws while the other site can serve.
func TestDeadSiteLeavesItsBranchesToTheOther(t *testing.T) {
	play(t, Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 1, PerSite: true, Failback: "auto", Keep: true}, func(s *stage) {
		s.after(0, "s0", "n0", "n2")
		s.do(fails("n2", "n3"))
		s.after(drainTime+detection, "s0", "n0")
		s.do(fails("n0", "n1")) // all have failed: the site that served last keeps announcing
		s.after(calm, "s0", "n0")
		s.do(works("n3"))
		s.after(drainTime+detection, "s0", "n3")
	})
}

// A node's servers fail and its site's other node has no session. With all_down: keep, it must still withdraw, because
// the other site serves.
func TestDeadActiveNodeLeavesWhereOnlyTheOtherSiteServes(t *testing.T) {
	play(t, Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 2, PerSite: true, Failback: "manual", Keep: true}, func(s *stage) {
		s.do(lose("n1"))
		time.Sleep(detection)
		s.do(fails("n0"))
		s.after(calm, "s0", "n2", "n3")
	})
}

// All servers fail as the first node crashes, and it restarts while the second takes over. Only one may keep
// announcing, although the first node's route hides the second's.
func TestKeptServiceHasOneActiveNodeAfterARestart(t *testing.T) {
	shape := Shape{Nodes: 3, Sites: 1, Services: 1, Announcers: 1, Failback: "auto", Keep: true, Far: true, Delay: 100 * time.Millisecond}
	for off := 200 * time.Millisecond; off < 300*time.Millisecond; off += 10 * time.Millisecond {
		play(t, shape, func(s *stage) {
			s.kill("n0")
			s.do(fails(s.names...))
			time.Sleep(off)
			s.start("n0", false)
			time.Sleep(calm)
			s.Locked(func() {
				if got := s.announcers("s0"); len(got) != 1 {
					t.Errorf("back after %s: announced by %v", off, got)
				}
			})
		})
	}
}
