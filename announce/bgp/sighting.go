package bgp

import (
	"encoding/binary"
	"math"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
)

// longestPath limits the ASNs stored per path, because remote speakers control its length.
const longestPath = 32

// Sighting is a route that a neighbour advertised for an allowed prefix in the current session: its best path,
// if its export policy permits.
type Sighting struct {
	Neighbour        string // its address
	Here             bool   // false if withdrawn
	MED              uint32
	Communities      announce.Communities
	LargeCommunities []announce.LargeCommunity
	ASPath           []uint32 // the last longestPath ASNs, without AS_SETs; ends with the origin AS
	At               time.Time
}

// sightings is the Adj-RIB-In of all neighbours. It stores only prefixes that overlap allowed ones, so a full
// table costs no extra memory.
type sightings struct {
	at      map[netip.Prefix]map[string]Sighting // by prefix and the neighbour's address
	count   map[string]int                       // stored non-VIP prefixes, by the neighbour's address
	unread  map[netip.Prefix]bool                // for ChangedSightings
	changed chan struct{}
	watched watched
}

// watched indexes the prefixes of interest for fast lookup.
type watched struct {
	allowed  map[netip.Prefix]bool
	covers   map[netip.Prefix]bool // supernets of allowed prefixes, except the default route
	blocks   []netip.Prefix        // allowed prefixes that are not host routes
	families map[bool]bool         // of the allowed ones; true is IPv4
}

func newSightings(allowed []netip.Prefix) sightings {
	s := sightings{at: map[netip.Prefix]map[string]Sighting{}, count: map[string]int{}, changed: make(chan struct{}, 1)}
	s.unread = map[netip.Prefix]bool{}
	s.setAllowed(allowed)
	return s
}

func watch(allowed []netip.Prefix) watched {
	w := watched{allowed: map[netip.Prefix]bool{}, covers: map[netip.Prefix]bool{}, families: map[bool]bool{}}
	for _, p := range allowed {
		w.allowed[p] = true
		w.families[p.Addr().Is4()] = true
		if !p.IsSingleIP() {
			w.blocks = append(w.blocks, p)
		}
		for bits := p.Bits() - 1; bits > 0; bits-- {
			c := netip.PrefixFrom(p.Addr(), bits).Masked()
			if w.covers[c] {
				break // its supernets are already recorded
			}
			w.covers[c] = true
		}
	}
	return w
}

// overlaps reports whether p is a supernet or subnet of an allowed prefix.
func (w watched) overlaps(p netip.Prefix) bool {
	return w.covers[p] || slices.ContainsFunc(w.blocks, func(b netip.Prefix) bool { return b.Bits() < p.Bits() && b.Contains(p.Addr()) })
}

// setAllowed replaces the allowed prefixes and reports whether any were added.
func (s *sightings) setAllowed(allowed []netip.Prefix) (added bool) {
	added = slices.ContainsFunc(allowed, func(p netip.Prefix) bool { return !s.watched.allowed[p] })
	before := s.watched
	s.watched = watch(allowed)
	clear(s.count)
	for p, from := range s.at {
		if before.allowed[p] || s.watched.allowed[p] {
			s.markUnread(p)
		}
		switch {
		case s.watched.ignores(p):
			delete(s.at, p)
		case !s.watched.allowed[p]:
			for place := range from {
				s.count[place]++
			}
		}
	}
	return added
}

// ignores reports whether received routes for p are discarded.
func (w watched) ignores(p netip.Prefix) bool { return !w.allowed[p] && !w.overlaps(p) }

// store stores a received route, and returns false if the route exceeds the neighbour's prefix limit.
func (s *sightings) store(p netip.Prefix, st Sighting, limit int) bool {
	allowed := s.watched.allowed[p]
	_, known := s.at[p][st.Neighbour]
	switch {
	case !allowed && !st.Here:
		if known {
			s.drop(p, st.Neighbour)
		}
		return true
	case !known && s.count[st.Neighbour] >= limit && !allowed:
		return false
	case s.at[p] == nil:
		s.at[p] = map[string]Sighting{}
	}
	if !known && !allowed {
		s.count[st.Neighbour]++
	}
	s.at[p][st.Neighbour] = st
	if allowed {
		s.markUnread(p)
	}
	return true
}

func (s *sightings) markUnread(p netip.Prefix) {
	s.unread[p] = true
	announce.Signal(s.changed)
}

func (s *sightings) hasOverlaps() bool {
	for _, count := range s.count {
		if count > 0 {
			return true
		}
	}
	return false
}

func (s *sightings) drop(p netip.Prefix, place string) {
	delete(s.at[p], place)
	if s.watched.allowed[p] {
		s.markUnread(p)
	} else {
		s.count[place]--
	}
	if len(s.at[p]) == 0 {
		delete(s.at, p)
	}
}

func (s *sightings) forget(place string) {
	for p, from := range s.at {
		if _, known := from[place]; known {
			s.drop(p, place)
		}
	}
	announce.Signal(s.changed)
}

// prefixCounter estimates the number of distinct prefixes in a small bitmap (linear counting).
type prefixCounter struct {
	bits [1 << 12]uint64
	ones int
}

func (t *prefixCounter) add(p netip.Prefix) {
	a := p.Addr().As16()
	i := mix(mix(mix(uint64(p.Bits()))^binary.BigEndian.Uint64(a[:8]))^binary.BigEndian.Uint64(a[8:])) >> (64 - 18)
	if w, bit := &t.bits[i/64], uint64(1)<<(i%64); *w&bit == 0 {
		*w |= bit
		t.ones++
	}
}

// mix is the finaliser of SplitMix64. It has no key, so that the same routes always give the same count.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func (t *prefixCounter) count() int {
	const all = 1 << 18
	return int(math.Round(-all * math.Log1p(-float64(min(t.ones, all-1))/all)))
}
