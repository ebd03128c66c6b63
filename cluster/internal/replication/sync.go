package replication

import (
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/record"
)

const (
	helloInterval         = 300 * time.Millisecond
	answeredHelloInterval = time.Second // the interval once the peer has answered and its records are in transit
	// After this many unsuccessful hellos, the peer probably has records that this node cannot accept.
	hellosBeforeBackoff = 10
	helloBackoff        = 5 * time.Second
)

// Certainty is how much this node's view of the cluster can be trusted.
type Certainty string

// Certainty values.
const (
	Single   Certainty = "single"   // only this node is configured
	Settling Certainty = "settling" // still synchronising with peers
	Settled  Certainty = "settled"  // synchronisation with live peers has ended
	Isolated Certainty = "isolated" // no peer is reachable, although some are expected
)

// Sync tracks the synchronisation with all peers, which follows a start, a stall or isolation.
type Sync struct {
	*replica

	Certainty   Certainty
	ChangedAt   time.Time // wall clock, for display
	WasAccepted bool      // a peer has listed this run of the node as alive, so its key is not the cause of distrust

	since time.Time // when this round began
	nonce uint64    // only digests that echo it count; others may be stale
}

func newSync(shared *replica) *Sync {
	s := &Sync{replica: shared, Certainty: Settling, ChangedAt: shared.Wall()}
	s.begin(time.Now())
	return s
}

func (s *Sync) begin(now time.Time) {
	s.since = now
	s.nonce = rand.Uint64() | 1 // 0 marks an unsolicited digest
}

// Step updates the certainty. Call it after membership.Table.Step.
func (s *Sync) Step(now time.Time) {
	s.joinUnsyncedPeers(now)
	s.updateCertainty(now)
	s.noteAcceptance()
}

func (s *Sync) setCertainty(to Certainty) {
	if s.Certainty == to {
		return
	}
	s.Events.Log(slog.LevelInfo, "cluster certainty", "from", s.Certainty, "to", to)
	s.Certainty = to
	s.ChangedAt = s.Wall()
	s.Events.NotifyChange()
}

// Restart marks the view as settling and synchronises with all peers again.
func (s *Sync) Restart(now time.Time) {
	s.begin(now)
	for _, p := range s.Peers {
		p.ResetSync()
	}
	s.setCertainty(Settling)
	s.sendHellos(now)
}

// sendHellos requests digests from live peers until they are synced.
func (s *Sync) sendHellos(now time.Time) {
	for _, p := range s.Peers {
		wait := helloInterval
		unaccepted := !p.firstOmitted.IsZero() || p.Rejection != ""
		switch {
		case unaccepted: // polling is the only way to follow a peer that rejects this node
		case p.hellos >= hellosBeforeBackoff:
			wait = helloBackoff
		case p.digest != nil:
			// The peer has answered, and its records are in transit.
			wait = answeredHelloInterval
		}
		if p.hellos > 0 {
			wait += s.Members.RetryAllowance(now)
		}
		done := p.Synced && !unaccepted
		if !p.Alive || done || !p.Compatible() || now.Sub(p.helloSentAt) < wait {
			continue
		}
		if !unaccepted {
			p.hellos++
		}
		p.queueHello(now)
	}
}

// checkPeer marks a peer as synced when nothing of its digest is missing.
func (s *Sync) checkPeer(p *Peer, now time.Time) {
	if p.Synced || p.digest == nil || !p.Alive {
		return
	}
	// Keep the digest non-nil even when empty: the peer has answered, but TTLs may still be pending.
	p.digest = append([]record.Stamp{}, s.Store.Missing(p.digest)...)
	if len(p.digest)+len(p.pendingTTLs) > 0 {
		return
	}
	p.Synced = true
	p.digest = nil
	p.hellos = 0
	s.Members.MarkJoined(p.Peer)
	s.updateCertainty(now)
	s.Events.NotifyChange()
}

// joinUnsyncedPeers admits peers that are incompatible or did not sync in time. A peer that is
// known only through others is unreachable, and is not admitted.
func (s *Sync) joinUnsyncedPeers(now time.Time) {
	for _, p := range s.Peers {
		late := now.Sub(p.AliveAt) >= s.Members.Profile.Settle && p.LastSeen.After(p.AliveAt) && !s.notAddedBy(p, now)
		if p.Alive && !p.Joined && (!p.Compatible() || late) {
			s.Members.MarkJoined(p.Peer)
		}
	}
}

func (s *Sync) updateCertainty(now time.Time) {
	if len(s.Peers) == 0 {
		s.setCertainty(Single)
		return
	}
	s.updateRejections(now)
	alive, waiting, gone := s.countPeers()
	switch s.Certainty {
	case Settled:
		if alive == 0 && gone < len(s.Peers) {
			s.setCertainty(Isolated)
		}
	case Isolated:
		if alive > 0 {
			s.Restart(now)
		}
	case Single:
		s.Restart(now)
	default:
		timedOut := now.Sub(s.since) >= s.Members.Profile.Settle
		allSynced := alive > 0 && waiting == 0
		switch {
		case alive > 0 && timedOut:
			s.setCertainty(Settled)
		case allSynced && (alive+gone == len(s.Peers) || s.absencesConfirmed()):
			s.setCertainty(Settled)
		case timedOut:
			s.setCertainty(Isolated)
		}
	}
}

// countPeers counts live peers, those of them not yet synced, and peers that left gracefully.
func (s *Sync) countPeers() (alive, waiting, gone int) {
	for _, p := range s.Peers {
		switch {
		case p.Alive:
			alive++
			// An incompatible peer can never sync, so do not wait for it.
			if (!p.Synced || p.acceptancePending()) && p.Compatible() {
				waiting++
			}
		case p.Liveness() == membership.Left:
			gone++
		}
	}
	return alive, waiting, gone
}

// absencesConfirmed reports whether settled peers also miss every node that is missing here.
func (s *Sync) absencesConfirmed() bool {
	missed := func(name string) bool {
		p := s.Peers[name]
		return p != nil && !p.Alive && p.Liveness() != membership.Left
	}
	settled := false
	for name, p := range s.Peers {
		report := s.PeerReportOf(name)
		if !p.Synced || report == nil {
			continue
		}
		if slices.ContainsFunc(report.Sees, missed) {
			return false
		}
		settled = settled || report.Certainty == Settled
	}
	return settled
}
