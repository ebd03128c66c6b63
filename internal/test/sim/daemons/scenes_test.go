package daemons

import (
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/services"
)

// status returns a node's status.
func (s *stage) status(n string) control.Status {
	s.t.Helper()
	st, err := s.nodes[n].daemon.Status(s.t.Context())
	s.must(err)
	return st
}

// alarmed reports whether a node itself raises an alarm.
func (s *stage) alarmed(n, code string) bool {
	s.t.Helper()
	return slices.ContainsFunc(s.status(n).Alarms, func(a control.Alarm) bool { return a.Code == code && a.Node == "" })
}

// reasonCode returns the reason for a node's verdict on a service.
func (s *stage) reasonCode(n, service string) services.Code {
	s.t.Helper()
	for _, of := range s.status(n).Services {
		if of.Name == service {
			return of.Reason.Code
		}
	}
	return ""
}

// Four services fail everywhere at once. With max_withdrawals: 1, each node withdraws one of its two and keeps the
// other. Checks with dependency: local are exempt.
func TestBrake(t *testing.T) {
	for depends, want := range map[string]int{"auto": 2, "local": 0} {
		t.Run(depends, func(t *testing.T) {
			play(t, Shape{Nodes: 2, Sites: 1, Services: 4, Announcers: 1, Failback: "auto", Brake: 1, Depends: depends}, func(s *stage) {
				for _, service := range s.shape.units() {
					s.failCheck(service, true, s.names...)
				}
				time.Sleep(calm)
				left := 0
				braked := 0
				for _, service := range s.shape.units() {
					s.Locked(func() { left += len(s.announcers(service)) })
					for _, n := range s.names {
						if s.reasonCode(n, service) == services.CodeBrake {
							braked++
						}
					}
				}
				if left != want || braked != want {
					t.Errorf("%d are left, and of %d a host says that the brake holds them, want %d", left, braked, want)
				}
			})
		})
	}
}

// max_withdrawals does not limit services that fail on one node only.
func TestLocalFailuresAreNotBraked(t *testing.T) {
	play(t, Shape{Nodes: 2, Sites: 1, Services: 3, Announcers: 1, Failback: "auto", Brake: 1}, func(s *stage) {
		s.failCheck("s0", true, "n0")
		s.failCheck("s2", true, "n0")
		s.after(detection, "s0", "n1")
		s.after(0, "s2", "n1")
	})
}

// A dependency of all checks fails. The service is withdrawn everywhere until it recovers; with all_down: keep, one
// node of each site keeps announcing.
func TestSharedDependencyDies(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		s.do(fails(s.names...))
		s.after(calm, "s0")
		s.do(works(s.names...))
		s.after(calm, "s0", "n0")
	})
	play(t, Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 1, PerSite: true, Failback: "auto", Keep: true}, func(s *stage) {
		s.do(fails("n0", "n1"))
		time.Sleep(drainTime / 2) // the other site's checks fail later, and its route is the best meanwhile
		s.do(fails("n3", "n2"))
		s.after(calm, "s0", "n0", "n2")
		s.do(works(s.names...))
		s.after(calm, "s0", "n0", "n2")
	})
}

// An override that is set on one node applies on all. It expires after --for, and otherwise survives a restart of every node.
func TestOperatorOverrides(t *testing.T) {
	play(t, Shape{Nodes: 3, Sites: 2, Services: 1, Announcers: 1, Failback: "auto"}, func(s *stage) {
		s.do(intent("pin", "service:s0", "n2", 5*time.Second))
		s.after(detection, "s0", "n2")
		s.after(calm, "s0", "n0")
		o, err := s.nodes["n2"].daemon.Foresee(s.t.Context(), []string{"site:A"})
		if e := o.Services[0]; err != nil || !slices.Equal(e.Before, []string{"n0"}) || !slices.Equal(e.After, []string{"n2"}) || !e.OneSite {
			t.Errorf("foreseen without site A: %+v, %v", o, err)
		}
		s.do(drain("n0"))
		s.after(detection, "s0", "n1")
		for _, n := range s.names {
			s.kill(n)
		}
		s.after(time.Second, "s0")
		for _, n := range s.names {
			s.start(n, false)
		}
		s.after(calm, "s0", "n1")
		s.do(clearOverride("drain", "node:n0"))
		s.after(calm, "s0", "n0")
	})
}

// An undrain must not look complete while the election still reflects the drain, or while another node serves only
// until the hold-down ends.
func TestUndrainIsDoneWhenTheHostServes(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		undrain := func(want string, returns bool) {
			t.Helper()
			cleared := make(chan struct{})
			go func() {
				defer close(cleared)
				s.do(clearOverride("drain", "node:n0"))
			}()
			var plan services.Decision
			for drained := true; drained; {
				now, err := s.nodes["n0"].daemon.Snapshot(s.t.Context())
				s.must(err)
				drained = len(now.View.Intents) > 0
				plan = now.Services[0].Plan
			}
			<-cleared
			is := slices.ContainsFunc(plan.Candidates, func(c services.Candidate) bool { return c.Returns })
			if got := services.ElectedNodes(plan); !slices.Equal(got, []string{want}) || is != returns {
				t.Errorf("%v is chosen, and another returns: %v; want %s, %v", got, is, want, returns)
			}
			s.after(calm, "s0", "n0")
		}
		for range 10 { // the snapshot races with the next election
			s.do(drain("n0"))
			s.after(detection, "s0", "n1")
			undrain("n0", false)
		}
		s.do(drain("n0"))
		s.after(detection, "s0", "n1")
		s.kill("n0")
		s.start("n0", false)
		time.Sleep(detection)
		undrain("n1", true)
	})
}

