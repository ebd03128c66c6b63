package daemons

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/test/sim/seeds"
)

const shiftEvery = 4 * time.Second

// shares are percentages of new connections, by node.
type shares map[string]int

func shiftIntent(to string, percent, step int) control.Intent {
	i := control.Intent{Kind: control.KindShift, Subject: "service:s0", Arg: to, Percent: &percent}
	if step > 0 {
		i.Step = step
		i.Every = checks.Millis(shiftEvery)
	}
	return i
}

func shiftTo(to string, percent, step int) func(*harness) {
	return func(w *harness) { w.command(shiftIntent(to, percent, step)) }
}

// routedShares is how routers with weighted multipath would divide the traffic.
func (w *harness) routedShares(unit string) shares {
	weights := shares{}
	w.Locked(func() {
		routes := w.vip(unit).Routes()
		for _, route := range routes {
			if route.Attrs.Metric == routes[0].Attrs.Metric {
				weights[route.Origin] = int(route.Attrs.Bandwidth)
			}
		}
	})
	total := 0
	even := false
	for _, weight := range weights {
		total += weight
		even = even || weight == 0
	}
	for node, weight := range weights {
		if weights[node] = 100 / len(weights); !even {
			weights[node] = 100 * weight / total
		}
	}
	return weights
}

func (s *stage) wantShares(after time.Duration, want shares) {
	s.t.Helper()
	time.Sleep(after)
	if got := s.routedShares("s0"); !maps.Equal(got, want) {
		s.t.Errorf("at %s the shares are %v, want %v", time.Since(s.began), got, want)
	}
}

func shiftShape() Shape {
	return Shape{Nodes: 3, Sites: 1, Services: 1, Announcers: 1, Failback: "auto", Probes: true, Delay: 20 * time.Millisecond}
}

func TestShiftStepsUpAndDown(t *testing.T) {
	play(t, shiftShape(), func(s *stage) {
		s.intend("n1", shiftIntent("n2", 100, 30))
		for range 200 {
			if time.Sleep(5 * time.Millisecond); s.routedShares("s0")["n2"] > 30 {
				t.Error("the target announced before the active node had a weight")
			}
		}
		s.kill("n1") // it took the command
		s.wantShares(0, shares{"n0": 70, "n2": 30})
		s.wantShares(shiftEvery, shares{"n0": 40, "n2": 60})
		s.do(intent("freeze", "cluster", "", 0))
		s.wantShares(calm, shares{"n0": 40, "n2": 60})
		s.do(clearOverride("freeze", "cluster"))
		s.wantShares(shiftEvery+time.Second, shares{"n0": 10, "n2": 90})
		s.after(calm, "s0", "n2")
		s.do(shiftTo("n2", 0, 60))
		s.wantShares(time.Second, shares{"n0": 60, "n2": 40})
		s.after(calm, "s0", "n0")
		s.do(fails("n0")) // 0 % yields to the availability guarantee
		s.after(detection, "s0", "n2")
	})
}

func TestShiftEndsForGood(t *testing.T) {
	for name, tt := range map[string]struct{ event, recovery func(*harness) }{
		"check fails":   {fails("n1"), works("n1")},
		"target dies":   {func(w *harness) { w.kill("n1") }, func(w *harness) { w.start("n1", false) }},
		"quick restart": {func(w *harness) { w.kill("n1"); w.start("n1", false) }, works("n1")},
		"sessions lost": {lose("n1"), func(w *harness) { w.link("n1", true, false, 0, 1) }},
		"degraded":      {func(w *harness) { w.failCheck(uplink, true, "n1") }, func(w *harness) { w.failCheck(uplink, false, "n1") }},
		"drain":         {drain("n1"), clearOverride("drain", "node:n1")},
		"later pin":     {intent("pin", "service:s0", "n0", calm), works("n1")},
		"switch --auto": {clearOverride("pin", "service:s0"), works("n1")},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, shiftShape(), func(s *stage) {
				s.do(shiftTo("n1", 30, 0))
				s.wantShares(calm, shares{"n0": 70, "n1": 30})
				s.do(tt.event)
				s.wantShares(time.Second/2, shares{"n0": 100})
				time.Sleep(detection)
				s.do(tt.recovery)
				s.after(rest, "s0", "n0")
				if left := s.status("n2").Cluster.Intents; len(left) > 0 {
					t.Errorf("still in force: %+v", left)
				}
			})
		})
	}
}

func TestShiftOutlivesOtherNodes(t *testing.T) {
	play(t, shiftShape(), func(s *stage) {
		s.do(shiftTo("n1", 30, 0))
		for _, isolated := range []bool{true, false} {
			s.cut([]string{"n2"}, []string{"n0", "n1"}, true, isolated)
			time.Sleep(rest)
		}
		s.wantShares(0, shares{"n0": 70, "n1": 30})
		s.do(drain("n0"))
		s.wantShares(detection, shares{"n2": 70, "n1": 30})
		s.do(fails("n2"))
		s.after(detection, "s0", "n1")
	})
}

func TestShiftToASite(t *testing.T) {
	shape := shiftShape()
	shape.Nodes = 4
	shape.Sites = 2
	for _, end := range []func(*harness){fails("n2"), func(w *harness) { w.kill("n2") }, intent("pin", "site:B", "site:A", 0)} {
		play(t, shape, func(s *stage) {
			ofSite := shiftIntent("site:B", 40, 0)
			if ofSite.Subject = "site:A"; s.intend("n0", ofSite) {
				t.Error("a shift of a whole site was accepted")
			}
			s.do(shiftTo("site:B", 40, 20))
			s.wantShares(calm, shares{"n0": 60, "n2": 40})
			s.do(end)
			s.after(calm, "s0", "n0") // n3 does not inherit the shift
		})
	}
}

