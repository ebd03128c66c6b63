package daemons

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/api/control"
)

// stage is a harness with assertions.
type stage struct {
	*harness
	t *testing.T
}

// play runs a scene in a world whose hosts have all started; the invariants
// are checked throughout.
func play(t *testing.T, s Shape, scene func(*stage)) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		w := newHarness(t, s, 1)
		for _, n := range w.names {
			w.start(n, false)
		}
		time.Sleep(5 * settle) // past every node's start-up period
		scene(&stage{w, t})
		w.driver.close()
		for _, b := range w.Broken() {
			t.Error(b)
		}
		if t.Failed() {
			t.Logf("\n%s", w.Trace())
		}
	})
}

// after sleeps for d, and then expects these nodes to announce the service, best first.
func (s *stage) after(d time.Duration, service string, want ...string) {
	s.t.Helper()
	time.Sleep(d)
	var got []string
	s.Locked(func() { got = s.ranked(service) })
	if !slices.Equal(got, want) {
		s.t.Errorf("at %s %s is announced by %v, want %v", time.Since(s.began), service, got, want)
	}
}

func (s *stage) do(steps ...func(*harness)) {
	for _, f := range steps {
		f(s.harness)
	}
}

// moves returns how often a service's announcers have changed.
func (s *stage) moves(service string) (moves int) {
	s.Locked(func() { moves = s.routes.moves[service] })
	return moves
}

// wantPreview checks which nodes a reload preview on n predicts for s0.
func (s *stage) wantPreview(n string, f *file, want ...string) {
	s.t.Helper()
	h := s.nodes[n]
	s.Locked(func() { h.file = f })
	s.driver.writeConfig(n, f.text())
	o, err := h.daemon.Preview(s.t.Context(), "")
	if s.must(err); !slices.Equal(o.Services[0].After, want) {
		s.t.Errorf("%s foresees %v, want %v", n, o.Services[0], want)
	}
}

func two(mode string) Shape {
	return Shape{Nodes: 2, Sites: 1, Services: 1, Announcers: 1, Failback: mode, Far: true}
}

func lose(n string) func(*harness)   { return func(w *harness) { w.link(n, false, false, 0, 1) } }
func regain(n string) func(*harness) { return func(w *harness) { w.link(n, true, false, 0, 1) } }
func refuse(n string) func(*harness) { return func(w *harness) { w.link(n, true, true, 0, 1) } }
func drain(n string) func(*harness)  { return intent("drain", "node:"+n, "", 0) }
func pin(n string) func(*harness)    { return intent("pin", "service:s0", n, 0) }
func fails(ns ...string) func(*harness) {
	return func(w *harness) { w.failCheck("s0", true, ns...) }
}
func works(ns ...string) func(*harness) {
	return func(w *harness) { w.failCheck("s0", false, ns...) }
}

var freeze = intent("freeze", "cluster", "", 0)

// A healthy standby takes over from an active node that has lost its sessions, in every fail-back mode and during a freeze.
func TestActiveNodeWithoutRoutersIsReplaced(t *testing.T) {
	for _, mode := range []string{"manual", "auto", "never"} {
		t.Run(mode, func(t *testing.T) {
			shape := two(mode)
			shape.Blind = true // without reflection, the standby cannot see that the route is gone
			play(t, shape, func(s *stage) {
				s.after(0, "s0", "n0")
				s.do(lose("n0"))
				s.after(detection, "s0", "n1")
			})
		})
	}
	t.Run("frozen", func(t *testing.T) {
		shape := two("auto")
		shape.Blind = true
		play(t, shape, func(s *stage) {
			s.do(freeze, lose("n0"))
			s.after(detection, "s0", "n1")
		})
	})
}

func TestDrainedActiveNodeStaysWhereTheOtherHasNoRouter(t *testing.T) {
	play(t, two("manual"), func(s *stage) {
		s.do(fails("n0"))
		s.after(detection, "s0", "n1")
		s.do(works("n0"), lose("n0"), drain("n1"))
		s.after(calm, "s0", "n1")
	})
}

func TestDrainReachesANodeInHoldDown(t *testing.T) {
	play(t, two("manual"), func(s *stage) {
		s.do(drain("n0"))
		s.after(detection, "s0", "n1")
	})
}

func TestLinkOfEffectStandbyReachesANodeInHoldDown(t *testing.T) {
	play(t, two("manual"), func(s *stage) {
		s.do(func(w *harness) { w.failCheck(uplink, true, "n0") })
		s.after(detection, "s0", "n1")
	})
}