// With fate: per-vip, an override of the service applies to both parts, and an override of one part only to that part.
func TestOverridesOfServiceParts(t *testing.T) {
	play(t, Shape{Nodes: 2, Sites: 1, Services: 1, Announcers: 1, Apart: true, Failback: "auto"}, func(s *stage) {
		one, other := s.shape.units()[0], s.shape.units()[1]
		d := s.nodes["n0"].daemon
		both := func(first, second string) {
			t.Helper()
			s.after(detection, one, first)
			s.after(0, other, second)
		}
		s.do(intent("drain", "service:s0@n0", "", 0))
		both("n1", "n1")
		err := d.Intend(s.t.Context(), control.Intent{Kind: "drain", Subject: "service:" + one + "@n0", Clear: true})
		if err == nil || !strings.Contains(err.Error(), "clear it for service:s0@n0") {
			t.Errorf("a part was undrained alone: %v", err)
		}
		s.do(clearOverride("drain", "service:s0@n0"))
		both("n0", "n0")
		s.do(intent("pin", "service:"+one, "n1", 0))
		both("n1", "n0")

		e, err := d.Explain(s.t.Context(), "s0")
		if err != nil || len(e.Parts) != 2 || e.Parts[1].Service.Name != other || len(e.Parts[1].Checks) != 1 {
			t.Errorf("explain s0: %+v, %v", e, err)
		}
		if cs, err := d.Checks(s.t.Context(), "s0", ""); err != nil || len(cs) != 2 {
			t.Errorf("checks of s0: %+v, %v", cs, err)
		}
		if o, err := d.Foresee(s.t.Context(), []string{"service:s0@n1"}); err != nil || !o.Services[0].Moves || o.Services[1].Moves {
			t.Errorf("s0 fails on n1: %+v, %v", o, err)
		}
	})
}

// A freeze permits failover but no fail-back. A later failback command overrules it.
func TestFreezeAndFailback(t *testing.T) {
	play(t, two("manual"), func(s *stage) {
		s.do(freeze)
		s.kill("n0")
		s.after(detection, "s0", "n1")
		s.start("n0", false)
		s.after(calm, "s0", "n1")
		s.do(intent("failback", "service:s0", "", 0))
		s.after(detection, "s0", "n0")
	})
}

func TestFreezeAppliesAgainAfterAFailback(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		for range 2 {
			s.do(fails("n0"))
			s.after(detection, "s0", "n1")
			if len(s.overrides) == 0 {
				s.do(freeze)
			}
			s.do(works("n0"))
			s.after(2*failback, "s0", "n1")
			s.do(intent("failback", "cluster", "", 0))
			s.after(detection, "s0", "n0")
			s.after(time.Minute, "s0", "n0")
		}
	})
}

// Depending on the link's effect, a service leaves a node whose link is down, and returns after failback.delay. With
// effect standby, the node can still serve as a last resort.
func TestLinkDown(t *testing.T) {
	for uplink, want := range map[string]string{"effect: down": "n1", "effect: standby": "n1",
		"effect: down, backends: [kernel]": "n0", "effect: alarm": "n0"} {
		t.Run(uplink, func(t *testing.T) {
			shape := two("auto")
			shape.Uplink = uplink
			play(t, shape, func(s *stage) {
				s.failCheck("uplink", true, "n0")
				s.after(detection, "s0", want)
				if !s.alarmed("n0", control.AlarmLinkDown) || (want == "n1" && s.reasonCode("n0", "s0") != services.CodeLinkDown) {
					t.Errorf("n0 says %s, and alarms are %+v", s.reasonCode("n0", "s0"), s.status("n0").Alarms)
				}
				s.failCheck("uplink", false, "n0")
				s.after(calm, "s0", "n0")
				if s.alarmed("n0", control.AlarmLinkDown) {
					t.Error("the alarm goes on")
				}
				s.failCheck("uplink", true, "n0")
				s.kill("n1")
				if uplink != "effect: down" {
					s.after(calm, "s0", "n0")
				}
			})
		})
	}
}

// An overloaded node keeps its services, and takes over others only if no other node can.
func TestOverload(t *testing.T) {
	play(t, Shape{Nodes: 3, Sites: 1, Services: 2, Announcers: 1, Failback: "auto", Busy: true}, func(s *stage) {
		announced := func(first, second string) {
			t.Helper()
			s.after(detection, "s0", first)
			s.after(0, "s1", second)
		}
		s.failCheck("load", true, "n1")
		announced("n0", "n1")
		if !s.alarmed("n1", control.AlarmOverloaded) {
			t.Error("no alarm")
		}
		s.kill("n0")
		announced("n2", "n1")
		s.kill("n2")
		announced("n1", "n1")
		s.failCheck("load", false, "n1")
		announced("n1", "n1")
		if s.alarmed("n1", control.AlarmOverloaded) {
			t.Error("the alarm goes on")
		}
	})
}

// The active node's wall clock is an hour ahead, then an hour behind, then in 1970. Its peer raises an alarm, and nothing moves.
func TestClockSteps(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		before := s.moves("s0")
		s.kill("n1")
		for _, skew := range []time.Duration{time.Hour, -time.Hour, time.Until(time.Unix(0, 0))} {
			s.Locked(func() { s.nodes["n0"].skew = skew })
			s.start("n1", false) // unless it is running
			s.after(calm, "s0", "n0")
		}
		if !s.alarmed("n1", string(cluster.ProblemClock)) {
			t.Error("n1 says nothing of the clock")
		}
		if s.moves("s0") != before {
			t.Error("it moved")
		}
	})
}
