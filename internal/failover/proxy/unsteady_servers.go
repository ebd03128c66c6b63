package proxy

import (
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/tried"
)

// This file counts brief losses of the proxy's active servers, as in a crash loop. Between two losses such a server passes the proxy's
// checks, and may still answer no client.
//
// Capability: fitness.

// These are numbers of losses in one series.
const (
	// unsteadyServerLosses keeps a standby from replacing an announcer that gives way for its servers. It is the lower number, because a
	// standby's proxy has no clients, and may miss a loss.
	unsteadyServerLosses = 2
	// failingServerLosses makes any node give way.
	failingServerLosses = 3
)

// serverLosses is a series of losses, each less than GapMemory after the one before.
type serverLosses struct {
	count   int
	lasts   bool      // The latest loss goes on.
	beganAt time.Time // when it began
	lastAt  time.Time // when the servers were last seen to be lost

	givesWay bool
}

// serversKeepFailing decides when a node gives way because its proxy loses its active servers again and again.
//
// A node gives way at the third loss; an announcer does so only if tried.MayMoveFor allows that. A standby that has had two losses gives
// way together with the announcer, and otherwise keeps its place in the order. That lasts until there has been no loss for GapMemory (30
// s), or until a loss ends that was long enough to act on by itself. The argument isLost says that the servers are lost now, and awaitsPeer
// that a site peer may yet notice.
//
// Without this rule, each return of a server in a crash loop would restart the wait of TrackBackupServers, beside a healthy site.
//
// Scripts: servers-crash-in-a-loop, shared-servers-restart, restarted-servers-keep-the-order.
func (s *Monitor) serversKeepFailing(isLost, awaitsPeer bool) bool {
	losses := &s.serverLosses
	s.countServerLosses(isLost)
	isStandby := s.evidence.Facts().AnnouncingSince.IsZero()
	keepsFailing := isLost && losses.count >= failingServerLosses
	switch {
	case isStandby:
		losses.givesWay = losses.givesWay || keepsFailing
		for _, peer := range s.view.Announcers() {
			theirs := peer.Service(s.view.Name)
			losses.givesWay = losses.givesWay || (theirs.OnBackups && s.HasUnsteadyServers())
			if theirs.OnBackups && theirs.UnsteadyServers {
				s.tried.Add(control.SignUnsteadyServers, peer.Name)
			}
		}
	case keepsFailing && !losses.givesWay:
		s.tried.Add(control.SignUnsteadyServers, s.view.Node.Self())
		isNoBetter := func(next tried.Successor) bool { return next.OnBackups || next.UnsteadyServers }
		successors := slices.DeleteFunc(s.tried.SuccessorsOf(s.view.Node.Self()), isNoBetter)
		losses.givesWay = !awaitsPeer && s.tried.MayMoveFor(control.SignUnsteadyServers, []string{s.view.Node.Self()}, successors)
	}
	return losses.givesWay
}

// countServerLosses adds a new loss to the series, and ends a series that is over.
func (s *Monitor) countServerLosses(isLost bool) {
	losses := &s.serverLosses
	if isLost && !losses.lasts {
		losses.count++
		losses.beganAt = s.view.Now
	}
	if isLost || losses.lasts {
		losses.lastAt = s.view.Now
	}
	losses.lasts = isLost
	wasLasting := losses.lastAt.Sub(losses.beganAt) > s.routersTime()+timing.SilentServerSpread
	if !isLost && (wasLasting || !s.view.Within(losses.lastAt, timing.GapMemory)) {
		*losses = serverLosses{}
	}
}

// HasUnsteadyServers reports whether the proxy has lost its active servers repeatedly, so that a move here would not escape a crash loop.
func (s *Monitor) HasUnsteadyServers() bool { return s.serverLosses.count >= unsteadyServerLosses }

// hasServerLosses reports whether the proxy has lost its active servers within GapMemory.
func (s *Monitor) hasServerLosses() bool { return s.serverLosses.count > 0 }

// ForgetServerLosses takes an operator's word that the servers are steady again, and reports whether this node had given way for them.
// Servers that are lost now are not forgotten.
func (s *Monitor) ForgetServerLosses() (gaveWay bool) {
	gaveWay = s.serverLosses.givesWay && !s.serverLosses.lasts
	if gaveWay {
		s.serverLosses = serverLosses{}
	}
	return gaveWay
}
