package sim

import (
	"testing"
	"time"
)

// The tests in this file show that outages page when they add up, whatever the failover rules do about them.

// suffer runs actions in the reference deployment, watches for a time, and returns the score.
func suffer(t *testing.T, length time.Duration, actions ...string) score {
	t.Helper()
	w := bootProduction(t, PlainBGP, false)
	scorer := startScorer(w.World)
	w.visits(actions...)
	w.Advance(length)
	return scorer.finish([]string{"s0"}, nil)
}

func TestFaultThatNoMoveCuresPagesWithinTheBudget(t *testing.T) {
	for _, fault := range []string{
		"flap 1500ms 2s exit-proxy all",
		"flap 1500ms 2s black-hole port all",
		"flap 1500ms 2s black-hole new-connections all",
		"flap 1500ms 2s black-hole router all",
		"flap 3s 8s black-hole host all",
	} {
		t.Run(fault, func(t *testing.T) {
			s := suffer(t, 90*time.Second, fault)
			if !s.Paged || s.Unpaged > 15*time.Second {
				t.Errorf("paged is %t, after %v of failed time", s.Paged, s.Unpaged)
			}
			if (s.Reported - s.Failed).Abs() > s.Failed/5 {
				t.Errorf("clients have failed for %v, and the report has %v", s.Failed, s.Reported)
			}
		})
	}
}

// No node can measure these outages, so they page later.
func TestFaultThatIsOnlySuspectedPages(t *testing.T) {
	for name, actions := range map[string][]string{
		"a site's uplink flaps": {"flap 1500ms 4s silence-uplink a"},
		"servers crash in a loop beside a blocked site": {
			"black-hole host b1,b2", "wait 1m", "flap 1s 2s lose-servers active a1,a2", "hang-servers a1,a2",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if s := suffer(t, 90*time.Second, actions...); !s.Paged {
				t.Errorf("clients have failed for %v, and nobody is paged", s.Failed)
			}
		})
	}
}

func TestMoveThatCuresAFaultPagesNobody(t *testing.T) {
	for _, fault := range []string{
		"flap 1500ms 2s black-hole router a1",
		"flap 1500ms 2s black-hole router a1,a2",
		"flap 1500ms 2s exit-proxy a1",
		"flap 800ms 1s silence-link a1",
		"flap 1500ms 2s lose-gateway a",
	} {
		t.Run(fault, func(t *testing.T) {
			if s := suffer(t, 90*time.Second, fault); s.Paged || s.Failed > 15*time.Second {
				t.Errorf("paged is %t, and clients have failed for %v", s.Paged, s.Failed)
			}
		})
	}
}

// The simulator's backup servers serve the clients, but no node can tell them from a page of apology.
func TestReportHasTheTimeWithoutActiveServers(t *testing.T) {
	const length = 75 * time.Second
	if s := suffer(t, length, "lose-servers active all"); (s.Reported - length).Abs() > 2*time.Second {
		t.Errorf("no node has had an active server for %v, and the report has %v", length, s.Reported)
	}
	if s := suffer(t, length, "lose-servers active a1,a2"); s.Reported > 2*time.Second {
		t.Errorf("the other site has active servers, and the report has %v", s.Reported)
	}
}

// The proxy may have stood still too, until the standby took over.
func TestReportHasTheStartOfAnAnnouncersPause(t *testing.T) {
	for node, want := range map[string]time.Duration{"a1": time.Second, "a2": 0} {
		for _, length := range []string{"1500ms", "1m"} {
			if s := suffer(t, 10*time.Second, "pause "+node, "wait "+length, "undo pause "+node); s.Reported != want {
				t.Errorf("%s has paused for %s, and the report has %v, want %v", node, length, s.Reported, want)
			}
		}
	}
}
