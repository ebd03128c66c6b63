package latency

import (
	"cmp"
	"hash/maphash"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

const (
	sketchSlots = 1 << 16
	proofQueue  = 256 // proofs that wait for the next call of maintain

	busyQueries         = 3 // from an unproven network, before it is challenged
	challengesPerSecond = 10

	// Each period halves all query counts, and allows one more challenge of each network.
	decayPeriod = 10 * time.Minute
	// A proof expires, or spoofed queries could keep an address probed after it has changed hands.
	proofRenewal  = time.Hour
	proofLifetime = 2 * time.Hour
)

// A slot of the sketch has a network's tag in its upper half, then two flags and a count.
const (
	slotTag        = 0xffffffff << 32
	slotChallenged = 1 << 31
	slotOffered    = 1 << 30 // its proof has been queued
	slotCount      = slotOffered - 1
)

// tracker finds the busiest networks that have a proven address. Anyone can forge a UDP source address, so a
// network without a proof gets only a slot in the sketch: a hash table of constant size that holds counts, but no
// addresses.
type tracker struct {
	seed   maphash.Seed
	sketch [sketchSlots]atomic.Uint64
	proofs chan proof

	proven     atomic.Pointer[map[networkKey]*provenNetwork] // replaced, never modified
	floor      atomic.Uint64                                 // queries to exceed for a place in a full table
	allowance  atomic.Int32                                  // challenges left in this second
	challenges atomic.Uint64

	decayed time.Time // only maintain uses it
}

type proof struct {
	address netip.Addr
	queries uint64
}

type provenNetwork struct {
	address  netip.Addr
	provenAt time.Time
	queries  atomic.Uint64
	renew    atomic.Bool
}

func newTracker(now time.Time) *tracker {
	t := &tracker{seed: maphash.MakeSeed(), proofs: make(chan proof, proofQueue), decayed: now}
	t.proven.Store(&map[networkKey]*provenNetwork{})
	t.allowance.Store(challengesPerSecond)
	return t
}

// observe counts a query, and reports whether to challenge its source. It does not allocate or wait.
// Concurrent queries of one slot may overwrite each other's update, which only makes the count approximate.
func (t *tracker) observe(s *Settings, key networkKey, source netip.Addr, proven, mayChallenge bool) (challenge bool) {
	known := (*t.proven.Load())[key]
	if known != nil {
		known.queries.Add(1)
		if !known.renew.Load() {
			return false
		}
	}
	proven = proven || s.vouchesFor(source)
	var floor uint64
	if known == nil {
		floor = t.floor.Load()
	}
	hash := maphash.Comparable(t.seed, key)
	slot := &t.sketch[hash%sketchSlots]
	tag := hash & slotTag
	value := slot.Load()
	switch {
	case value&slotTag == tag: // the slot already belongs to this network
	case value&slotCount > 1: // a majority vote: the busiest network of a slot keeps it
		slot.Store(value - 1)
		if proven && floor == 0 { // forged queries must not keep a proof out of a table that has room
			t.offer(s, proof{source, 1})
		}
		return false
	default:
		value = tag
	}
	if value&slotCount < slotCount {
		value++
	}
	switch queries := value & slotCount; {
	case value&slotOffered != 0, queries <= floor: // its proof is already queued, or it is not busy enough
	case proven:
		if t.offer(s, proof{source, queries}) {
			value |= slotOffered
		}
	case mayChallenge && value&slotChallenged == 0 && queries >= busyQueries && t.takeChallenge(s, source):
		challenge = true
		value |= slotChallenged
	}
	slot.Store(value)
	return challenge
}

func (t *tracker) takeChallenge(s *Settings, source netip.Addr) bool {
	if t.allowance.Load() <= 0 || !s.Permits(source) || t.allowance.Add(-1) < 0 {
		return false
	}
	t.challenges.Add(1)
	return true
}

func (t *tracker) offer(s *Settings, p proof) bool {
	if !s.Permits(p.address) {
		return false
	}
	select {
	case t.proofs <- p:
		return true
	default:
		return false
	}
}

// maintain admits the queued proofs and evicts the least busy networks. One goroutine calls it every second.
func (t *tracker) maintain(s *Settings, now time.Time) {
	t.allowance.Store(challengesPerSecond)
	table := maps.Clone(*t.proven.Load())
	for range len(t.proofs) {
		p := <-t.proofs
		n := &provenNetwork{address: p.address, provenAt: now}
		if old := table[keyOf(p.address)]; old != nil {
			p.queries = old.queries.Load()
		}
		n.queries.Store(p.queries)
		table[keyOf(p.address)] = n
	}
	if now.Sub(t.decayed) >= decayPeriod {
		t.decayed = now
		t.decay(table)
	}
	for key, n := range table {
		age := now.Sub(n.provenAt)
		n.renew.Store(age >= proofRenewal)
		if age >= proofLifetime || n.queries.Load() == 0 || !s.Permits(n.address) {
			delete(table, key)
		}
	}
	var floor uint64
	if len(table) >= s.MaxResolvers {
		ranked := busiestFirst(table)
		for _, evicted := range ranked[s.MaxResolvers:] {
			delete(table, keyOf(evicted.Address))
		}
		floor = ranked[s.MaxResolvers-1].Queries
	}
	t.floor.Store(floor)
	t.proven.Store(&table)
}

func (t *tracker) decay(table map[networkKey]*provenNetwork) {
	for _, n := range table {
		n.queries.Store(n.queries.Load() / 2)
	}
	for i := range t.sketch {
		value := t.sketch[i].Load()
		t.sketch[i].Store(value&slotTag | (value&slotCount)/2)
	}
}

func busiestFirst(table map[networkKey]*provenNetwork) []Resolver {
	list := make([]Resolver, 0, len(table))
	for _, n := range table {
		list = append(list, Resolver{Address: n.address, Queries: n.queries.Load()})
	}
	slices.SortFunc(list, compareResolvers)
	return list
}

func compareResolvers(a, b Resolver) int {
	return cmp.Or(cmp.Compare(b.Queries, a.Queries), a.Address.Compare(b.Address))
}