func TestSwitchToNodeThatCannotExport(t *testing.T) {
	for name, broken := range map[string]func(*harness){"refused": refuse("n1"), "no session": lose("n1")} {
		t.Run(name, func(t *testing.T) {
			play(t, two("auto"), func(s *stage) {
				before := s.moves("s0")
				s.do(broken, pin("n1"))
				s.after(time.Minute, "s0", "n0")
				if n := s.moves("s0") - before; n > 0 {
					t.Errorf("%d moves", n)
				}
			})
		})
	}
}

func TestFailbackToNodeThatCannotExport(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		s.do(fails("n0"))
		s.after(detection, "s0", "n1")
		s.do(refuse("n0"), works("n0"))
		s.after(time.Minute, "s0", "n1")
	})
}

func TestSlowRollingOrderChange(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		f := s.file.clone()
		slices.Reverse(f.orders["s0"])
		s.rollingReload(f, 30*time.Second)
		s.after(calm, "s0", "n1")
	})
}

// A drain is set and expires while one node is down. That node must not apply it when it returns.
func TestExpiredDrainIsNotRevived(t *testing.T) {
	shape := two("auto")
	for _, delay := range []time.Duration{0, 50 * time.Millisecond} {
		shape.Delay = delay
		t.Run(delay.String(), func(t *testing.T) {
			play(t, shape, func(s *stage) {
				s.kill("n1")
				intent("drain", "node:n0", "", 2*time.Minute)(s.harness)
				time.Sleep(4 * time.Minute)
				s.start("n1", false)
				s.after(calm, "s0", "n0")
				s.checkNoStaleOverrides()
			})
		})
	}
}

// A node restarts with its clock off by an hour. Once it reaches a peer, its drain is neither lost nor extended.
func TestDrainSurvivesAWrongClock(t *testing.T) {
	for _, skew := range []time.Duration{time.Hour, -time.Hour} {
		t.Run(skew.String(), func(t *testing.T) {
			play(t, two("auto"), func(s *stage) {
				intent("drain", "node:n0", "", 3*time.Minute)(s.harness)
				s.after(time.Minute, "s0", "n1")
				s.kill("n0")
				s.Locked(func() { s.nodes["n0"].skew = skew })
				s.start("n0", false)
				s.after(time.Minute, "s0", "n1") // still drained
				time.Sleep(time.Minute)
				s.after(calm, "s0", "n0")
				s.checkNoStaleOverrides()
			})
		})
	}
}

func TestHandoverRestartsForNextSuccessor(t *testing.T) {
	play(t, Shape{Nodes: 3, Sites: 1, Services: 1, Announcers: 1, Failback: "auto"}, func(s *stage) {
		s.do(refuse("n1"), drain("n0"))
		time.Sleep(handover - 200*time.Millisecond)
		s.kill("n1")
		s.after(detection, "s0", "n2")
	})
}

func TestReloadThatTakesTheActiveNodeOutOfTheOrder(t *testing.T) {
	play(t, Shape{Nodes: 3, Sites: 1, Services: 1, Announcers: 1, Failback: "auto"}, func(s *stage) {
		f := s.file.clone()
		f.orders["s0"] = []string{"n1", "n2"}
		s.wantPreview("n0", f, "n1")
		s.rollingReload(f, 2*time.Second)
		s.after(calm, "s0", "n1")
	})
}

func TestDrainWhereAllAnnounce(t *testing.T) {
	for _, k := range []int{0, 2} {
		t.Run(fmt.Sprint(k), func(t *testing.T) {
			shape := two("auto")
			shape.Announcers = k
			play(t, shape, func(s *stage) {
				s.after(0, "s0", "n0", "n1")
				s.do(drain("n0"))
				s.after(drainTime+detection, "s0", "n1")
			})
		})
	}
	t.Run("site", func(t *testing.T) {
		play(t, Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 1, PerSite: true, Failback: "auto"}, func(s *stage) {
			s.after(0, "s0", "n0", "n2")
			s.do(intent("drain", "site:A", "", 0))
			s.after(drainTime+detection, "s0", "n2")
		})
	})
}

