package downtime

import (
	"net/netip"
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// This file decides when the account of a service begins.
//
// Capability: reporting.

// firstRoute follows a service's first route until the service has begun.
type firstRoute struct {
	worksSince time.Time
	beganAt    time.Time // zero until the service has begun
}

func (f *firstRoute) hasBegun() bool { return !f.beganAt.IsZero() }

// trackBeginning decides when a service has begun, and so from when its outages count.
//
// A node that joins a running service begins with the first route that it sees. After a cold start, that route must first have worked for
// a second, or have had twice loss_time to do so. With BFD, FRR resets each neighbour's first session at once, so the route comes and goes.
// A failed health check of the node that announces has no such excuse, so the service then begins at once.
//
// Without this rule, the report of a new cluster would often begin with an outage that is blamed on its routers.
//
// Scripts: first-route-is-no-outage, failed-check-begins-account.
func (f *firstRoute) trackBeginning(v *view.Service, in *Facts, r routes, wasAnnouncer bool) {
	exportedAt := in.Observed.FirstExportAt
	if f.hasBegun() || exportedAt.IsZero() {
		return
	}
	losesProbes := slices.ContainsFunc(v.VIPs(), func(vip netip.Prefix) bool { return isLost(v, in, vip) })
	v.TrackSince(&f.worksSince, r.hasHealthyRoute && !in.Disconnected && !losesProbes)
	failsCheck := wasAnnouncer && !in.UnhealthySince.IsZero()
	if !in.Observed.SawColdStart || failsCheck || v.Elapsed(f.worksSince, 2*timing.LossNoticed) || v.Elapsed(exportedAt, briefLimit(v)) {
		f.beganAt = v.Now
	}
}
