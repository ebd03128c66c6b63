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
