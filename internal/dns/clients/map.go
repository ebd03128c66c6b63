// Package clients maps a client's address to its region and ISP, from a CSV or MaxMind file.
package clients

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
	"net/netip"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Limits of a map.
const (
	MaxPrefixes  = 1_000_000
	maxLocations = math.MaxUint16
	maxBitsIPv6  = 64 // longer than any client subnet that resolvers send
)

// Location is a client's region and ISP. Either is empty if unknown.
type Location struct {
	Region string `json:"region,omitempty"`
	ISP    string `json:"isp,omitempty"`
}

// Entry gives the location of a prefix.
type Entry struct {
	Prefix netip.Prefix
	Location
}

// Map is an immutable longest-prefix-match table, which can be sent as JSON. A nil Map is empty.
type Map struct {
	ipv4, ipv6 ranges
	locations  []Location // the first is the unknown location
	prefixes   int
}

// ranges divides an address family into consecutive ranges. Neighbours differ in location.
type ranges struct {
	starts    []uint64 // ascending from 0; see addressKey
	locations []uint16
}

// span is a prefix as an inclusive range of keys.
type span struct {
	first, last uint64
	location    uint16
}

// Normalise returns the form in which regions and ISPs are compared, ignoring case, width and invisible padding.
func Normalise(label string) string {
	if strings.ContainsFunc(label, func(r rune) bool { return r > unicode.MaxASCII }) {
		label = strings.TrimFunc(norm.NFKC.String(label), func(r rune) bool { return unicode.In(r, unicode.Cf, unicode.White_Space) })
	}
	return strings.ToLower(strings.TrimSpace(label))
}

func (l Location) normalised() Location { return Location{Normalise(l.Region), Normalise(l.ISP)} }

// New builds a map. Of two entries for one prefix, the later wins.
func New(entries []Entry) (*Map, error) {
	var b builder
	for _, entry := range entries {
		if err := b.add(entry.Prefix, entry.normalised()); err != nil {
			return nil, err
		}
	}
	return b.build(), nil
}

// Len returns the number of prefixes that the map was built from.
func (m *Map) Len() int {
	if m == nil {
		return 0
	}
	return m.prefixes
}

// Lookup returns the normalised location of addr, and the length of the widest
// prefix around addr in which all addresses have it. An IPv4-mapped address counts as IPv4.
func (m *Map) Lookup(addr netip.Addr) (location Location, scope int) {
	if m.Len() == 0 || !addr.IsValid() {
		return Location{}, 0
	}
	r := &m.ipv6
	if addr = addr.Unmap(); addr.Is4() {
		r = &m.ipv4
	}
	key := addressKey(addr)
	i, exact := slices.BinarySearch(r.starts, key)
	if !exact {
		i--
	}
	// The scope must include the first bit that tells addr from each neighbouring range.
	if i > 0 {
		scope = bits.LeadingZeros64(key^(r.starts[i]-1)) + 1
	}
	if i+1 < len(r.starts) {
		scope = max(scope, bits.LeadingZeros64(key^r.starts[i+1])+1)
	}
	return m.locations[r.locations[i]], scope
}

// addressKey returns the leading 64 bits of addr, padding IPv4 with zeros.
func addressKey(addr netip.Addr) uint64 {
	b := addr.As16()
	if addr.Is4() {
		return binary.BigEndian.Uint64(b[8:]) << 32
	}
	return binary.BigEndian.Uint64(b[:8])
}

type builder struct {
	ipv4, ipv6 []span
	indexes    map[Location]uint16
}

// add records a prefix with a normalised location.
func (b *builder) add(prefix netip.Prefix, location Location) error {
	if b.indexes == nil {
		b.indexes = map[Location]uint16{{}: 0}
	}
	index, known := b.indexes[location]
	switch {
	case !prefix.IsValid() || prefix.Bits() > maxBitsIPv6:
		return fmt.Errorf("%s is not supported; use an IPv4 prefix, or an IPv6 prefix of /%d or shorter", prefix, maxBitsIPv6)
	case len(b.ipv4)+len(b.ipv6) == MaxPrefixes:
		return fmt.Errorf("more than %d prefixes; aggregate them or cover fewer clients", MaxPrefixes)
	case !known && len(b.indexes) > maxLocations:
		return fmt.Errorf("more than %d combinations of region and ISP; use larger regions", maxLocations)
	case !known:
		index = uint16(len(b.indexes))
		b.indexes[location] = index
	}
	first := addressKey(prefix.Masked().Addr())
	s := span{first, first | math.MaxUint64>>prefix.Bits(), index}
	if prefix.Addr().Is4() {
		b.ipv4 = append(b.ipv4, s)
	} else {
		b.ipv6 = append(b.ipv6, s)
	}
	return nil
}

func (b *builder) build() *Map {
	m := &Map{ipv4: flatten(b.ipv4), ipv6: flatten(b.ipv6), prefixes: len(b.ipv4) + len(b.ipv6)}
	m.locations = make([]Location, max(len(b.indexes), 1))
	for location, index := range b.indexes {
		m.locations[index] = location
	}
	return m
}

// flatten turns nested prefixes into ranges, in which the innermost prefix wins.
func flatten(spans []span) ranges {
	slices.SortStableFunc(spans, func(a, b span) int { return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(b.last, a.last)) })
	var r ranges
	r.begin(0, 0)
	enclosing := []span{{last: math.MaxUint64}}
	closeBefore := func(key uint64) {
		for top := len(enclosing) - 1; enclosing[top].last < key; top-- {
			r.begin(enclosing[top].last+1, enclosing[top-1].location)
			enclosing = enclosing[:top]
		}
	}
	for _, s := range spans {
		closeBefore(s.first)
		r.begin(s.first, s.location)
		enclosing = append(enclosing, s)
	}
	closeBefore(math.MaxUint64)
	return r
}

// begin appends a range. It replaces a previous range that would be empty, and extends one with the same location.
func (r *ranges) begin(start uint64, location uint16) {
	if last := len(r.starts) - 1; last >= 0 && r.starts[last] == start {
		r.starts, r.locations = r.starts[:last], r.locations[:last]
	}
	if last := len(r.starts) - 1; last < 0 || r.locations[last] != location {
		r.starts, r.locations = append(r.starts, start), append(r.locations, location)
	}
}
