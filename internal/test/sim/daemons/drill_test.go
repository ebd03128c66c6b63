package daemons

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/test/sim/seeds"
	"rhid/services"
)

// drillLog lets a healthy node withdraw without a successor, as a failed one does: once for
// each service, just after a drill has started. The bound on unserved time still applies.
type drillLog struct {
	started time.Time
	excused map[[2]string]bool
}

func (d *drillLog) excuse(node, service string) bool {
	key := [2]string{node, service}
	if d.excused == nil || d.excused[key] || time.Since(d.started) > detection {
		return false
	}
	d.excused[key] = true
	return true
}

func drillSteps(s Shape, l *list) {
	subjects := []string{"site:A"}
	for i := range s.Nodes {
		subjects = append(subjects, "node:"+nodeName(i))
	}
	for i := range s.Services {
		subjects = append(subjects, "service:"+serviceName(i))
	}
	if s.Group != "" {
		subjects = append(subjects, groupSubject)
	}
	l.of = "cluster"
	for _, subject := range subjects {
		l.add("drill", "drill "+subject+" for 10 s", func(w *harness) {
			w.onFirstNode(func(n string) error { return w.startDrill(n, subject, 10*time.Second, 5*time.Second) })
		})
	}
	l.undo("drill", "drill", "drill stop", func(w *harness) { w.onFirstNode(w.stopDrill) })
}

func (w *harness) runningNodes() []string {
	return filter(w.names, func(n string) bool { on, stopping := w.power(n); return on && !stopping })
}

// onFirstNode runs a command that may be refused.
func (w *harness) onFirstNode(command func(node string) error) {
	if nodes := w.runningNodes(); len(nodes) > 0 {
		if err := command(nodes[0]); errors.Is(err, control.ErrRefused) {
			w.logf("%v", err)
		} else {
			w.must(err)
		}
	}
}

func (w *harness) startDrill(node, subject string, length, rto time.Duration) error {
	var previous drillLog
	w.Locked(func() {
		previous = w.drills
		w.drills = drillLog{time.Now(), map[[2]string]bool{}}
	})
	request := control.DrillRequest{Subject: subject, Why: "exercise", Who: "tester", For: checks.Millis(length), RTO: checks.Millis(rto)}
	_, err := w.nodes[node].daemon.StartDrill(w.t.Context(), request)
	if err != nil {
		w.Locked(func() { w.drills = previous })
	}
	return err
}

func (w *harness) stopDrill(node string) error {
	_, err := w.nodes[node].daemon.StopDrill(w.t.Context(), "", "tester")
	return err
}

// noDrillRemains is the invariant that every simulated failure ends by itself.
func (w *harness) noDrillRemains() {
	for _, n := range w.runningNodes() {
		status, err := w.nodes[n].daemon.Status(w.t.Context())
		w.must(err)
		if slices.ContainsFunc(status.Services, func(s control.Service) bool { return s.Reason.Code == services.CodeDrill }) {
			w.Locked(func() { w.Violatef("%s still simulates a failure", n) })
		}
	}
}

func (s *stage) wantDrillReport(node, outcome, verdict, abortReason string) control.DrillReport {
	s.t.Helper()
	r, err := s.nodes[node].daemon.DrillReport(s.t.Context(), "")
	s.must(err)
	if r.Outcome != outcome || r.Verdict != verdict || !strings.Contains(r.AbortReason, abortReason) {
		s.t.Errorf("report at %s: %+v, want %s, %s, %q", node, r, outcome, verdict, abortReason)
	}
	return r
}

func drillShape(nodes int, failback string) Shape {
	return Shape{Nodes: nodes, Sites: 2, Services: 1, Announcers: 1, Failback: failback, Probes: true, Damped: true, Delay: time.Millisecond}
}

// electionState is what a drill must leave as it found it.
func (s *stage) electionState() (state []string) {
	for _, n := range s.names {
		for _, service := range s.status(n).Services {
			state = append(state, fmt.Sprint(n, " ", service.Name, " ", service.Verdict, service.Rank, service.Fitness))
		}
	}
	return state
}

