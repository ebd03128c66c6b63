package downtime

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/sys/times"
)

// A node's probes miss some outages of less than a second, and an announcer's probes miss its own host's faults. So the nodes tell each
// other of the brief outages that they have seen, and all have nearly the same account.
//
// Capability: reporting.

// sharedOutages is the latest brief outage of each node.
type sharedOutages struct {
	own   cluster.BriefOutage
	peers map[string]uint32 // the Number that has been entered last

	endedAt time.Time // when the latest of them all ended
}

func (s *sharedOutages) publish(outage period) {
	s.endedAt = outage.to
	length := outage.length()
	s.own = cluster.BriefOutage{Number: s.own.Number + 1, Milliseconds: uint32(length.Milliseconds())} //nolint:gosec // it is brief
}

// collect adds the outages that the peers have just reported. What a peer reports when it is first heard, or after a long silence, may be
// old, and is left out.
func (s *sharedOutages) collect(v *view.Service, a *account) {
	for peer := range v.Node.Peers {
		if peer.Liveness != cluster.Alive {
			if !v.Within(peer.Since, briefLimit(v)) {
				delete(s.peers, peer.Name)
			}
			continue
		}
		theirs := peer.Service(v.Name).LastOutage
		entered, isKnown := s.peers[peer.Name]
		isFirst := !isKnown && theirs.Number == 1 && v.Now.Sub(peer.Since) > briefLimit(v)
		if theirs.Number == entered {
			continue
		}
		if theirs.Number > entered && (isKnown || isFirst) {
			length := min(time.Duration(theirs.Milliseconds)*time.Millisecond, briefLimit(v))
			// The fault may have delayed the report. One that comes soon after a known outage is about that outage.
			end := v.Now
			if known := a.lastEnd(); v.Now.Sub(known) < timing.VerdictLag {
				end = known
			}
			a.addHeard(period{end.Add(-length), end})
			s.endedAt = times.Max(s.endedAt, end)
		}
		if s.peers == nil {
			s.peers = map[string]uint32{}
		}
		s.peers[peer.Name] = theirs.Number
	}
}
