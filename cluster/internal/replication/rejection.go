package replication

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
)

// acceptance is the evidence on whether one peer accepts this node.
type acceptance struct {
	// firstOmitted and lastOmitted are when the first and the last of consecutive digests arrived that list no record of
	// this node.
	firstOmitted, lastOmitted time.Time
	removedAt                 time.Time // of its last removal notice
}

// updateAcceptance reads a peer's answer to a hello. A peer stores only records whose
// signature it trusts, so its digest acknowledges this node's key, in every version.
func (s *Sync) updateAcceptance(p *Peer, m *message.Message, now time.Time) {
	own := func(st record.Stamp) bool {
		return st.Key.Kind.OfNode() && st.Key.Name == s.self && st.Ver.Hi == s.Incarnation
	}
	wasRejected := p.rejectsKey()
	switch {
	case m.Kind == message.Same || slices.ContainsFunc(m.Stamps, own):
		p.acceptance = acceptance{}
		if wasRejected {
			s.Events.Clear(events.Identity, s.self)
		}
	case p.firstOmitted.IsZero():
		p.firstOmitted = now
		p.lastOmitted = now
	default:
		p.lastOmitted = now
	}
}

// notAddedBy reports whether a peer's configuration seems not to list this node yet: the peer is heard only through
// others, has a different node list, and does not report this node as alive.
func (s *Sync) notAddedBy(p *Peer, now time.Time) bool {
	if !p.Alive || p.Joined || now.Sub(p.AliveAt) < p.rejectionDelay() {
		return false
	}
	report := s.PeerReportOf(p.Node.Name)
	return report != nil && !slices.Contains(report.Sees, s.self) && s.NodeListDiffers(p)
}

// rejectionBy returns why a peer rejects this node, or "".
func (s *Sync) rejectionBy(p *Peer, now time.Time) string {
	switch {
	case p.removedBy(now), s.notAddedBy(p, now):
		return fmt.Sprintf("the configuration of %s does not list this node: add it there and reload, or stop rhid here", p.Node.Name)
	case p.rejectsKey():
		return fmt.Sprintf("%s does not trust this node's key (there: rhid keys trust %s)", p.Node.Name, s.self)
	case p.Alive && !p.Joined: // until its state is known, its services would look abandoned
		return p.Rejection
	default:
		return ""
	}
}

// updateRejections signals a changed view when a peer begins or ceases to reject this node.
func (s *Sync) updateRejections(now time.Time) {
	for _, p := range s.Peers {
		if reason := s.rejectionBy(p, now); reason != p.Rejection {
			p.Rejection = reason
			// The pings, hellos and requests that the peer has ignored indicate neither UDP loss nor an MTU fault.
			p.missing = missingRecord{}
			p.Pong = now
			p.hellos = 0
			s.Events.NotifyChange()
		}
	}
}

// Rejection sums up the peers' verdicts; cluster.Rejection describes the results.
func (s *Sync) Rejection(now time.Time) (reason string, unsynced bool) {
	synced := false
	for _, n := range s.Members.Nodes {
		if p := s.Peers[n.Name]; p != nil {
			reason = cmp.Or(reason, p.Rejection)
			synced = synced || (p.Alive && p.Synced && !p.removedBy(now))
		}
	}
	return reason, reason != "" && !synced
}

// IsDistrusted reports whether no peer lists this node as alive, although one has had time to.
func (s *Sync) IsDistrusted(now time.Time) bool {
	hadTime := false
	for name, p := range s.Peers {
		report := s.PeerReportOf(name)
		if s.IDs.Private == nil || !p.Alive || !p.Compatible() {
			continue
		}
		if p.removedBy(now) || (report != nil && slices.Contains(report.Sees, s.self)) {
			return false
		}
		hadTime = hadTime || now.Sub(p.AliveAt) >= s.Members.Profile.Settle
	}
	return hadTime
}

// noteAcceptance sets WasAccepted once a peer lists this node as alive. It waits as long as IsDistrusted does, because a
// peer's first report may be about an earlier run of this node.
func (s *Sync) noteAcceptance() {
	for name, p := range s.Peers {
		if report := s.PeerReportOf(name); !s.WasAccepted && p.Alive && p.Synced && report != nil && slices.Contains(report.Sees, s.self) {
			s.WasAccepted = time.Since(p.AliveAt) >= s.Members.Profile.Settle
		}
	}
}

// rejectionDelay is how long a peer may take to accept this node. It is shorter than
// the settle timeout, so that a starting node knows before it announces.
func (p *Peer) rejectionDelay() time.Duration {
	return min(time.Second, p.replica.Members.Profile.Settle/2)
}

func (p *Peer) rejectsKey() bool {
	return p.Alive && p.lastOmitted.Sub(p.firstOmitted) > p.rejectionDelay()
}

// acceptancePending reports that it is too early to tell whether the peer accepts this node.
func (p *Peer) acceptancePending() bool { return !p.firstOmitted.IsZero() && !p.rejectsKey() }

// removedBy reports a recent removal notice. The peer repeats it whenever this node probes it or tries to join.
func (p *Peer) removedBy(now time.Time) bool {
	members := p.replica.Members
	lease := 3*members.RejoinInterval() + 2*members.Profile.ProbeInterval*time.Duration(len(members.Peers))
	return !p.removedAt.IsZero() && now.Sub(p.removedAt) < lease
}
