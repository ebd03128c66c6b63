package daemons

import (
	"slices"
	"testing"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/monitoring/audit/journal"
)

// The report has each gap with its own length. The longer gaps are without BFD, which would move the service.
func TestReportHasEachBriefOutage(t *testing.T) {
	const ms = time.Millisecond
	link := func(s *twoSites, on bool) { s.SilenceLink(s.Host("a1"), on) }
	routers := func(s *twoSites, on bool) { s.StallRouter("a", on) }
	for name, tt := range map[string]struct {
		fault      func(*twoSites, bool)
		network    string
		gap, pause time.Duration
		gaps       int
	}{
		"a node's link":          {fault: link, network: "reflect", gap: 1300 * ms, pause: 2250 * ms, gaps: 5},
		"the routers":            {fault: routers, network: "reflect", gap: 1600 * ms, pause: 3050 * ms, gaps: 4},
		"a node's link, briefly": {fault: link, network: "reflect bfd", gap: 800 * ms, pause: 2250 * ms, gaps: 8},
		"the routers, briefly":   {fault: routers, network: "reflect bfd", gap: 1000 * ms, pause: 3050 * ms, gaps: 8},
	} {
		t.Run(name, func(t *testing.T) {
			playTwoSites(t, tt.network, func(s *twoSites) {
				for range tt.gaps {
					tt.fault(s, true)
					s.watch(tt.gap)
					tt.fault(s, false)
					s.watch(tt.pause)
				}
				s.watch(15 * time.Second)
				outages := s.availability("").Outages
				// The length is known to a probe interval at the steady rate, and a gap is never joined to the next.
				isInexact := func(o journal.Period) bool { return (o.To.Sub(o.From) - tt.gap).Abs() > timing.LossConfirm }
				if len(outages) != tt.gaps || slices.ContainsFunc(outages, isInexact) {
					t.Errorf("clients have failed %d times for %v, and the report has %+v", tt.gaps, tt.gap, outages)
				}
			})
		})
	}
}