func TestDrillsLeaveNoTrace(t *testing.T) {
	for _, mode := range []string{"auto", "manual", "never"} {
		for name, adjust := range map[string]func(*Shape){
			"one announcer":  func(*Shape) {},
			"two announcers": func(s *Shape) { s.Announcers = 2 },
			"per site, kept": func(s *Shape) {
				s.PerSite = true
				s.Keep = true
				s.Brake = 1
			},
		} {
			t.Run(mode+", "+name, func(t *testing.T) {
				shape := drillShape(4, mode)
				adjust(&shape)
				play(t, shape, func(s *stage) {
					before := s.electionState()
					for _, subject := range []string{"service:s0", "node:n0", "site:A"} {
						s.must(s.startDrill("n3", subject, 5*time.Second, 4*time.Second))
						time.Sleep(5*time.Second + failback - time.Second)
						r := s.wantDrillReport("n1", control.DrillCompleted, control.DrillRTOMet, "")
						if got := r.Services[0]; got.Withdrawal == nil || got.Return == nil || r.Observer != "n3" {
							t.Errorf("%s: incomplete report: %+v", subject, r)
						}
						if diff := cmp.Diff(before, s.electionState()); diff != "" {
							t.Errorf("%s (-before +after):\n%s", subject, diff)
						}
					}
				})
			})
		}
	}
}

func TestDrillReturnsToANodeThatIsNotFirstInTheOrder(t *testing.T) {
	for _, mode := range []string{"manual", "never"} {
		play(t, drillShape(2, mode), func(s *stage) {
			s.do(fails("n0"))
			time.Sleep(detection)
			s.do(works("n0"))
			s.after(calm, "s0", "n1")
			s.must(s.startDrill("n0", "service:s0", 5*time.Second, time.Second))
			s.after(detection, "s0", "n0")
			s.after(rest, "s0", "n1")
		})
	}
}

func TestDrillReturnsAColocatedGroup(t *testing.T) {
	for _, mode := range []string{"auto", "manual", "never"} {
		shape := drillShape(2, mode)
		shape.Services = 2
		shape.Group = colocated
		play(t, shape, func(s *stage) {
			for _, subject := range []string{groupSubject, "service:s0"} {
				s.must(s.startDrill("n1", subject, 5*time.Second, time.Second))
				s.after(4*time.Second, "s0", "n1")
				s.after(0, "s1", "n1")
				s.after(calm, "s0", "n0")
				s.after(0, "s1", "n0")
			}
		})
	}
}

// TestRandomFaultsDuringDrills starts each random world with a drill, since a later one is often refused.
func TestRandomFaultsDuringDrills(t *testing.T) {
	seeds.Run(t, 3, func(t *testing.T, seed uint64) {
		s, all, pauses := random(seed)
		drills := filter(steps(s), func(x step) bool { return x.kind == "drill" && x.ends == "" })
		all, pauses = slices.Insert(all, 0, drills[seed%uint64(len(drills))]), slices.Insert(pauses, 0, time.Second)
		checkInvariants(t, s, seed, all, pauses)
	})
}

func TestDrillAbortsWhenOnlyVictimsCanServe(t *testing.T) {
	for name, fault := range map[string]func(*harness){
		"check": fails("n1"), "sessions": lose("n1"), "drain": drain("n1"), "power": func(w *harness) { w.kill("n1") },
	} {
		t.Run(name, func(t *testing.T) {
			play(t, drillShape(2, "manual"), func(s *stage) {
				s.must(s.startDrill("n1", "node:n0", time.Hour, time.Hour))
				s.after(detection, "s0", "n1")
				s.do(fault)
				s.after(detection, "s0", "n0")
				s.wantDrillReport("n0", control.DrillAborted, control.DrillRTOUnverified, "no node outside the drill can serve s0")
			})
		})
	}
}

func TestDrillAbortsAtItsRTO(t *testing.T) {
	play(t, drillShape(4, "auto"), func(s *stage) {
		s.hangSpeaker("n2", true)
		s.hangSpeaker("n3", true)
		s.must(s.startDrill("n3", "site:A", time.Hour, time.Second))
		s.after(1400*time.Millisecond, "s0")
		s.after(300*time.Millisecond, "s0", "n0")
		time.Sleep(calm)
		s.wantDrillReport("n2", control.DrillAborted, control.DrillRTOMissed, "longer than the RTO of 1s")
	})
}