// A site is drained. Its own routes hide the other site's, so the missing reflection must not count as evidence against that site.
func TestDrainedSiteTrustsTheOther(t *testing.T) {
	play(t, Shape{Nodes: 3, Sites: 2, Services: 2, Announcers: 0, PerSite: true, Failback: "manual", Keep: true}, func(s *stage) {
		s.do(intent("drain", "site:A", "", 0))
		s.after(drainTime+detection, "s0", "n2")
		s.after(calm, "s0", "n2")
	})
}

func TestDrainOfAServiceThatIsKeptOrBraked(t *testing.T) {
	for name, shape := range map[string]Shape{
		"keep":  {Nodes: 2, Sites: 1, Services: 1, Announcers: 1, Failback: "auto", Keep: true},
		"brake": {Nodes: 2, Sites: 1, Services: 3, Announcers: 1, Failback: "auto", Brake: 1},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, shape, func(s *stage) {
				s.failCheck("s2", true, s.names...) // uses up max_withdrawals
				time.Sleep(detection)
				s.do(fails("n1", "n0"))
				s.after(detection, "s0", "n0")
				s.do(intent("drain", "service:s0", "", 0))
				s.after(drainTime+detection, "s0")
			})
		})
	}
}

func TestDrainTimeLongerThanHandoverTimeout(t *testing.T) {
	shape := two("auto")
	shape.DrainTime = 3 * handover
	play(t, shape, func(s *stage) {
		s.do(drain("n0"))
		s.after(3*handover-time.Second, "s0", "n1", "n0")
		s.after(detection, "s0", "n1")
	})
}

// With two announcers, a recovered node ranks second for the length of its hold-down.
func TestNodeThatComesBackAmongTwoAnnouncers(t *testing.T) {
	for _, mode := range []string{"manual", "never", "auto"} {
		t.Run(mode, func(t *testing.T) {
			shape := two(mode)
			shape.Announcers = 2
			play(t, shape, func(s *stage) {
				s.do(fails("n0"))
				s.after(detection, "s0", "n1")
				s.do(works("n0"))
				s.after(failback/2, "s0", "n1", "n0")
				if mode == "auto" {
					s.after(failback, "s0", "n0", "n1")
				} else {
					s.after(calm, "s0", "n1", "n0")
				}
			})
		})
	}
}

func TestFlappingSessionsAreDamped(t *testing.T) {
	shape := two("auto")
	shape.Damped = true
	play(t, shape, func(s *stage) {
		before := s.moves("s0")
		for range 12 {
			s.do(lose("n0"))
			time.Sleep(4 * time.Second)
			s.do(regain("n0"))
			time.Sleep(4 * time.Second)
		}
		s.after(0, "s0", "n1")
		if n := s.moves("s0") - before; n > 2 {
			t.Errorf("%d moves in 96 s", n)
		}
	})
}

// Five seconds of gossip isolation cause no fail-back in the modes manual and never.
func TestIsolationCausesNoFailback(t *testing.T) {
	for _, mode := range []string{"manual", "never"} {
		t.Run(mode, func(t *testing.T) {
			shape := two(mode)
			shape.Blind = true
			play(t, shape, func(s *stage) {
				s.do(fails("n0"))
				s.after(detection, "s0", "n1")
				s.do(works("n0"))
				s.after(failback, "s0", "n1")
				s.cut([]string{"n0"}, []string{"n1"}, true, true)
				time.Sleep(5 * time.Second)
				s.cut([]string{"n0"}, []string{"n1"}, true, false)
				s.after(calm, "s0", "n1")
			})
		})
	}
}

func TestFreezeMovesNothingItself(t *testing.T) {
	shape := two("manual")
	shape.Announcers = 2
	play(t, shape, func(s *stage) {
		s.do(fails("n0"))
		s.after(detection, "s0", "n1")
		s.do(works("n0"))
		s.after(failback, "s0", "n1", "n0")
		s.do(freeze)
		s.after(failback, "s0", "n1", "n0")
	})
}

// During a freeze, one of two announcers loses its route. The other takes rank 0 and keeps it: a rank change that has
// not been read back yet is not a lost route.
func TestFrozenRanksDoNotOscillate(t *testing.T) {
	shape := two("never")
	shape.Announcers = 2
	play(t, shape, func(s *stage) {
		s.do(freeze, func(w *harness) { w.hangSpeaker("n0", true) })
		time.Sleep(rest)
		s.Locked(func() {
			if n := s.routes.changed[[2]string{"n1", "s0"}]; n > maxRouteChanges {
				t.Errorf("n1 changed its route %d times", n)
			}
		})
		s.after(0, "s0", "n1")
	})
}

