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

// status is what a host's daemon says.
func (s *stage) status(n string) control.Status {
	s.t.Helper()
	st, err := s.nodes[n].daemon.Status(s.t.Context())
	s.must(err)
	return st
}

// alarmed says whether a host raises an alarm.
func (s *stage) alarmed(n, code string) bool {
	s.t.Helper()
	return slices.ContainsFunc(s.status(n).Alarms, func(a control.Alarm) bool { return a.Code == code && a.Node == "" })
}

// says is why a host does what it does for a service.
func (s *stage) says(n, service string) services.Code {
	s.t.Helper()
	for _, of := range s.status(n).Services {
		if of.Name == service {
			return of.Reason.Code
		}
	}
	return ""
}

// Four services fail everywhere at once: each host lets one of its two go, and the brake
// holds the other. It holds nothing where what fails is marked as each host's own.
func TestBrake(t *testing.T) {
	for depends, want := range map[string]int{"auto": 2, "local": 0} {
		t.Run(depends, func(t *testing.T) {
			play(t, Shape{Nodes: 2, Sites: 1, Services: 4, Announcers: 1, Failback: "auto", Brake: 1, Depends: depends}, func(s *stage) {
				for _, service := range s.shape.units() {
					s.failCheck(service, true, s.names...)
				}
				time.Sleep(calm)
				left, braked := 0, 0
				for _, service := range s.shape.units() {
					s.Locked(func() { left += len(s.announcers(service)) })
					for _, n := range s.names {
						if s.says(n, service) == services.CodeBrake {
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

// Services that fail on one host alone move, whatever the brake.
func TestLocalFailuresAreNotBraked(t *testing.T) {
	play(t, Shape{Nodes: 2, Sites: 1, Services: 3, Announcers: 1, Failback: "auto", Brake: 1}, func(s *stage) {
		s.failCheck("s0", true, "n0")
		s.failCheck("s2", true, "n0")
		s.after(detection, "s0", "n1")
		s.after(0, "s2", "n1")
	})
}

// What all checks share dies: the service leaves everywhere, and comes back with it; or one
// host of each site goes on, where it is kept.
func TestSharedDependencyDies(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		s.do(fails(s.names...))
		s.after(calm, "s0")
		s.do(works(s.names...))
		s.after(calm, "s0", "n0")
	})
	play(t, Shape{Nodes: 4, Sites: 2, Services: 1, Announcers: 1, PerSite: true, Failback: "auto", Keep: true}, func(s *stage) {
		s.do(fails("n0", "n1"))
		time.Sleep(drainTime / 2) // the other site's checks find out later, and its route is the best meanwhile
		s.do(fails("n3", "n2"))
		s.after(calm, "s0", "n0", "n2")
		s.do(works(s.names...))
		s.after(calm, "s0", "n0", "n2")
	})
}

// What an operator asks for on one host holds on all. It ends by itself where that was
// said, and otherwise outlives all of them.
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

// Who had taken a drain back was told that it was done: by a host whose last decision still
// went by it, or while the other went on only until the trial of the first was over.
func TestUndrainIsDoneWhenTheHostServes(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		undrain := func(want string, returns bool) {
			t.Helper()
			said := make(chan struct{})
			go func() {
				defer close(said)
				s.do(clearOverride("drain", "node:n0"))
			}()
			var plan services.Decision
			for drained := true; drained; {
				now, err := s.nodes["n0"].daemon.Snapshot(s.t.Context())
				s.must(err)
				drained, plan = len(now.View.Intents) > 0, now.Services[0].Plan
			}
			<-said
			is := slices.ContainsFunc(plan.Candidates, func(c services.Candidate) bool { return c.Returns })
			if got := services.Holders(plan); !slices.Equal(got, []string{want}) || is != returns {
				t.Errorf("%v is chosen, and another returns: %v; want %s, %v", got, is, want, returns)
			}
			s.after(calm, "s0", "n0")
		}
		for range 10 { // the host may or may not have decided anew when it is asked meanwhile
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

// What an operator asks of a service whose VIPs are decided on apart reaches both, and
// what he asks of one of them stays with it.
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

// While frozen a failure is taken over and nothing is taken back; a later failback
// command overrules the freeze.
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

// A service leaves a host whose link is down if the link says so, and comes back once it
// has been up for failback.delay. A link of effect standby keeps nobody from serving.
func TestLinkDown(t *testing.T) {
	for uplink, want := range map[string]string{"effect: down": "n1", "effect: standby": "n1",
		"effect: down, backends: [kernel]": "n0", "effect: alarm": "n0"} {
		t.Run(uplink, func(t *testing.T) {
			shape := two("auto")
			shape.Uplink = uplink
			play(t, shape, func(s *stage) {
				s.failCheck("uplink", true, "n0")
				s.after(detection, "s0", want)
				if !s.alarmed("n0", control.AlarmLinkDown) || want == "n1" && s.says("n0", "s0") != services.CodeLinkDown {
					t.Errorf("n0 says %s, and alarms are %+v", s.says("n0", "s0"), s.status("n0").Alarms)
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

// An overloaded host takes nothing over while another can, goes on with what it has, and
// serves when nobody else can.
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

// The holder's wall clock is an hour off, which the other says, and is then stepped back
// and to 1970. Nothing else happens.
func TestClockSteps(t *testing.T) {
	play(t, two("auto"), func(s *stage) {
		before := s.moves("s0")
		s.kill("n1")
		for _, skew := range []time.Duration{time.Hour, -time.Hour, time.Until(time.Unix(0, 0))} {
			s.Locked(func() { s.nodes["n0"].skew = skew })
			s.start("n1", false) // unless it runs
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
