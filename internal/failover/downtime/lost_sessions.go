package downtime

import (
	"time"

	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// This file has the sign of an announcer that has lost its routers, and that no peer replaces.
//
// Capability: reporting.

// routeRemoval is how long routers need at least to drop a route with its session.
const routeRemoval = 100 * time.Millisecond

// lostSessions is what an announcer knows about the losses of its sessions.
type lostSessions struct {
	since      time.Time // since when it lacks them, and no peer announces; zero otherwise
	dropsRoute bool      // At the last such loss, the routers dropped its route at once.
}

// isStranded decides whether the clients fail because this announcer has no session.
//
// They do if every other candidate is heard or has stopped, none of them announces, and no router still returns this node's probes, as
// it would in a graceful restart. A node that misses a candidate, or has just resumed after a pause, cannot tell, because a peer has
// probably taken over. The probes need up to a second to show a loss. So if they have shown it the last time, that second counts at once.
//
// Without this rule, a node that has no usable peer would never count the time without its sessions.
//
// Script: lone-node-keeps-losing-sessions.
func (l *lostSessions) isStranded(v *view.Service, in *Facts, resumedAt time.Time) bool {
	v.TrackSince(&l.since, isAloneWithoutSessions(v, in) && !v.Within(resumedAt, lossTime(v)))
	if l.since.IsZero() {
		return false
	}
	isLost := in.Observed.AllPaths(func(p *observed.Path) bool { return len(p.Nodes) == 0 && !p.Service.Returned && !p.Responds() })
	if v.Within(l.since, 2*timing.LossNoticed) {
		l.dropsRoute = l.dropsRoute || isLost
		return isLost || (l.dropsRoute && v.Elapsed(l.since, routeRemoval))
	}
	l.dropsRoute = l.dropsRoute && isLost
	return isLost
}

func isAloneWithoutSessions(v *view.Service, in *Facts) bool {
	if !in.Disconnected || in.Observed.AnnouncingSince.IsZero() || v.HasUnheardNode() {
		return false
	}
	for peer := range v.Node.LivePeers {
		if peer.Service(v.Name).Announcing {
			return false
		}
	}
	return true
}
