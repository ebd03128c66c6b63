package retention

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file keeps trouble of the LAN's routers from counting against the connections that this node retains. Their replies
// are lost meanwhile, as those of the active node are, and they go on when the routers recover.

const (
	// lostRepliesTime is how long connections must stall if this host answers them. Path probes need about a second to show
	// that the routers are the cause. It must be less than the 2 s for which the client watch counts a retransmission.
	lostRepliesTime = timing.ClientFailure + 2*timing.LossNoticed
	// recoveryTime is how long after the routers' recovery the client watch may still report the stalls that they caused.
	recoveryTime = 3 * time.Second
	// routersLimit is how long trouble of the routers excuses a port at most. The signs of that trouble can be wrong, as when
	// a filter drops the path probes, and must not leave clients hanging at a host that really fails them.
	routersLimit = 15 * time.Second
)

// lanTrouble is the latest trouble of the LAN's routers.
type lanTrouble struct {
	lasts   bool
	endedAt time.Time
}

// ObserveLAN takes the evidence on whether the LAN's routers fail now. It must be called in each evaluation, before Adjust.
func (s *Service) ObserveLAN(isInTrouble func() bool) {
	lasts := s.role.IsMember() && isInTrouble()
	if s.lan.lasts && !lasts {
		s.lan.endedAt = s.view.Now
	}
	s.lan.lasts = lasts
}

// isExcusedByRouters reports whether the routers explain the failure of a port. What has failed before their recovery
// never counts after it. A failure that began while this node was active is not excused, because the service has moved for it.
func (s *Service) isExcusedByRouters(health portHealth) bool {
	switch {
	case health.failedWhileActive:
		return false
	case s.lan.lasts:
		return s.view.Within(health.failingSince, s.waitForRouters())
	default:
		return health.failedAt.Before(s.lan.endedAt.Add(recoveryTime))
	}
}

// waitForRouters is how long a port may fail while the routers do. If another site serves, a client that reconnects is served
// at once, so the wait is that for a stalled router. Within this LAN, a reset would gain the client nothing.
func (s *Service) waitForRouters() time.Duration {
	announcers := s.view.Announcers()
	isLocal := func(peer *cluster.NodeView) bool { return !s.view.Node.IsRemote(peer.Name) }
	if len(announcers) == 0 || slices.ContainsFunc(announcers, isLocal) {
		return routersLimit
	}
	return min(2*s.view.Node.Config().Cluster.LossTime, routersLimit)
}
