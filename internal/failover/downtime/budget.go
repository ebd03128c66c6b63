package downtime

import (
	"slices"
	"time"

	"rhid/internal/failover/timing"
)

// This file decides when the downtime pages.
//
// Capability: reporting.

// budget says whether a service's downtime is too much.
type budget struct {
	overSince   time.Time // zero while the downtime is within the budget
	seriesBegan time.Time // the start of the first outage, if that downtime comes from a series; zero otherwise
}

// limits are the budget's times. They grow with a loss_time above its default, because rhid then waits longer before it moves a service.
type limits struct{ window, budget, lasting, brief time.Duration }

func limitsFor(lossTime time.Duration) limits {
	const (
		defaultLossTime = 2 * time.Second
		unmeasured      = time.Second // The first outages of a series are measured too short, because the nodes still probe at the steady rate.
	)
	scale := func(d time.Duration) time.Duration {
		return time.Duration(float64(d) * max(1, float64(lossTime)/float64(defaultLossTime)))
	}
	return limits{
		window:  scale(timing.DowntimeWindow),
		budget:  scale(timing.DowntimeBudget - unmeasured),
		lasting: scale(timing.LastingOutage),
		brief:   scale(2 * defaultLossTime),
	}
}

// judge decides when outages page.
//
// Somebody must be paged by the time that the outages add up to DowntimeBudget (15 s) within DowntimeWindow (2 min). One outage raises an
// alarm after LastingOutage (7 s), for as long as it lasts. A series of outages raises one that pages without a further wait, and
// that stands until there has been no outage for OutagePause (7 s). Prometheus may need PageDelay (4 s) to see it, so it is raised when the
// sum would reach the budget if the last 4 s were repeated. The sum starts afresh after an outage that has used the whole budget, so that
// the failovers which follow it page nobody.
//
// Without this rule, each alarm of a fault that no failover repairs would be too brief to page anybody.
//
// Scripts: flapping-without-another-site-pages, every-host-drops-briefly, site-drops-briefly.
func (b *budget) judge(c *timing.Clock, l limits, outages periods, isOpen bool) {
	for i, p := range slices.Backward(outages) {
		if hasEnded := !isOpen || i < len(outages)-1; hasEnded && p.length() >= l.budget {
			outages = outages[i+1:]
			break
		}
	}
	if len(outages) == 0 {
		*b = budget{}
		return
	}
	last := outages[len(outages)-1]
	isLasting := isOpen && c.Elapsed(last.from, l.lasting)
	// One failover that works must not page, whatever came before it.
	isSeries := len(outages) > 2 || (len(outages) == 2 && last.length() >= l.brief)
	switch {
	case !isSeries, last.length() >= l.budget, !isOpen && c.Elapsed(last.to, timing.OutagePause):
		b.seriesBegan = time.Time{}
	case b.seriesBegan.IsZero() && last.length() < l.lasting && isAboutToExceed(c, l, outages, isOpen):
		b.seriesBegan = outages[0].from
	}
	if isOpen {
		c.WakeAt(last.from.Add(l.brief))
		c.WakeAt(last.from.Add(l.budget))
	}
	c.TrackSince(&b.overSince, isLasting || !b.seriesBegan.IsZero())
}

// isAboutToExceed reports whether the outages may reach the budget before a page has arrived.
func isAboutToExceed(c *timing.Clock, l limits, outages periods, isOpen bool) bool {
	sum := outages.sumWithin(period{c.Now.Add(-l.window), c.Now})
	expected := outages.sumWithin(period{c.Now.Add(-timing.PageDelay), c.Now})
	missing := l.budget - sum - expected
	if isOpen && missing > 0 { // Both sums may grow meanwhile.
		c.WakeAt(c.Now.Add(max(missing/2, time.Millisecond)))
	}
	return missing <= 0
}
