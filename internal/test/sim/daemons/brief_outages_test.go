package daemons

import (
	"slices"
	"testing"
	"time"

	"rhid/internal/audit/journal"
	"rhid/internal/failover/timing"
)

func TestReportHasEachBriefOutage(t *testing.T) {
	const (
		gaps   = 8
		missed = 2 // Probes at the steady rate can miss a gap of less than a second.
	)
	for name, tt := range map[string]struct {
		fault      func(*twoSites, bool)
		gap, pause time.Duration
	}{
		"a node's link": {func(s *twoSites, on bool) { s.SilenceLink(s.Host("a1"), on) }, 800 * time.Millisecond, 2250 * time.Millisecond},
		"the routers":   {func(s *twoSites, on bool) { s.StallRouter("a", on) }, time.Second, 3050 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			playTwoSites(t, "reflect bfd", func(s *twoSites) {
				for range gaps {
					tt.fault(s, true)
					s.watch(tt.gap)
					tt.fault(s, false)
					s.watch(tt.pause)
				}
				s.watch(15 * time.Second)
				outages := s.availability("").Outages
				// The length is known to a probe interval at the steady rate, and a gap is never joined to the next.
				isInexact := func(o journal.Period) bool { return (o.To.Sub(o.From) - tt.gap).Abs() > timing.LossConfirm }
				if len(outages) < gaps-missed || len(outages) > gaps || slices.ContainsFunc(outages, isInexact) {
					t.Errorf("clients have failed %d times for %v, and the report has %+v", gaps, tt.gap, outages)
				}
			})
		})
	}
}