func TestDrillAndItsReportSurviveNodes(t *testing.T) {
	play(t, drillShape(3, "manual"), func(s *stage) {
		s.must(s.startDrill("n2", "service:s0", 10*time.Second, 5*time.Second))
		time.Sleep(time.Second)
		s.kill("n2")
		s.after(8*time.Second, "s0", "n1")
		s.after(calm, "s0", "n0")
		want := s.wantDrillReport("n1", control.DrillCompleted, control.DrillRTOMet, "")
		for _, n := range s.names {
			s.kill(n)
			s.start(n, false)
		}
		s.after(rest, "s0", "n0")
		if got := s.wantDrillReport("n2", control.DrillCompleted, control.DrillRTOMet, ""); got.ID != want.ID {
			t.Errorf("report %s after the restarts, want %s", got.ID, want.ID)
		}
	})
}

func TestOneOfTwoSimultaneousDrillsSurvives(t *testing.T) {
	play(t, drillShape(2, "auto"), func(s *stage) {
		s.must(s.startDrill("n0", "node:n0", time.Hour, 5*time.Second))
		s.must(s.startDrill("n1", "service:s0", time.Hour, 5*time.Second))
		s.after(detection, "s0", "n1")
		s.must(s.stopDrill("n0"))
		s.after(calm, "s0", "n0")
		s.wantDrillReport("n1", control.DrillAborted, control.DrillRTOUnverified, "stopped by tester on n0")
	})
}

func TestOnlySimulatedFaultsAreMarkedAsADrill(t *testing.T) {
	play(t, drillShape(2, "auto"), func(s *stage) {
		wantMarks := func(drill bool) {
			time.Sleep(2 * detection)
			got := map[string]bool{}
			for _, a := range s.status("n1").Alarms {
				got[a.Code] = a.Drill
			}
			want := map[string]bool{control.AlarmCannotServe: drill, control.AlarmNoStandby: drill, "insecure": false}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("drill marks (-want +got):\n%s", diff)
			}
		}
		s.must(s.startDrill("n1", "node:n0", time.Hour, time.Second))
		wantMarks(true)
		events, err := s.nodes["n1"].daemon.Events(t.Context(), 0)
		s.must(err)
		if got := filter(events, func(e control.Event) bool { return e.Kind == control.EventFailover }); len(got) != 1 || !got[0].Drill {
			t.Errorf("failover events %+v, want one that is marked", got)
		}
		s.do(fails("n0"))
		wantMarks(false)
	})
}

func TestDrillRefusals(t *testing.T) {
	nothing := func(*harness) {}
	for _, tc := range []struct {
		before      func(*harness)
		subject     string
		length, rto time.Duration
		want        string
	}{
		{nothing, "s0", calm, calm, "is none of"},
		{nothing, "service:x", calm, calm, `no service "x"`},
		{nothing, "service:s0@x", calm, calm, `no node "x"`},
		{nothing, "group:x", calm, calm, `no group "x"`},
		{nothing, "node:n0", 0, calm, "--for 0s"},
		{nothing, "node:n0", calm, -calm, "--rto -12s"},
		{nothing, "node:n1", calm, calm, "announces nothing"},
		{fails("n1"), "node:n0", calm, calm, "no node would take s0 over"},
		{drain("n1"), "service:s0", calm, calm, "no node would take s0 over"},
		{fails("n0", "n1"), "node:n0", calm, calm, "outage"},
		{freeze, "node:n0", calm, calm, "frozen"},
		{func(w *harness) { w.must(w.startDrill("n1", "node:n0", time.Hour, calm)) }, "node:n1", calm, calm, "node:n0 is in progress"},
	} {
		play(t, drillShape(2, "auto"), func(s *stage) {
			s.do(tc.before)
			time.Sleep(detection)
			err := s.startDrill("n0", tc.subject, tc.length, tc.rto)
			if !errors.Is(err, control.ErrRefused) || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("drill %s: %v, want a refusal with %q", tc.subject, err, tc.want)
			}
			s.rests(detection)
		})
	}
}