func TestKeptServiceStaysOnNodeWithRoute(t *testing.T) {
	shape := Shape{Nodes: 2, Sites: 1, Services: 1, Announcers: 2, Failback: "auto", Keep: true}
	play(t, shape, func(s *stage) {
		s.do(lose("n0"), fails("n0", "n1"))
		s.after(detection, "s0", "n1")
	})
	t.Run("after its restart", func(t *testing.T) {
		play(t, shape, func(s *stage) {
			s.do(fails("n1"))
			time.Sleep(detection)
			s.do(fails("n0"))
			s.after(detection, "s0", "n0")
			s.kill("n0")
			s.start("n0", false)
			s.after(settle+detection, "s0", "n0")
			s.stop("n0")
			time.Sleep(stopTimeout)
			s.start("n0", false)
			s.after(settle+detection, "s0", "n0")
		})
	})
}

// All servers fail, and the nodes notice at different times. With all_down: keep, the routers always have a route.
func TestAllServersDieAndTheLastActiveNodeStays(t *testing.T) {
	for first, delay := range map[string]time.Duration{"n0": 0, "n1": 30 * time.Millisecond, "n3": 2 * time.Millisecond} {
		t.Run(first+" finds out first, "+delay.String(), func(t *testing.T) {
			play(t, Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 1, Failback: "auto", Keep: true, Far: true, Delay: delay}, func(s *stage) {
				s.do(fails(first))
				time.Sleep(delay)
				for _, n := range s.names {
					s.do(fails(n))
					time.Sleep(15 * time.Millisecond)
				}
				time.Sleep(calm)
				s.Locked(func() {
					if got := s.announcers("s0"); len(got) != 1 {
						t.Errorf("announced by %v", got)
					}
				})
			})
		})
	}
}

// Several announcers notice at the same instant that the servers have failed. With all_down: keep, they must not all
// withdraw and rely on each other.
func TestAllServersDieWhereAllAnnounce(t *testing.T) {
	for _, k := range []int{2, 0} {
		t.Run(fmt.Sprint(k), func(t *testing.T) {
			all := Shape{Nodes: 4, Sites: 1, Services: 1, Announcers: k, Failback: "manual", Keep: true, Far: true, Delay: 49 * time.Millisecond}
			play(t, all, func(s *stage) {
				s.do(fails(s.names...))
				time.Sleep(calm)
				s.Locked(func() {
					if got := s.announcers("s0"); len(got) != 1 {
						t.Errorf("announced by %v", got)
					}
				})
			})
		})
	}
}

func TestLaterOverrideWins(t *testing.T) {
	for name, commands := range map[string][]func(*harness){
		"pin, then drain":    {pin("n0"), drain("n0")},
		"freeze, then drain": {freeze, drain("n0")},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, two("auto"), func(s *stage) {
				for _, command := range commands {
					s.do(command)
					time.Sleep(time.Second)
				}
				s.after(detection, "s0", "n1")
			})
		})
	}
}

func TestReloadThatAddsACheckMovesNothing(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		before := s.moves("s0")
		f := s.file.clone()
		f.checks["s0"]++
		s.rollingReload(f, time.Second)
		s.after(calm, "s0", "n0")
		if s.moves("s0") != before {
			t.Error("it moved")
		}
	})
}

// A stopping node waits for the successor in its own site.
func TestStopWaitsForSuccessorInSameSite(t *testing.T) {
	play(t, Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 1, PerSite: true, Failback: "auto"}, func(s *stage) {
		s.do(refuse("n1"))
		s.stop("n0")
		s.after(drainTime+time.Second, "s0", "n0", "n2") // n1's route is refused, so n0 keeps its route and its rank
		s.do(regain("n1"))
		s.after(stopTimeout, "s0", "n1", "n2")
	})
}

// A reload may remove a standby from the order of its only service, and another may add it back.
func TestReloadThatTakesAStandbysLastService(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		f := s.file.clone()
		f.orders["s0"] = []string{"n0"}
		s.rollingReload(f, time.Second)
		s.do(fails("n0"))
		s.after(detection, "s0")
		f = f.clone()
		f.orders["s0"] = []string{"n0", "n1"}
		s.rollingReload(f, time.Second)
		s.after(detection, "s0", "n1")
	})
}

