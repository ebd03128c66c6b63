package daemons

import (
	"slices"
	"testing"
	"time"
)

// rests lets time pass in which nothing may move.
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

// A host that is refused is tried again now and then. Meanwhile the holder that
// goes on has no more room than before, so that nothing else moves to it and back.
func TestTriesOfARefusedHostMoveNothingElse(t *testing.T) {
	play(t, Shape{Nodes: 5, Sites: 2, Services: 2, Announcers: 2, Apart: true, Failback: "auto", Capacity: 1, Far: true}, func(s *stage) {
		s.do(refuse("n3"))
		time.Sleep(rest)
		s.rests(time.Minute)
	})
}

// The order is turned round slowly, host by host: those that have it already wait
// in vain for its new first. Once that one is in the routers, none of them takes
// the service from it because of that.
func TestLateSuccessorKeepsTheService(t *testing.T) {
	play(t, Shape{Nodes: 6, Sites: 1, Services: 1, Announcers: 1, Failback: "auto", Far: true}, func(s *stage) {
		f := s.file.clone()
		slices.Reverse(f.orders["s0"])
		s.hostByHost(f, 2*handover)
		s.after(0, "s0", "n5")
		s.rests(time.Minute)
	})
}

// Both hosts have lost their uplink, the first in the order before the other:
// nothing is gained by moving the service back to it.
func TestActiveNodeStaysWhereTheOtherIsNoBetter(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		s.do(func(w *harness) { w.failCheck(uplink, true, "n0") })
		s.after(detection, "s0", "n1")
		s.do(func(w *harness) { w.failCheck(uplink, true, "n1") })
		s.rests(time.Minute)
	})
}

// A host has lost its routers for good, and nobody tells it of routes any more. It
// took the other, which went on alone, for one that is refused, and said so to people.
func TestHostWithoutRoutersKnowsNothingAgainstTheOther(t *testing.T) {
	shape := two("auto")
	shape.Announcers = 2
	play(t, shape, func(s *stage) {
		time.Sleep(100 * time.Millisecond) // its daemon hears of routes before it looks at sessions
		s.do(lose("n1"))
		time.Sleep(calm)
		s.agreed()
	})
}

// A host lost its routers, and said first that its route was not out, and then why. The
// other, which had seen that and taken over, changed its route there and back meanwhile:
// enough for route dampening to suppress it, with nobody else left.
func TestWhoTakesOverChangesItsRouteNoMore(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		time.Sleep(100 * time.Millisecond) // between two looks at the sessions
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

// Two hosts hear the others and are not heard. Others' gossip called those alive again and
// again, and each time the ranks of the two changed, for half a minute.
func TestRanksRestAfterAOneWayCut(t *testing.T) {
	shape := Shape{Nodes: 5, Sites: 1, Services: 1, Failback: "auto", Far: true, Delay: 43 * time.Millisecond, Loss: 0.02}
	play(t, shape, func(s *stage) {
		s.cut([]string{"n1", "n3"}, []string{"n0", "n2", "n4"}, false, true)
		time.Sleep(detection + witnessHold)
		s.Locked(func() { clear(s.routes.changed) })
		time.Sleep(farewells)
		s.Locked(func() {
			for of, n := range s.routes.changed {
				if n > 2 { // once for each whose death was found out late
					s.t.Errorf("%v changed its route %d times", of, n)
				}
			}
		})
	})
}

// The servers of one site are dead, and the service is kept where all are. It was kept
// in that site too, whose branches found nothing, though the other site's hosts serve.
func TestDeadSiteLeavesItsBranchesToTheOther(t *testing.T) {
	play(t, Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 1, PerSite: true, Failback: "auto", Keep: true}, func(s *stage) {
		s.after(0, "s0", "n0", "n2")
		s.do(fails("n2", "n3"))
		s.after(drainTime+detection, "s0", "n0")
		s.do(fails("n0", "n1")) // now all are: the site that serves last goes on
		s.after(calm, "s0", "n0")
		s.do(works("n3"))
		s.after(drainTime+detection, "s0", "n3")
	})
}

// The servers of a host are dead, and the other of its site has no router: the first went
// on for ever, though the other site serves.
func TestDeadActiveNodeLeavesWhereOnlyTheOtherSiteServes(t *testing.T) {
	play(t, Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 2, PerSite: true, Failback: "manual", Keep: true}, func(s *stage) {
		s.do(lose("n1"))
		time.Sleep(detection)
		s.do(fails("n0"))
		s.after(calm, "s0", "n2", "n3")
	})
}

// All servers die with the first host, and it comes back while the second takes over. Both
// went on for ever: the first waited to see the other's route, which its own hid.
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
