package overrides

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
)

// saveEvery bounds the age of TTLs on disk. A wrong clock at the next start can extend an intent by at most
// this plus the downtime.
const saveEvery = time.Minute

// Set manages the intents among the records of a store. The caller serialises access.
type Set struct {
	// Spread merges and replicates a record of this node.
	Spread func(r record.Record, value any, from string, now time.Time)

	self   string
	wall   func() time.Time
	store  *record.Store
	ids    *identity.Registry
	events *events.Queue

	lamport  uint64
	active   int
	savedAt  time.Time
	received []Received
}

// NewSet returns a set whose Spread must be assigned before an intent is added.
func NewSet(self string, wall func() time.Time, store *record.Store, ids *identity.Registry, queue *events.Queue) *Set {
	return &Set{self: self, wall: wall, store: store, ids: ids, events: queue}
}

// Active returns the intents in force, in Lamport order.
func (s *Set) Active(now time.Time) []Intent { return active(s.store, now, s.wall()) }

// Add signs and spreads an intent of this node; left is the remainder of its duration.
func (s *Set) Add(b *Body, left time.Duration) error {
	b.Node = ""
	b.Left = 0
	b.Until = time.Time{}
	b.Clock = 0
	if err := b.check(); err != nil {
		return err
	}
	text, err := json.Marshal(b)
	if err != nil {
		return fmt.Errorf("write the intent: %w", err)
	}
	if len(text) > MaxSize { // peers would reject it
		return fmt.Errorf("%w: %d bytes", errIntent, len(text))
	}
	r := record.Record{
		Stamp: record.Stamp{Key: Key(b.Kind, b.Subject), Ver: record.Version{Hi: s.lamport + 1, Origin: s.self}},
		TTL:   record.TTL{Bounded: b.For > 0, Left: left},
	}
	if err := s.ids.Seal(&r, text); err != nil {
		return err
	}
	if err := s.MakeRoom(r); err != nil {
		return err
	}
	s.Spread(r, b, s.self, time.Now())
	return nil
}

// Admits reports whether an intent with version v is acceptable. It rejects a Lamport time that is far ahead, and an
// origin that is not configured, whose signature cannot be verified.
func (s *Set) Admits(v record.Version) bool {
	verifiable := s.ids.Private == nil || v.Origin == s.self || s.ids.IsPeer(v.Origin)
	return verifiable && v.Hi <= min(maxLamport, s.lamport+maxLamportJump)
}

// MakeRoom evicts the oldest inactive intents if r would not fit otherwise.
func (s *Set) MakeRoom(r record.Record) error {
	n := 1
	size := len(r.Body)
	now := time.Now()
	var inactive []*record.Entry
	for _, e := range s.store.Entries {
		if e.Key.Kind != record.Intent || e.Key == r.Key {
			continue
		}
		n++
		size += len(e.Body)
		if !isActive(e, now) {
			inactive = append(inactive, e)
		}
	}
	slices.SortFunc(inactive, func(a, b *record.Entry) int { return a.Ver.Compare(b.Ver) })
	evicted := 0
	for ; evicted < len(inactive) && (n > maxIntents || size > maxTotalIntentBytes); evicted++ {
		n--
		size -= len(inactive[evicted].Body)
	}
	if n > maxIntents || size > maxTotalIntentBytes {
		return ErrFull
	}
	for _, e := range inactive[:evicted] {
		delete(s.store.Entries, e.Key)
	}
	return nil
}

// Merged must be called after a new intent has been merged into the store.
func (s *Set) Merged(e *record.Entry, from string, now time.Time) {
	b, ok := e.Value.(*Body)
	if ok && from != s.self && len(s.received) < maxIntents { // bounded: the first intents of a flood suffice for the log
		body := Body{Intent: intentOf(e, now, s.wall()), Cleared: b.Cleared}
		s.received = append(s.received, Received{Body: body, From: from})
	}
	s.lamport = max(s.lamport, e.Ver.Hi)
	s.events.Unsaved = true
}

// TakeReceived returns the intents that have come from other nodes since the last call.
func (s *Set) TakeReceived() []Received {
	received := s.received
	s.received = nil
	return received
}

// Step detects expired intents and has them saved, so that a wrong clock cannot revive an intent after a restart.
func (s *Set) Step(now time.Time) {
	count := 0
	for _, e := range s.store.Entries {
		if isActive(e, now) {
			count++
		}
		if e.TTLRunning(now) && now.Sub(s.savedAt) >= saveEvery {
			s.events.Unsaved = true
		}
	}
	if count != s.active {
		s.active = count
		s.events.Unsaved = true
		s.events.NotifyChange()
	}
}

// ToSave returns the intents for Disk.Save. It includes the inactive ones, so that a stale peer cannot revive them.
func (s *Set) ToSave(now time.Time) []record.Record {
	s.savedAt = now
	return s.records(now)
}

func (s *Set) records(now time.Time) []record.Record {
	var list []record.Record
	for _, k := range slices.SortedFunc(maps.Keys(s.store.Entries), record.Key.Compare) {
		if e := s.store.Entries[k]; k.Kind == record.Intent {
			list = append(list, e.WithTTL(e.Expires, now))
		}
	}
	return list
}

// SignUnverifiable re-signs intents that are unsigned, or whose origin was removed or has a
// new key. They keep their Lamport time; if several nodes re-sign one, the last name wins.
func (s *Set) SignUnverifiable() {
	if s.ids.Private == nil {
		return
	}
	now := time.Now()
	for _, r := range s.records(now) {
		key := s.ids.KeyOf(r.Ver.Origin)
		awaitsKey := key == "" && s.ids.IsPeer(r.Ver.Origin)
		verified := key != "" && r.Signer == key
		if awaitsKey || verified {
			continue
		}
		text, err := wire.Unpack(r.Body)
		if err == nil && key != "" && s.ids.VerifyRecord(key, r.Stamp.Encode(nil), text) {
			s.store.Entries[r.Key].Signer = key
			continue
		}
		value := s.store.Entries[r.Key].Value
		r.Ver.Lo++
		r.Ver.Origin = s.self
		if err == nil {
			err = s.ids.Seal(&r, identity.StripSignature(text))
		}
		if err != nil {
			s.events.Raise(events.Disk, "", "", "an intent cannot be signed: "+err.Error())
			continue
		}
		s.Spread(r, value, s.self, now)
	}
}

// importClockLead puts imported intents after the commands that the cluster accepted
// during this node's absence, whose Lamport times it does not know yet.
const importClockLead = 1 << 16

// Restore loads the stored intents, and then applies the changes that were made while the node ran outside a cluster.
func (s *Set) Restore(stored File, changes []Body) {
	if stored.legacy && s.ids.Private != nil {
		claimLegacyIntents(stored.entries, s.self)
	}
	for _, e := range stored.entries {
		s.store.Merge(e.Record, e.Value, s.self, time.Now())
		s.lamport = max(s.lamport, e.Ver.Hi)
	}
	if len(changes) > 0 {
		s.lamport += importClockLead
	}
	for _, change := range changes {
		left := change.For
		if !change.Until.IsZero() {
			left = max(0, change.Until.Sub(s.wall()))
		}
		if err := s.Add(&change, left); err != nil {
			detail := fmt.Sprintf("the %s of %s was not imported: %v; repeat the command", change.Kind, change.Subject, err)
			s.events.RaiseFor(events.Forever, events.Disk, "", change.Subject, detail)
		}
	}
}