// A reload that would leave a served service without an able node is refused, and the old configuration stays.
func TestReloadWithoutAbleNodeIsRefused(t *testing.T) {
	play(t, Shape{Nodes: 3, Sites: 1, Services: 2, Announcers: 1, Failback: "auto"}, func(s *stage) {
		s.kill("n2")
		s.after(detection, "s0", "n0")
		f := s.file.clone()
		f.orders["s0"] = []string{"n2"}
		for _, n := range []string{"n0", "n1"} {
			h := s.nodes[n]
			s.Locked(func() { h.file = f })
			s.driver.writeConfig(n, f.text())
			_, previewErr := h.daemon.Preview(s.t.Context(), "")
			_, reloadErr := h.daemon.ReloadWith(s.t.Context(), control.ReloadRequest{})
			for _, err := range []error{previewErr, reloadErr} {
				if err == nil || !strings.Contains(err.Error(), "none of n2 is up and able to serve it") {
					t.Errorf("%s: %v", n, err)
				}
			}
		}
		s.after(calm, "s0", "n0")
		s.file = f
		s.reload("n0") // forced: the active node still keeps announcing
		s.after(calm, "s0", "n0")
	})
}

// A total outage raises an alarm and logs an error on every node of the order.
func TestTotalOutageIsAnAlarmEverywhere(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		codes := func(n string) string {
			st, err := s.nodes[n].daemon.Status(s.t.Context())
			s.must(err)
			var out []string
			for _, a := range st.Alarms {
				if a.What == "s0" {
					out = append(out, a.Code)
				}
			}
			return strings.Join(out, " ")
		}
		s.do(fails("n0", "n1"))
		s.after(detection, "s0")
		for _, n := range s.names {
			if got := codes(n); got != "no-holder" {
				t.Errorf("alarms of %s: %q", n, got)
			}
		}
		s.Locked(func() {
			if got := strings.Count(s.Trace(), "ERROR: no-holder s0"); got != 2 {
				t.Errorf("%d errors in the logs, want one on each host", got)
			}
		})
		s.do(works("n0"))
		s.after(detection, "s0", "n0")
		for _, n := range s.names {
			if got := codes(n); strings.Contains(got, "no-holder") {
				t.Errorf("alarms of %s when it is over: %q", n, got)
			}
		}
	})
}

// A stopping node whose only successors are drained waits for their routes, not just for their election.
func TestStopWaitsForADrainedSuccessor(t *testing.T) {
	shape := Shape{Nodes: 3, Sites: 2, Services: 1, Announcers: 1, PerSite: true, Failback: "auto", Far: true}
	play(t, shape, func(s *stage) {
		s.do(drain("n2"))
		s.after(detection, "s0", "n0")
		s.do(func(w *harness) { w.hangSpeaker("n0", true) })
		time.Sleep(300 * time.Millisecond)
		s.stop("n1")
		s.after(stopTimeout, "s0", "n2")
	})
}

// With failback never, the active node loses its route and another takes over. That one must not hand the service back
// while the first still gossips that it is active.
func TestNodeWithoutRouteIsNotReportedActive(t *testing.T) {
	shape := Shape{Nodes: 3, Sites: 1, Services: 2, Announcers: 1, PerSite: true, Failback: "never", Far: true}
	both := filter(steps(shape), func(x step) bool {
		return (x.kind == "reload" && x.of == "s1") || (x.kind == "export" && x.of == "n1" && x.ends == "")
	})
	slices.SortFunc(both, func(a, b step) int { return -strings.Compare(a.kind, b.kind) })
	broken, trace := run(t, shape, 42817, both, []time.Duration{300 * time.Millisecond, 6 * time.Second})
	if len(both) != 2 || len(broken) > 0 {
		t.Errorf("%s\n%s", strings.Join(broken, "\n"), trace)
	}
}

// A healthy standby on the same routers takes over from a kept route, although it cannot hear of the failure.
func TestKeptRouteYieldsInGossipPartition(t *testing.T) {
	for _, blind := range []bool{false, true} {
		shape := Shape{Nodes: 2, Sites: 2, Services: 1, Announcers: 1, Failback: "manual", Keep: true, Probes: true, Blind: blind}
		play(t, shape, func(s *stage) {
			s.cut([]string{"n0"}, []string{"n1"}, true, true)
			s.do(fails("n0"))
			s.after(detection, "s0", "n1", "n0")
		})
	}
}
