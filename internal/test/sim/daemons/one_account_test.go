package daemons

import (
	"math"
	"slices"
	"testing"
	"time"

	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/sim"
)

// The tests in this file show that all readers of the account agree with the clients, and with each other.

// counted returns a node's counter of failed seconds.
func (s *twoSites) counted(node string) float64 {
	snapshot, err := s.driver.nodes[node].daemon.Snapshot(s.t.Context())
	s.driver.must(err)
	return snapshot.Services[0].Downtime.Total(snapshot.Now).Seconds()
}

// expectAgreement compares the clients' failed time with the report, the page's timeline, a command's --wait, and the highest counter.
func (s *twoSites) expectAgreement() journal.Availability {
	s.t.Helper()
	report := s.report()
	b2 := s.driver.nodes["b2"].daemon
	figures := map[string]float64{"the report": report.OutageSeconds, "the timeline": 0, "--wait": 0}
	for _, o := range b2.Summary(s.began).Outages {
		figures["the timeline"] += o.Seconds
	}
	recent, err := b2.RecentOutages(s.t.Context(), s.began)
	s.driver.must(err)
	for _, o := range recent {
		figures["--wait"] += o.Seconds
	}
	for _, h := range s.Hosts {
		if h.On {
			figures["the counter"] = max(figures["the counter"], s.counted(h.Name))
		}
	}
	failed := s.failed.Seconds()
	for name, figure := range figures {
		if math.Abs(figure-failed) > max(1, failed/10) {
			s.t.Errorf("clients have failed for %.2f s, and %s has %.2f s", failed, name, figure)
		}
	}
	return report
}

func failProxy(s *twoSites, h *sim.Host, fails bool) { s.FailCheck(h, "s0", fails) }

func dropPort(s *twoSites, h *sim.Host, drops bool) { s.SetBlackHole(h, sim.HostDropsPort, drops) }

func TestReadersOfTheAccountAgree(t *testing.T) {
	all := []string{"a1", "a2", "b1", "b2"}
	drain := func(s *twoSites, begins bool) {
		s.driver.must(s.Override(sim.Override{Kind: "drain", Subject: "service:s0", Clear: !begins}))
	}
	for name, tt := range map[string]struct {
		fault         fault
		length, pause time.Duration
		times         int
	}{
		"a dead proxy":               {onHosts(failProxy, "a1"), 20 * time.Second, 0, 1},
		"every proxy is dead":        {onHosts(failProxy, all...), 75 * time.Second, 0, 1},
		"every port is closed":       {onHosts(dropPort, all...), 40 * time.Second, 0, 1},
		"a drain of the service":     {drain, 40 * time.Second, 0, 1},
		"two outages a second apart": {onHosts(dropPort, all...), 1500 * time.Millisecond, time.Second, 2},
		"the state keeps changing":   {onHosts(dropPort, all...), 3 * time.Second, 4 * time.Second, 20},
	} {
		t.Run(name, func(t *testing.T) {
			playTwoSites(t, "reflect bfd", func(s *twoSites) {
				for range tt.times {
					tt.fault(s, true)
					s.watch(tt.length)
					tt.fault(s, false)
					s.watch(tt.pause)
				}
				s.watch(15 * time.Second)
				if a := s.expectAgreement(); len(a.Outages) != tt.times || a.UnknownSeconds > 0 {
					t.Errorf("want %d outages and no unknown time, got %+v", tt.times, a)
				}
			})
		})
	}
}

func TestOpenOutageIsReported(t *testing.T) {
	playTwoSites(t, "reflect bfd", func(s *twoSites) {
		onHosts(failProxy, "a1", "a2", "b1", "b2")(s, true)
		s.watch(20 * time.Second)
		s.expectAgreement()
	})
}

// No node records the end of the outage. It has lasted at least until their last reminder.
func TestOutageOutlivesItsRecorders(t *testing.T) {
	playAudited(t, 2, withPort(), func(s audited) {
		s.failCheck("s0", true, s.names...)
		time.Sleep(100 * time.Second)
		s.kill("n0")
		s.kill("n1")
		s.failCheck("s0", false, s.names...)
		time.Sleep(time.Minute)
		s.boot("n1")
		time.Sleep(20 * time.Second)
		if a := s.oneOutage("n0", "the health check failed on n0", 90, 101); a.UnknownSeconds < 60 {
			t.Errorf("%v s are unknown, want the minute without power", a.UnknownSeconds)
		}
	})
}

func TestServiceThatNeverStartsIsAnOutage(t *testing.T) {
	playAudited(t, 2, withPort(), func(s audited) {
		s.kill("n0")
		s.kill("n1")
		s.failCheck("s0", true, s.names...)
		restarted := time.Now()
		s.boot("n0")
		time.Sleep(100 * time.Millisecond)
		s.boot("n1")
		time.Sleep(time.Minute)
		isWhole := func(o journal.Period) bool { return o.From.Sub(restarted).Abs() < time.Second && o.Seconds > 59 }
		if a := s.report(); !slices.ContainsFunc(a.Outages, isWhole) {
			t.Errorf("want an outage of a minute, got %+v", a.Outages)
		}
	})
}
