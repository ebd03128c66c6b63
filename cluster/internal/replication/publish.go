package replication

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
)

const (
	peerReportInterval = 500 * time.Millisecond
	refuteGap          = time.Second // minimum time between two raises of the incarnation
	refutesForConflict = 3           // this many raises in a minute are more than a restart explains
)

// PublishState replicates this node's whole state, unless its JSON is unchanged.
func (x *Replicator) PublishState(state State, text []byte) error {
	if bytes.Equal(text, x.ownText) {
		return nil
	}
	if err := x.put(record.State, text, state); err != nil {
		return err
	}
	x.ownText = text
	return nil
}

// PeerReport lists the peers that a node considers alive.
type PeerReport struct {
	Sees      []string  `json:"sees,omitempty"` // live peers, excluding the node itself
	Certainty Certainty `json:"certainty"`

	NeverMatched []string `json:"never_matched,omitempty"` // live peers that it has only seen with another configuration
}

func (s *PeerReport) equal(other *PeerReport) bool {
	return other != nil && s.Certainty == other.Certainty &&
		slices.Equal(s.Sees, other.Sees) && slices.Equal(s.NeverMatched, other.NeverMatched)
}

func (s *PeerReport) check() error {
	if n := max(len(s.Sees), len(s.NeverMatched)); n > wire.MaxNodes {
		return fmt.Errorf("state out of bounds: it sees %d nodes", n)
	}
	return nil
}

// PublishPeerReport publishes a changed list of live peers. It is rate-limited, because one
// membership change alters every node's report.
func (x *Replicator) PublishPeerReport(now time.Time, neverMatched func(node string) bool) {
	if now.Sub(x.reportedAt) < peerReportInterval*max(1, time.Duration(x.Members.Size())/membership.RejoinNodes) {
		return
	}
	report := &PeerReport{Certainty: x.Sync.Certainty}
	for _, n := range x.Members.Nodes {
		if p := x.Peers[n.Name]; p != nil && p.Alive {
			report.Sees = append(report.Sees, n.Name)
			if neverMatched(n.Name) {
				report.NeverMatched = append(report.NeverMatched, n.Name)
			}
		}
	}
	if report.equal(x.ownReport) {
		return
	}
	text, err := json.Marshal(report)
	if err == nil {
		err = x.put(record.PeerReport, text, report)
	}
	if err != nil {
		x.Events.Raise(events.BadMessage, x.self, "", err.Error())
		return
	}
	x.ownReport = report
	x.reportedAt = now
}

func (x *Replicator) nextStamp(k record.Kind) record.Stamp {
	return record.Stamp{Key: k.Of(x.self), Ver: record.Version{Hi: x.Incarnation, Lo: x.sequence + 1, Origin: x.self}}
}

func (x *Replicator) put(k record.Kind, text []byte, value any) error {
	r := record.Record{Stamp: x.nextStamp(k)}
	if err := x.IDs.Seal(&r, text); err != nil {
		return err
	}
	x.sequence++
	x.Accept(r, value, x.self, time.Now())
	return nil
}

// Accept merges a verified record and gossips it if it is new. This node's own states and
// intents are also sent directly to every peer.
func (x *Replicator) Accept(r record.Record, value any, from string, now time.Time) {
	e := x.Store.Entries[r.Key]
	if p := x.Peers[r.Key.Name]; r.Key.Kind == record.State && e != nil && p != nil && r.Ver.Hi > e.Ver.Hi {
		p.leftBeforeRestart = x.HasLeft(p.Node.Name)
	}
	if !x.Store.Merge(r, value, from, now) {
		if x.Store.MergeTTL(r, from, now) {
			x.broadcastTTL(r.Key)
		}
		return
	}
	delete(x.missing, r.Key)
	e = x.Store.Entries[r.Key]
	if r.Key.Kind == record.Intent {
		x.Intents.Merged(e, from, now)
	}
	if r.Ver.Origin == x.self && (r.Key.Kind == record.State || r.Key.Kind == record.Intent) {
		for _, p := range x.Peers {
			p.queueRecord(r.Key)
		}
	}
	x.gossip(e)
	x.Events.NotifyChange()
}

// refute raises the incarnation when a peer has a later version of this node's record. Either the
// state directory was lost or, if it recurs or happens after settling, two nodes share a name.
func (x *Replicator) refute(s record.Stamp, now time.Time) {
	if s.Ver.Hi < x.Incarnation || !x.Store.Wants(s) {
		return
	}
	if s.Ver.Hi>>record.StartCountShift+1 >= record.MaxStartCount || now.Sub(x.refutedAt) < refuteGap {
		return
	}
	if now.Sub(x.refutedAt) > time.Minute {
		x.refutes = 0
	}
	x.refutes++
	x.refutedAt = now
	// A node that settled long ago has already seen every record of its earlier incarnation.
	if x.refutes >= refutesForConflict || (x.Sync.Certainty == Settled && now.Sub(x.Sync.since) > 2*x.Members.Profile.Settle) {
		x.Events.Raise(events.NameConflict, x.self, "", "another node keeps publishing under this node's name")
	}
	startCount := s.Ver.Hi>>record.StartCountShift + 1
	x.Events.Log(slog.LevelWarn, "cluster incarnation raised", "seen", s.Ver.Hi>>record.StartCountShift, "now", startCount)
	x.Incarnation = startCount<<record.StartCountShift | uint64(x.Random.Uint32())
	x.sequence = 0
	x.ownReport = nil
	if x.StateOf(x.self) != nil {
		x.ownText = nil
		if err := x.Republish(); err != nil {
			x.Events.Log(slog.LevelError, "cluster state not published", "error", err)
		}
	}
	x.Events.Unsaved = true
	x.IncarnationRaised()
}
