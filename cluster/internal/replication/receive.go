package replication

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
	"rhid/internal/sys/prose"
)

// fetchDelay is how long to wait for an advertised record before requesting it.
const fetchDelay = 50 * time.Millisecond

// clockStep is the change of a peer's apparent clock skew at which the skew is measured again.
const clockStep = 2 * time.Second

// Receive handles a message of replication.
func (x *Replicator) Receive(p *Peer, m *message.Message, now time.Time) {
	switch m.Kind {
	case message.Records:
		x.handleRecords(p, m, now)
	case message.Digest, message.Same:
		x.handleDigest(p, m, now)
	case message.Removed:
		p.removedAt = now
		x.Sync.updateRejections(now)
	case message.Hello:
		x.handleHello(p, m, now)
	case message.Want:
		x.handleWant(p, m)
	case message.Notice:
		x.trackMissing(x.admitted(m.Stamps, now), m.From, now)
	default: // The caller handles the other kinds.
	}
}

func (x *Replicator) handleHello(p *Peer, m *message.Message, now time.Time) {
	p.helloReceivedAt = now
	p.out.hellosToAnswer = slices.DeleteFunc(p.out.hellosToAnswer, func(old *message.Message) bool { return old.Nonce == m.Nonce })
	if len(p.out.hellosToAnswer) < maxQueuedMessages {
		p.out.hellosToAnswer = append(p.out.hellosToAnswer, m)
	}
	p.WakeWorker()
}

func (x *Replicator) handleWant(p *Peer, m *message.Message) {
	for _, s := range m.Stamps {
		switch {
		case s.Key.Kind == record.Delta && x.Store.Entries[record.State.Of(s.Key.Name)] != nil:
			p.queueStateAfter(s.Key.Name, s.Ver)
		case x.Store.Entries[s.Key] != nil:
			p.queueRecord(s.Key)
		}
	}
}

// Refuse raises a problem for an invalid message or record attributed to node.
func (x *Replicator) Refuse(node string, err error) {
	text := prose.Truncate(err.Error(), wire.MaxErrorText)
	switch {
	case errors.Is(err, identity.ErrNotSigned) && (node == x.self || x.IDs.PresentsUntrustedKey(node)):
		x.Events.Raise(events.Identity, node, "", "a reinstalled host, or possible impersonation: "+text)
	case errors.Is(err, identity.ErrNotSigned):
		x.Events.Raise(events.Identity, node, "", "possible impersonation: "+text)
	case errors.Is(err, message.ErrVersion):
		x.Events.Raise(events.Protocol, node, "", text)
	default:
		x.Events.Raise(events.BadMessage, node, "", text)
	}
}

// handleRecords verifies and merges the records that are newer than the stored ones.
func (x *Replicator) handleRecords(p *Peer, m *message.Message, now time.Time) {
	for _, r := range m.Records {
		if !m.Authenticated {
			r.TTL = record.TTL{} // the origin's signature does not cover the TTL, which comes from the sender
		}
		delete(p.pendingTTLs, r.Key)
		if !x.admits(r.Stamp, now) || !x.isNewer(r, m.From, now) {
			continue
		}
		var value any
		var err error
		key := x.IDs.KeyOf(r.Ver.Origin)
		x.Unlocked(func() { value, err = x.readRecord(&r, key) })
		if origin := x.Peers[r.Ver.Origin]; err != nil && origin != nil && origin.missing.stamp.Key == r.Key {
			origin.missing = missingRecord{} // the record is refused, but the path has delivered it
		}
		switch delta, isDelta := value.(Delta); {
		case errors.Is(err, identity.ErrNotSigned):
			x.Refuse(r.Ver.Origin, fmt.Errorf("record %q, passed on by %s: %w", r.Key.Name, m.From, err))
		case err != nil:
			x.Refuse(m.From, fmt.Errorf("record %q: %w", r.Key.Name, err))
		case isDelta:
			x.handleDelta(p, r, delta, now)
		case r.Key.Kind == record.Intent:
			x.handleIntent(r, value, m.From, now)
		default:
			x.Accept(r, value, m.From, now)
		}
	}
	for _, other := range x.Peers {
		x.Sync.checkPeer(other, now)
	}
}

func (x *Replicator) handleIntent(r record.Record, value any, from string, now time.Time) {
	if err := x.Intents.MakeRoom(r); err != nil {
		x.Refuse(from, fmt.Errorf("there is no room for an intent that it sends: %w", err))
		return
	}
	x.Accept(r, value, from, now)
}

// readRecord verifies and parses a record's body; key is its origin's public key, if known.
func (x *Replicator) readRecord(r *record.Record, key string) (any, error) {
	text, err := wire.Unpack(r.Body)
	if err != nil {
		return nil, err
	}
	if key != "" && !x.IDs.VerifyRecord(key, r.Stamp.Encode(nil), text) {
		return nil, identity.ErrNotSigned
	}
	r.Signer = key
	if r.Key.Kind != record.PeerReport {
		return x.Parse(r, text)
	}
	report := new(PeerReport)
	if err := json.Unmarshal(text, report); err != nil {
		return nil, fmt.Errorf("read a body: %w", err)
	}
	return report, report.check()
}

