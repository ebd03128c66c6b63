package observed

import (
	"time"

	"rhid/cluster"
	"rhid/internal/sys/times"
)

// This file records when each peer's route came and went, by this node's clock.
//
// Capability: rejoining.

// PeerRoute is the history of one peer's route.
type PeerRoute struct {
	AnnouncingSince time.Time // zero unless the peer announces
	ExportedSince   time.Time // zero unless the peer reports that a router has its route
	WithdrawnAt     time.Time // when the peer last stopped announcing, or went out of contact
	FlushedAt       time.Time // when the peer itself last reported a withdrawal
	ImprovedAt      time.Time // when the peer's route last got a better rank or stronger takeover attributes
	HeardAgainAt    time.Time // when gossip last reached the peer after a gap
	WasExported     bool      // A router has had the route at some time since the peer began to announce.

	ReachedAt    time.Time // when a new result of this node's probes last named the peer
	ProbesLostAt time.Time // when those probes last stopped reaching the peer

	// These fields have the peer's state at the last evaluation, so that the next evaluation can detect a change.
	rank     int
	takeover uint32
	term     uint64
	unheard  bool
}

// Peer returns the history of a peer's route, which is empty at first.
func (s *Facts) Peer(node string) *PeerRoute {
	if route := s.peers[node]; route != nil {
		return route
	}
	return new(PeerRoute)
}

// recordOf returns the entry in which to write the facts about a peer's route.
func (s *Facts) recordOf(node string) *PeerRoute {
	route := s.peers[node]
	if route == nil {
		route = new(PeerRoute)
		s.peers[node] = route
	}
	return route
}

// TrackPeers records what the peers report. It returns the peers whose route has just been exported, and the peers that are heard again and
// have begun to announce meanwhile.
func (s *Facts) TrackPeers() (exported, missed []string) {
	for peer := range s.view.Node.Peers {
		route := s.recordOf(peer.Name)
		state := peer.Service(s.view.Name)
		announcing := peer.Liveness == cluster.Alive && state.Announcing
		s.trackAnnouncement(route, &state, announcing)

		// The state of a peer that was unreachable may be stale, so it counts only once the peer is synchronised.
		inRouters := announcing && peer.Synced && state.IsExported()
		if inRouters && route.ExportedSince.IsZero() {
			exported = append(exported, peer.Name)
		}
		s.view.TrackSince(&route.ExportedSince, inRouters)
		route.WasExported = announcing && (route.WasExported || inRouters)

		if announcing && route.beganUnheard(&state) {
			missed = append(missed, peer.Name)
		}
		// A returning peer's state can arrive while the peer still counts as dead. Its new term must remain a change until the peer is alive.
		if peer.Liveness != cluster.Dead {
			route.term = state.Term
		}
		s.trackContact(route, peer)
	}
	return exported, missed
}

// trackContact records whether a peer is unheard. The peer counts as unheard until this node has its current state again, which can be a
// moment after the peer's heartbeat has returned.
func (s *Facts) trackContact(route *PeerRoute, peer *cluster.NodeView) {
	switch {
	case peer.Liveness == cluster.Dead:
		route.unheard = true
	case route.unheard && peer.Synced:
		route.unheard = false
		route.HeardAgainAt = s.view.Now
	}
}

func (s *Facts) trackAnnouncement(route *PeerRoute, state *cluster.ServiceState, announcing bool) {
	wasAnnouncing := !route.AnnouncingSince.IsZero()
	if announcing != wasAnnouncing || state.Rank != route.rank || state.Takeover != route.takeover {
		s.RoutesChanged()
	}
	if announcing && (state.Rank < route.rank || state.Takeover > route.takeover) {
		route.ImprovedAt = s.view.Now
	}
	if wasAnnouncing && !announcing {
		route.WithdrawnAt = s.view.Now
	}
	if wasAnnouncing && !state.Announcing {
		route.FlushedAt = s.view.Now
		s.KeepFlushedLSAs()
	}
	route.rank = state.Rank
	route.takeover = state.Takeover
	s.view.TrackSince(&route.AnnouncingSince, announcing)
}

// beganUnheard decides whether a peer that is heard again announces a different route than before.
//
// The route is different if the peer's term has changed, or if the peer has just started. A peer that has been away may also have announced
// again in its old term. What the routers said about the peer's earlier route is then discarded.
//
// Without this rule, the loss of the earlier route would count against the new route, and this node would take over for nothing.
//
// Scripts: new-observer-clears-no-step-down, site-returns-and-fails-back-at-once.
func (r *PeerRoute) beganUnheard(state *cluster.ServiceState) bool {
	return r.unheard && (state.Term != r.term || state.Young || state.PausedInTerm > 0)
}

// LastWithdrawal returns when this node or a live peer last stopped announcing.
func (s *Facts) LastWithdrawal() time.Time {
	last := s.WithdrawnAt
	for peer := range s.view.Node.LivePeers {
		last = times.Max(last, s.Peer(peer.Name).WithdrawnAt)
	}
	return last
}