// The simulated routers forward along one best path.
func TestShiftWithoutMultipathRaisesOneAlarm(t *testing.T) {
	shape := shiftShape()
	shape.Nodes = 2
	play(t, shape, func(s *stage) {
		s.do(shiftTo("n1", 10, 0))
		time.Sleep(rest)
		alarms := filter(s.status("n0").Alarms, func(a control.Alarm) bool { return a.Service != "" })
		if len(alarms) != 1 || alarms[0].Code != control.AlarmNotShared || !strings.Contains(alarms[0].Detail, " 0% of") {
			t.Errorf("alarms: %+v", alarms)
		}
		s.do(shiftTo("n1", 0, 0))
		if s.after(calm, "s0", "n0"); s.alarmed("n0", control.AlarmNotShared) {
			t.Error("the alarm outlasts the split")
		}
	})
}

func TestShiftRefusals(t *testing.T) {
	play(t, shiftShape(), func(s *stage) {
		s.do(fails("n1"), drain("n2"))
		time.Sleep(detection)
		for want, i := range map[string]control.Intent{
			"n1 cannot take traffic (check-down)": shiftIntent("n1", 30, 0),
			"n2 cannot take traffic (drained)":    shiftIntent("n2", 30, 0),
			"the remaining 70%":                   shiftIntent("n0", 30, 0),
			`does not name "n9"`:                  shiftIntent("n9", 30, 0),
			"from 0 to 100, not 101":              shiftIntent("n0", 101, 0),
			"needs percent":                       {Kind: control.KindShift, Subject: "service:s0", Arg: "n0"},
			"only to starting a shift":            {Kind: "pin", Subject: "service:s0", Arg: "n0", Step: 10},
		} {
			if err := s.nodes["n0"].daemon.Intend(s.t.Context(), i); !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want a refusal with %q", err, want)
			}
		}
		s.checkNoStaleOverrides()
	})
}

func TestFailbackRamp(t *testing.T) {
	shape := shiftShape()
	shape.Ramp = 9 * shiftEvery
	play(t, shape, func(s *stage) {
		s.after(0, "s0", "n0")
		for _, last := range []int{30, 90} { // the first ramp is cut short by another failure
			s.do(fails("n0"))
			s.wantShares(time.Second, shares{"n1": 100})
			s.do(works("n0"))
			time.Sleep(failback - shiftEvery/2)
			for percent := 10; percent <= last; percent += 10 {
				s.wantShares(shiftEvery, shares{"n0": percent, "n1": 100 - percent})
			}
		}
		s.after(calm, "s0", "n0")
		s.do(drain("n0"))
		s.after(calm, "s0", "n1")
		s.do(clearOverride("drain", "node:n0"))
		s.wantShares(time.Second, shares{"n0": 10, "n1": 90})
		s.do(intent("pin", "service:s0", "n0", 0))
		s.wantShares(time.Second, shares{"n0": 100})
	})
}

// checkSharesAtRest is the invariant of shifts: the routers have the goal that every node reports.
func (w *harness) checkSharesAtRest() {
	time.Sleep(rest + gossipToDead)
	stable := false
	w.Locked(func() { stable = w.unpartitioned() && !w.refusing() })
	for _, n := range w.names {
		if on, stopping := w.power(n); !on || stopping || !stable {
			continue
		}
		status, err := w.nodes[n].daemon.Status(w.t.Context())
		w.must(err)
		for _, s := range status.Services {
			if s.Shift == nil || s.Shift.From == "" || s.Shift.Paused {
				continue
			}
			want := shares{s.Shift.To: s.Shift.Goal, s.Shift.From: 100 - s.Shift.Goal}
			maps.DeleteFunc(want, func(_ string, share int) bool { return share == 0 })
			if got := w.routedShares(s.Name); !maps.Equal(got, want) {
				w.Locked(func() { w.Violatef("%s reports %+v, but the routers have %v", n, *s.Shift, got) })
			}
		}
	}
}

// TestRandomShifts mixes shifts and ramps into the random worlds.
func TestRandomShifts(t *testing.T) {
	seeds.Run(t, 6, func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 2))
		shape := randomShape(r)
		if shape.Announcers, shape.PerSite = 1, false; shape.Failback != "never" && r.IntN(2) == 0 {
			shape.Ramp = 10 * time.Second
		}
		all, pauses := pick(r, shape, 1+r.IntN(5))
		for range 1 + r.IntN(3) {
			at := r.IntN(len(all))
			to := nodeName(r.IntN(shape.Nodes))
			percent := 25 * r.IntN(5)
			by := 20 * r.IntN(3)
			text := fmt.Sprintf("shift s0 to %s: %d%% by %d", to, percent, by)
			all = slices.Insert(all, at, step{text: text, do: shiftTo(to, percent, by)})
			pauses = slices.Insert(pauses, at, time.Duration(r.IntN(8000))*time.Millisecond)
		}
		all = append(all, step{text: "check shares", do: (*harness).checkSharesAtRest},
			step{text: "end the shift", do: clearOverride(control.KindShift, "service:s0")})
		pauses = append(pauses, 0, rest)
		if broken := runTraced(t, shape, seed, all, pauses); len(broken) > 0 {
			t.Errorf("%s, ramp %s\n%s  %s", shape, shape.Ramp, describe(all, pauses), strings.Join(broken, "\n  "))
		}
	})
}
