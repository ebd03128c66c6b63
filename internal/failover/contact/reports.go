package contact

import (
	"time"

	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
)

// This file keeps a node that is out of contact from reporting an outage which it cannot know of.
//
// Capability: reporting.

// TrackUnheardService decides whether a node that knows of no active node suppresses the report of an outage.
//
// The node reports no outage if a candidate is unheard, and either this node's own link or router is silent, or another host answers this
// node's probes. The unheard node may then be serving. This node's link or router counts as silent until Rejoin (3 s) after it answers
// again, because the router answers before the routes and gossip are back.
//
// Without this rule, a node that is cut off would raise a critical alarm for a service whose clients are served.
//
// Scripts: cut-off-node-claims-no-outage, returning-site-claims-no-outage.
func (s *Tracker) TrackUnheardService(network *observed.Network) bool {
	isSilent := network.OwnLinkDown() || (s.episode.listens && network.RouterSilent())
	if s.silence.ongoing && !isSilent {
		s.silence.endedAt = s.view.Now
	}
	s.silence.ongoing = isSilent
	if s.view.Remote || !s.view.HasUnheardNode() || len(s.view.Exporters()) > 0 {
		return false
	}
	return isSilent || s.view.Within(s.silence.endedAt, timing.Rejoin) || s.evidence.LeadsToAnotherHost()
}

// ReturnsUnheard reports whether this node has just come back from an absence, and does not hear every candidate yet. An unheard candidate
// may be serving the clients. This node's own probes pass only after this node has waited for gossip and announced, and its route has
// spread.
func (s *Tracker) ReturnsUnheard() bool {
	if !s.view.HasUnheardNode() {
		return false
	}
	absence := &s.episode.absence
	isBack := absence.catchingUp() && !absence.ongoing
	isJustBack := isBack && s.view.Within(absence.endedAt, timing.Rejoin+s.view.Node.Config().Cluster.LossTime)
	return isJustBack || s.evidence.OwnRouteMayBeLate()
}

// silence is the latest period in which this node's own link or router did not answer.
type silence struct {
	ongoing bool
	endedAt time.Time
}
