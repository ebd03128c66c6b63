package retention

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file keeps a failure of the LAN's routers from being taken for a failure of the connections that this node keeps after its
// withdrawal. During such a failure the replies on those connections are lost, as the active node's replies are, and the connections
// continue when the routers recover.

const (
	// lostRepliesTime is how long connections must stall to count as failing, if this host answers them. Path probes need about a second to
	// show that the routers are the cause. The time must be less than the 2 s for which package clientwatch reports a connection as stalled
	// after a retransmission.
	lostRepliesTime = timing.ClientFailure + 2*timing.LossNoticed
	// recoveryTime is how long after the routers' recovery package clientwatch may still report the stalls that the routers caused.
	recoveryTime = 3 * time.Second
	// routersLimit is the longest time for which a port's failure is attributed to the routers. The signs of a router failure can be wrong,
	// as when a filter drops the path probes, and must not leave clients hanging at a host that really fails them.
	routersLimit = 15 * time.Second
)

// lanTrouble records whether the routers of this node's LAN are failing now, and when their last failure ended.
type lanTrouble struct {
	lasts   bool
	endedAt time.Time
}

// ObserveLAN takes the evidence on whether the LAN's routers fail now. It must be called in each evaluation, before Adjust.
func (s *Retainer) ObserveLAN(isInTrouble func() bool) {
	lasts := s.role.IsMember() && isInTrouble()
	if s.lan.lasts && !lasts {
		s.lan.endedAt = s.view.Now
	}
	s.lan.lasts = lasts
}

// isExcusedByRouters reports whether the failure of a port is attributed to the LAN's routers, and not to this host. A failure from before
// the routers' recovery never counts afterwards. A failure that began while this node was active is not attributed to the routers, because
// that failure has moved the service.
func (s *Retainer) isExcusedByRouters(health portHealth) bool {
	switch {
	case health.failedWhileActive:
		return false
	case s.lan.lasts:
		return s.view.Within(health.failingSince, s.waitForRouters())
	default:
		return health.failedAt.Before(s.lan.endedAt.Add(recoveryTime))
	}
}

// waitForRouters returns how long a port's failure is attributed to the failing routers, before the port's connections are reset. If
// another site serves, a client that reconnects is served at once, so the limit is short: twice loss_time, as for a stalled router. If the
// active node is in this site, a reset would not help, because the new connection would need the same routers.
func (s *Retainer) waitForRouters() time.Duration {
	announcers := s.view.Announcers()
	isLocal := func(peer *cluster.NodeView) bool { return !s.view.Node.IsRemote(peer.Name) }
	if len(announcers) == 0 || slices.ContainsFunc(announcers, isLocal) {
		return routersLimit
	}
	return min(2*s.view.Node.Config().Cluster.LossTime, routersLimit)
}
