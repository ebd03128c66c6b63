package daemons

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/test/sim/seeds"
)

const (
	groupSubject = "group:all"
	groupCheck   = "shared" // the name of the group's check
	colocated    = "colocate: site"
)

// groupText puts all configured services into one group.
func (f *file) groupText() string {
	members := strings.Join(slices.Sorted(maps.Keys(f.orders)), ", ")
	return fmt.Sprintf("groups: [{name: all, services: [%s], check: %s, %s}]\n", members, groupCheck, f.shape.Group)
}

func (w *harness) nodesIn(site string) []string {
	return filter(w.names, func(n string) bool { return w.shape.site(n) == site })
}

func failsInSite(unit, site string, fails bool) func(*harness) {
	return func(w *harness) { w.failCheck(unit, fails, w.nodesIn(site)...) }
}

func groupSteps(s Shape) []step {
	l := &list{}
	for i := range s.Sites {
		site, next := string(rune('A'+i)), string(rune('A'+(i+1)%s.Sites))
		l.override("group", "switch the group to "+site, "pin", groupSubject, "site:"+site)
		l.override("group", "switch s1 to "+site, "pin", "service:s1", "site:"+site)
		l.override("group", "switch "+site+" to "+next, "pin", "site:"+site, "site:"+next)
		l.override("group", "drain the group on "+nodeName(i), "drain", groupSubject+"@"+nodeName(i), "")
		for _, unit := range append(s.units(), groupCheck) {
			l.add("group", unit+" fails in "+site, failsInSite(unit, site, true))
			l.add("group", unit+" works in "+site, failsInSite(unit, site, false))
		}
	}
	l.add("group", "drain the group", intent("drain", groupSubject, "", 0))
	l.add("group", "undrain the group", clearOverride("drain", groupSubject))
	l.add("group", "unpin the group", clearOverride("pin", groupSubject))
	l.add("group", "fail the group back", intent("failback", groupSubject, "", 0))
	return l.steps
}

// requireColocation is the invariant at rest: if one site can serve every member that can be served,
// all of them are announced from a single site. The caller holds the lock.
func (w *harness) requireColocation() {
	outdated := func(n string) bool { return w.nodes[n].On && w.nodes[n].file != w.file }
	if w.shape.Group != colocated || slices.ContainsFunc(w.names, outdated) {
		return
	}
	members := 0
	served := map[string]int{}
	active := map[string]bool{}
	for _, unit := range w.shape.units() {
		able := filter(w.names, func(n string) bool { return w.able(n, unit) })
		if len(able) == 0 || w.Drained[unit] {
			continue
		}
		members++
		sites := map[string]bool{}
		for _, n := range able {
			site := w.shape.site(n)
			subjects := []string{"node:" + n, "site:" + site, "service:" + serviceOf(unit) + "@" + n, groupSubject + "@" + n}
			drains := func(o override) bool { return o.Kind == "drain" && slices.Contains(subjects, o.Subject) }
			if !sites[site] && !slices.ContainsFunc(w.inForce(), drains) {
				sites[site] = true
				served[site]++
			}
			if slices.Contains(w.announcers(unit), n) {
				active[site] = true
			}
		}
	}
	if len(active) > 1 && slices.Contains(slices.Collect(maps.Values(served)), members) {
		w.Violatef("the group is split over %v, although of its %d members the sites can serve %v", active, members, served)
	}
}

// TestRandomGroups mixes commands and failures of groups and sites with all other steps.
func TestRandomGroups(t *testing.T) {
	seeds.Run(t, 6, func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 3))
		s := randomShape(r)
		s.Nodes, s.Sites, s.Services, s.PerSite, s.Apart = 4+r.IntN(2), 2+r.IntN(2), 2+r.IntN(2), false, false
		s.Group = []string{colocated, colocated, colocated, "colocate: none"}[r.IntN(4)]
		all, pauses := pick(r, s, 3+r.IntN(6))
		own := groupSteps(s)
		for j := range all {
			if r.IntN(2) == 0 || strings.Contains(all[j].text, "loses its first") { // that may leave the members no common site
				all[j] = own[r.IntN(len(own))]
			}
		}
		checkInvariants(t, s, seed, all, pauses)
	})
}

// groupShape has n0 and n1 in site A, and n2 and n3 in site B.
func groupShape(mode string) Shape {
	return Shape{Nodes: 4, Sites: 2, Services: 3, Announcers: 1, Failback: mode, Far: true, Probes: true, Group: colocated}
}

func (s *stage) groupIn(d time.Duration, site string) {
	s.t.Helper()
	time.Sleep(d)
	for _, unit := range s.shape.units() {
		var active []string
		s.Locked(func() { active = s.announcers(unit) })
		if len(active) != 1 || s.shape.site(active[0]) != site {
			s.t.Errorf("at %s %s is announced by %v, want one node of site %s", time.Since(s.began), unit, active, site)
		}
	}
}

