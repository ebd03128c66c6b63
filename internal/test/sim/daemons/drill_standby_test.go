package daemons

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/test/sim"
)

// drill runs a drill from b2, and returns its report.
func (s *twoSites) drill(subject string, length time.Duration) control.DrillReport {
	s.t.Helper()
	daemon := s.driver.nodes["b2"].daemon
	_, err := daemon.StartDrill(s.t.Context(), control.DrillRequest{
		Subject: subject, Why: "exercise", Who: "tester", For: checks.Millis(length), RTO: checks.Millis(10 * time.Second),
	})
	s.driver.must(err)
	time.Sleep(length + 8*time.Second)
	report, err := daemon.DrillReport(s.t.Context(), "")
	s.driver.must(err)
	return report
}

func (s *twoSites) wantDrillAlarm(want bool) {
	s.t.Helper()
	status, err := s.driver.nodes["b2"].daemon.Status(s.t.Context())
	s.driver.must(err)
	if slices.ContainsFunc(status.Alarms, func(a control.Alarm) bool { return a.Code == control.AlarmDrillFailed }) != want {
		s.t.Errorf("want drill-failed: %t, got %+v", want, status.Alarms)
	}
}

func (s *twoSites) wantPassedDrill(subject, standby string) {
	s.t.Helper()
	r := s.drill(subject, 3*time.Second)
	if r.Verdict != control.DrillRTOMet || r.Failed() || !slices.Equal(r.Services[0].ServedBy, []string{standby}) {
		s.t.Errorf("drill %s: want %s to pass, got %+v", subject, standby, r)
	}
}

func TestDrillFailsABrokenStandby(t *testing.T) {
	hole := func(kind sim.BlackHole) fault {
		return func(s *twoSites, fails bool) { s.SetBlackHole(s.Host("a2"), kind, fails) }
	}
	filter := func(router string) fault {
		return func(s *twoSites, fails bool) { s.Filter(router, s.Host("a2"), netip.Prefix{}, fails) }
	}
	for name, tt := range map[string]struct {
		fault   fault
		options string
	}{
		"its router drops the VIP":         {hole(sim.RouterDropsVIPs), "reflect bfd"},
		"its router filters its route":     {filter("a"), "reflect bfd"},
		"the other site filters its route": {filter("b"), "reflect bfd"},
		"its router drops one port":        {hole(sim.RouterDropsSecondPort), "reflect bfd ports=2"},
	} {
		t.Run(name, func(t *testing.T) {
			playTwoSites(t, tt.options, func(s *twoSites) {
				tt.fault(s, true)
				r := s.drill(control.DrillNext, 15*time.Second)
				if r.Verdict != control.DrillRTOMissed || !strings.HasPrefix(r.StandbyFailures(), "standby a2 failed to serve s0, and b") {
					s.t.Errorf("the drill of a2: %+v", r)
				}
				s.wantDrillAlarm(true)
			})
		})
	}
}

func TestRotationOutlastsAFailedDrillAndARestart(t *testing.T) {
	playTwoSites(t, "reflect bfd", func(s *twoSites) {
		s.SetBlackHole(s.Host("a2"), sim.RouterDropsVIPs, true)
		s.drill(control.DrillNext, 8*time.Second)
		s.Stop(s.Host("b2"))
		time.Sleep(15 * time.Second)
		s.Start(s.Host("b2"))
		time.Sleep(15 * time.Second)
		s.wantPassedDrill(control.DrillNext, "b1")
		s.wantDrillAlarm(true)

		s.SetBlackHole(s.Host("a2"), sim.RouterDropsVIPs, false)
		s.command(sim.Override{Kind: "failback", Subject: "cluster"})
		s.wantPassedDrill(control.DrillRetry, "a2")
		s.wantDrillAlarm(false)
		s.wantPassedDrill(control.DrillNext, "b2")
	})
}

// A drill that ends before the standby can step down fails too.
func TestDrillOfAnySubjectFailsABrokenStandby(t *testing.T) {
	for _, tt := range []struct {
		subject, standby string
		length           time.Duration
	}{
		{"service:s0", "a2", 8 * time.Second}, {"node:a1", "a2", time.Second}, {"site:a", "b1", 8 * time.Second},
	} {
		playTwoSites(t, "reflect bfd", func(s *twoSites) {
			s.SetBlackHole(s.Host(tt.standby), sim.RouterDropsVIPs, true)
			if r := s.drill(tt.subject, tt.length); !r.Failed() || !strings.HasPrefix(r.StandbyFailures(), "standby "+tt.standby) {
				s.t.Errorf("%s: %+v", tt.subject, r)
			}
			s.wantDrillAlarm(true)
		})
	}
}