// admits reports whether a stamp is acceptable. Records about this node are refuted, never stored.
func (x *Replicator) admits(s record.Stamp, now time.Time) bool {
	switch {
	case s.Key.Kind == record.Intent:
		return x.Intents.Admits(s.Ver)
	case !s.Key.Kind.OfNode() || s.Ver.Origin != s.Key.Name || s.Ver.Hi>>record.StartCountShift >= record.MaxStartCount:
		return false
	case s.Key.Name == x.self:
		x.refute(s, now)
		return false
	default:
		return x.Peers[s.Key.Name] != nil
	}
}

// admitted returns the acceptable stamps of a list. The result is never nil.
func (x *Replicator) admitted(list []record.Stamp, now time.Time) []record.Stamp {
	return slices.DeleteFunc(append([]record.Stamp{}, list...), func(s record.Stamp) bool { return !x.admits(s, now) })
}

func (x *Replicator) isNewer(r record.Record, from string, now time.Time) bool {
	if x.Store.Wants(r.Stamp) {
		return true
	}
	if r.Key.Kind == record.Delta {
		return false
	}
	if x.Store.MergeTTL(r, from, now) {
		x.broadcastTTL(r.Key)
	}
	// For equal versions the body breaks the tie, so that all nodes converge.
	return r.Newer(x.Store.Entries[r.Key].Record)
}

// handleDigest compares a peer's digest with the local store. A message of the kind Same means that the peer matches the
// store as it was when the hello was sent.
func (x *Replicator) handleDigest(p *Peer, m *message.Message, now time.Time) {
	x.updateSkew(p, m, now)
	has := make(map[record.Key]record.Version, len(m.Stamps))
	for _, s := range m.Stamps {
		has[s.Key] = s.Ver
	}
	same := m.Kind == message.Same
	list := x.admitted(m.Stamps, now)
	if m.Nonce == x.Sync.nonce {
		x.Sync.updateAcceptance(p, m, now)
		p.digest = slices.DeleteFunc(slices.Clone(list), func(s record.Stamp) bool { return !s.Key.Kind.NeededToSettle() })
		x.requestTTLs(p, func(s record.Stamp) bool { return same || has[s.Key] == s.Ver }, now)
		x.Sync.checkPeer(p, now)
	}
	x.trackMissing(list, m.From, now)
	if !same {
		x.queueMissing(p, has, now)
	}
}

// updateSkew measures the peer's clock. Only a reply is recent enough for that, so a periodic digest that suggests that
// a clock has been set makes this node ask for one.
func (x *Replicator) updateSkew(p *Peer, m *message.Message, now time.Time) {
	skew := m.Clock.Sub(x.Wall()) + m.Waited
	switch {
	case m.Nonce != 0:
		p.Skew = skew
	case p.Alive && p.Synced && (skew-p.Skew).Abs() > clockStep:
		x.RequestReply(p.Node.Name, now, helloBackoff)
	}
}

// queueMissing sends a peer the records that its digest lacks.
func (x *Replicator) queueMissing(p *Peer, has map[record.Key]record.Version, now time.Time) {
	for _, e := range x.Store.Entries {
		// Other nodes send their own records, but every node relays intents so that none is lost.
		sentByThisNode := e.Ver.Origin == x.self || e.Key.Kind == record.Intent
		v, ok := has[e.Key]
		upToDate := ok && e.Ver.Compare(v) <= 0
		// The peer requests a record in transit if that was lost.
		if !sentByThisNode || upToDate || p.inTransit(e.Stamp, now) {
			continue
		}
		if e.Key.Kind == record.Delta {
			p.queueStateAfter(e.Key.Name, cmp.Or(v, has[record.State.Of(e.Key.Name)]))
		} else {
			p.queueRecord(e.Key)
		}
	}
}

// trackMissing schedules a delayed fetch. Most records arrive unrequested, and fetching at once
// would make every peer send everything to a starting node.
func (x *Replicator) trackMissing(list []record.Stamp, from string, now time.Time) {
	for _, s := range x.Store.Missing(list) {
		if p := x.Peers[s.Key.Name]; p != nil && s.Key.Kind.OfNode() && !p.lacksRecord() {
			p.missing = missingRecord{stamp: s, from: from, at: now}
		}
		if earlier, known := x.missing[s.Key]; known || len(x.missing) < wire.MaxListItems {
			x.missing[s.Key] = missingRecord{stamp: s, from: from, at: cmp.Or(earlier.at, now)}
		}
	}
}

// fetchMissing requests the records that are still missing after fetchDelay.
func (x *Replicator) fetchMissing(now time.Time) {
	for k, d := range x.missing {
		switch {
		case !x.Store.Wants(d.stamp):
			delete(x.missing, k)
		case now.Sub(d.at) >= fetchDelay+x.Members.RetryAllowance(now):
			delete(x.missing, k)
			if p := x.Peers[d.from]; p != nil && p.Alive {
				p.requestRecords(d.stamp)
			}
		}
	}
}