func TestGroupFailsOverAndBackTogether(t *testing.T) {
	for mode, want := range map[string][2]string{"auto": {"A", "A"}, "manual": {"B", "A"}, "never": {"B", "B"}} {
		for _, failing := range []string{"s1", groupCheck} {
			t.Run(mode+"/"+failing, func(t *testing.T) {
				play(t, groupShape(mode), func(s *stage) {
					s.groupIn(0, "A")
					s.do(failsInSite(failing, "A", true))
					if failing != groupCheck { // The failed member moves at once, and the healthy ones follow it.
						s.after(detection, failing, "n2")
						s.after(0, "s0", "n0")
						time.Sleep(timing.FaultSpread - detection)
					}
					s.groupIn(detection, "B")
					s.do(failsInSite(failing, "A", false))
					s.rests(failback - time.Second)
					s.groupIn(calm, want[0])
					s.do(intent("failback", groupSubject, "", 0))
					s.groupIn(detection, want[1])
				})
			})
		}
	}
}

func TestSplitGroupRaisesAlarmAndReunites(t *testing.T) {
	play(t, groupShape("auto"), func(s *stage) {
		s.do(failsInSite("s1", "B", true), failsInSite("s0", "A", true))
		s.after(calm, "s0", "n2")
		s.after(0, "s1", "n1")
		const want = "site A cannot serve s0; site B cannot serve s1"
		if got := s.status("n3").Groups[0].Split; got != want || !s.alarmed("n0", control.AlarmGroupSplit) {
			t.Errorf("split is %q, want %q and an alarm", got, want)
		}
		s.do(failsInSite("s1", "B", false))
		if s.groupIn(calm, "B"); s.alarmed("n0", control.AlarmGroupSplit) {
			t.Error("the alarm outlasts the split")
		}
	})
}

func TestGroupCheckThatFailsEverywhere(t *testing.T) {
	for effect, want := range map[string][]string{"standby": {"n0"}, "down": nil} {
		shape := groupShape("auto")
		shape.Group = "effect: " + effect
		play(t, shape, func(s *stage) {
			s.failCheck(groupCheck, true, s.names[1:]...)
			time.Sleep(time.Second)
			s.failCheck(groupCheck, true, "n0")
			if s.after(calm, "s0", want...); !s.alarmed("n0", control.AlarmGroupCheck) {
				t.Error("no alarm with effect " + effect)
			}
		})
	}
}

// In site A only n0 can serve s0, and its routes are refused. Its retries must not pull s1 to n1 and back.
func TestRetriesOfOneMemberDoNotMoveTheGroup(t *testing.T) {
	play(t, groupShape("auto"), func(s *stage) {
		s.do(fails("n1"), refuse("n0"))
		s.groupIn(calm, "B")
		s.rests(2 * time.Minute)
		s.do(regain("n0"))
		s.groupIn(3*time.Minute, "A")
	})
}

func TestOnlyAWholeGroupIsShiftedToAnotherSite(t *testing.T) {
	play(t, groupShape("auto"), func(s *stage) {
		shift := control.Intent{Kind: "shift", Subject: "service:s0", Arg: "site:B", Percent: new(100)}
		if err := s.nodes["n0"].daemon.Intend(s.t.Context(), shift); err == nil || !strings.Contains(err.Error(), groupSubject) {
			t.Errorf("the shift of one member: %v, want a refusal that names the group", err)
		}
		shift.Subject = groupSubject
		s.command(shift)
		s.groupIn(calm, "B")
		s.rests(time.Minute)
	})
}

func TestNewMemberDoesNotMoveTheGroup(t *testing.T) {
	play(t, groupShape("auto"), func(s *stage) {
		with := s.file
		without := s.file.clone()
		delete(without.orders, "s2")
		s.rollingReload(without, time.Second)
		time.Sleep(calm)
		before := s.moves("s0")
		s.file = with
		for _, n := range slices.Backward(s.names) { // the standby site first
			s.reload(n)
			time.Sleep(calm)
		}
		if s.groupIn(calm, "A"); s.moves("s0") != before {
			t.Errorf("s0 moved %d times", s.moves("s0")-before)
		}
	})
}

// slowInSite has the group's check report what a latency rule does: up, but degraded.
func slowInSite(site string, slow bool) func(*harness) {
	return func(w *harness) {
		for _, n := range w.nodesIn(site) {
			p := w.nodes[n].checker
			for _, check := range p.Status() {
				if check.Name == groupCheck {
					p.events <- checks.Event{ID: check.ID, State: checks.Up, Degraded: slow, At: time.Now(), Why: "p95 latency"}
				}
			}
		}
	}
}

func TestSlowGroupCheckMovesTheGroupButNeverWithdrawsIt(t *testing.T) {
	for _, effect := range []string{"standby", "down"} {
		shape := groupShape("auto")
		shape.Nodes = 2
		shape.Services = 2
		shape.Group = colocated + ", effect: " + effect
		play(t, shape, func(s *stage) {
			s.do(slowInSite("A", true))
			s.groupIn(detection, "B")
			s.do(slowInSite("B", true))
			s.groupIn(calm, "B")
			namesLatency := func(a control.Alarm) bool {
				return a.Code == control.AlarmGroupCheck && strings.Contains(a.Detail, "degraded: p95 latency")
			}
			if alarms := s.status("n0").Alarms; !slices.ContainsFunc(alarms, namesLatency) {
				t.Errorf("effect %s: no alarm names the latency: %+v", effect, alarms)
			}
			s.do(slowInSite("B", false), slowInSite("A", false))
			if s.groupIn(calm, "A"); s.alarmed("n0", control.AlarmGroupCheck) {
				t.Error("the alarm outlasts the latency")
			}
		})
	}
}
