package record

import (
	"hash/fnv"
	"time"

	"rhid/cluster/internal/wire"
)

// Entry is a stored record with its parsed body.
type Entry struct {
	Record
	Value   any       // State body, delta log, peer report or intent body; never changed
	Expires time.Time // monotonic; meaningful if TTL.Bounded is set

	// estimates holds each node's estimated expiry while TTL.Estimated is set.
	estimates map[string]time.Time
}

// Store keeps the newest record of each key. Merging takes the maximum of a total order, so it is commutative and idempotent.
type Store struct {
	self    string
	Entries map[Key]*Entry
}

// NewStore returns the empty store of a node.
func NewStore(self string) *Store { return &Store{self, map[Key]*Entry{}} }

// Wants reports whether a stamp is newer than the stored record.
func (s *Store) Wants(st Stamp) bool {
	e := s.Entries[st.Key]
	if e == nil && st.Key.Kind == Delta { // a whole state includes all earlier deltas
		e = s.Entries[State.Of(st.Key.Name)]
	}
	return e == nil || st.Ver.Compare(e.Ver) > 0
}

// Merge reports whether the record was new. from is the node that sent it.
func (s *Store) Merge(r Record, value any, from string, now time.Time) bool {
	e := s.Entries[r.Key]
	if e != nil && !r.Newer(e.Record) {
		return false
	}
	e = &Entry{Record: r, Value: value}
	e.TTL = r.TTL.clampTo(value)
	e.Expires = now.Add(e.TTL.Left)
	if e.TTL.Estimated {
		e.estimates = map[string]time.Time{from: e.Expires}
	}
	s.Entries[r.Key] = e
	if r.Key.Kind == State {
		delete(s.Entries, Delta.Of(r.Key.Name))
	}
	return true
}

// Get returns a record for sending, with its current TTL. For an estimated TTL it prefers this node's own estimate.
func (s *Store) Get(k Key, now time.Time) (Record, bool) {
	e := s.Entries[k]
	if e == nil {
		return Record{}, false
	}
	until := e.Expires
	if own, ok := e.estimates[s.self]; ok {
		until = own
	}
	return e.WithTTL(until, now), true
}

// Stamps lists what the store has, in no order.
func (s *Store) Stamps() []Stamp {
	list := make([]Stamp, 0, len(s.Entries))
	for _, e := range s.Entries {
		list = append(list, e.Stamp)
	}
	return list
}

// Sum hashes the stamps needed to settle, so that peers in sync can skip the digest. A collision lasts only
// until the next change.
func (s *Store) Sum() uint64 {
	var sum uint64
	var b [2*wire.MaxName + 32]byte
	for _, e := range s.Entries {
		if !e.Key.Kind.NeededToSettle() {
			continue
		}
		h := fnv.New64a()
		h.Write(e.Stamp.Encode(b[:0]))
		sum += mix(h.Sum64())
	}
	return sum
}

// mix spreads a hash over all bits, so that sums of hashes do not collide
// where the hashes are close (the finaliser of SplitMix64).
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// Missing returns the stamps whose records are absent or outdated in the store.
func (s *Store) Missing(list []Stamp) []Stamp {
	var miss []Stamp
	for _, st := range list {
		if st.Key.Kind.Known() && s.Wants(st) {
			miss = append(miss, st)
		}
	}
	return miss
}
