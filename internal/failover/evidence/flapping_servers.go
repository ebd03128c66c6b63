package evidence

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file counts brief losses of the proxy's active servers, as in a crash loop. Between two losses such a server passes the proxy's
// checks, and may still answer no client.
//
// Capability: fitness.

// These are the numbers of losses at which a node gives way. A standby comes first, so that it is not elected in the announcer's place.
const (
	standbyServerLosses   = 2
	announcerServerLosses = 3
)

// serverLosses is a series of losses, each less than GapMemory after the one before.
type serverLosses struct {
	count   int
	lasts   bool      // The latest loss goes on.
	beganAt time.Time // when it began
	lastAt  time.Time // when the servers were last seen to be lost

	sign      sign
	givesWay  bool
	isEndured bool // The servers are lost again, and this announcer stays all the same.
}

// ServersKeepFailing decides when a node gives way because its proxy loses its active servers again and again.
//
// A standby gives way at the second loss, and an announcer at the third if mayMoveFor allows that. Either does so until there has been no
// loss for GapMemory (30 s), or until a loss ends that was long enough to act on by itself. The argument isLost says that the servers are
// lost now, and awaitsPeer that a site peer may yet notice.
//
// Without this rule, each return of a server in a crash loop would restart the wait of yieldsOnBackups, beside a healthy site.
//
// Scripts: servers-crash-in-a-loop, shared-servers-restart.
func (s *Service) ServersKeepFailing(isLost, awaitsPeer bool) bool {
	losses := &s.servers
	if isLost && !losses.lasts {
		losses.count++
		losses.beganAt = s.view.Now
	}
	if isLost || losses.lasts {
		losses.lastAt = s.view.Now
	}
	losses.lasts = isLost
	wasLasting := losses.lastAt.Sub(losses.beganAt) > s.stallTime()+timing.SilentServerSpread
	if !isLost && (wasLasting || !s.view.Within(losses.lastAt, timing.GapMemory)) {
		*losses = serverLosses{sign: losses.sign}
	}
	isStandby := s.facts.AnnouncingSince.IsZero()
	keepsFailing := isLost && losses.count >= announcerServerLosses
	switch {
	case isStandby:
		losses.givesWay = losses.givesWay || losses.count >= standbyServerLosses
	case keepsFailing && !losses.givesWay:
		losses.sign.see(&s.view.Clock, s.self())
		hasServers := slices.DeleteFunc(s.candidatesBesides(s.self()), func(state cluster.ServiceState) bool { return state.OnBackups })
		losses.givesWay = !awaitsPeer && s.mayMoveFor(losses.sign, hasServers)
	}
	for _, peer := range s.view.Announcers() {
		if isStandby && peer.Service(s.view.Name).OnBackups {
			losses.sign.see(&s.view.Clock, peer.Name)
		}
	}
	losses.isEndured = keepsFailing && !isStandby && !awaitsPeer && !losses.givesWay
	return losses.givesWay
}

// HasServerLosses reports whether the proxy has lost its active servers within GapMemory.
func (s *Service) HasServerLosses() bool { return s.servers.count > 0 }
