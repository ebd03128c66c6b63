package clients

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
)

// span is a network with its location and, in a CSV file, its line.
type span struct {
	first, last uint64
	line        int32
	location    uint16
}

// builder collects networks and makes a Map of them.
type builder struct {
	ipv4, ipv6 []span
	indexes    map[Location]uint16
}

func tooManyNetworks() error {
	return fmt.Errorf("more than %d networks after merging neighbours; use larger regions or cover fewer clients", MaxPrefixes)
}

func tooManyPrefixes() error {
	return fmt.Errorf("more than %d prefixes; aggregate them or cover fewer clients", MaxPrefixes)
}

func (b *builder) len() int { return len(b.ipv4) + len(b.ipv6) }

func (b *builder) family(n network) *[]span {
	if n.is4 {
		return &b.ipv4
	}
	return &b.ipv6
}

func (b *builder) indexOf(location Location) (uint16, error) {
	if b.indexes == nil {
		b.indexes = map[Location]uint16{{}: 0}
	}
	index, known := b.indexes[location]
	if !known {
		if len(b.indexes) > maxLocations {
			return 0, fmt.Errorf("more than %d combinations of region and ISP; use larger regions", maxLocations)
		}
		index = uint16(len(b.indexes))
		b.indexes[location] = index
	}
	return index, nil
}

// add records a network with a normalised location.
func (b *builder) add(n network, location Location, line int) error {
	if b.len() == MaxPrefixes {
		return tooManyPrefixes()
	}
	index, err := b.indexOf(location)
	if err == nil {
		spans := b.family(n)
		*spans = append(*spans, span{first: n.first, last: n.last, line: int32(line), location: index})
	}
	return err
}

// addMerged adds a network from a list of disjoint networks in ascending order. If it continues the previous
// network and has the same location, the two are merged and count once towards MaxPrefixes.
func (b *builder) addMerged(n network, location Location) error {
	if spans := *b.family(n); len(spans) > 0 {
		if previous := &spans[len(spans)-1]; previous.last+1 == n.first && previous.location == b.indexes[location] {
			previous.last = n.last
			return nil
		}
	}
	if b.len() == MaxPrefixes {
		return tooManyNetworks()
	}
	return b.add(n, location, 0)
}

func (b *builder) build() *Map {
	return b.finish(flatten(b.ipv4), flatten(b.ipv6), b.len())
}

// finish drops unused locations and sorts the others, so that the map does not depend on the order of its input.
func (b *builder) finish(ipv4, ipv6 ranges, prefixes int) *Map {
	m := &Map{ipv4: ipv4, ipv6: ipv6, locations: []Location{{}}, prefixes: prefixes}
	used := make([]bool, len(b.indexes)+1)
	for _, index := range slices.Concat(ipv4.locations, ipv6.locations) {
		used[index] = true
	}
	for location, index := range b.indexes {
		if used[index] && index != 0 {
			m.locations = append(m.locations, location)
		}
	}
	slices.SortFunc(m.locations, func(a, b Location) int {
		return cmp.Or(strings.Compare(a.Region, b.Region), strings.Compare(a.ISP, b.ISP))
	})
	sorted := make([]uint16, len(used))
	for i, location := range m.locations {
		sorted[b.indexes[location]] = uint16(i)
	}
	for _, indexes := range [][]uint16{ipv4.locations, ipv6.locations} {
		for i, index := range indexes {
			indexes[i] = sorted[index]
		}
	}
	return m
}

// sortSpans puts each span before those that it encloses.
func sortSpans(spans []span) {
	slices.SortStableFunc(spans, func(a, b span) int { return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(b.last, a.last)) })
}

// nest prepares the rows of a table for flatten. Two rows that overlap, without one lying strictly inside the
// other, must have the same location. A repeated row is then dropped, and a partly overlapping row is cut short
// where the next begins.
func nest(rows *[]span) error {
	sortSpans(*rows)
	spans := slices.CompactFunc(*rows, func(a, b span) bool { return a.first == b.first && a.last == b.last && a.location == b.location })
	*rows = spans
	var enclosing []*span
	for i := range spans {
		s := &spans[i]
		for len(enclosing) > 0 && enclosing[len(enclosing)-1].last < s.first {
			enclosing = enclosing[:len(enclosing)-1]
		}
		if i > 0 && spans[i-1].first == s.first && spans[i-1].last == s.last {
			return fmt.Errorf("line %d: the network has a different region or ISP on line %d; remove one of the rows", s.line, spans[i-1].line)
		}
		for ; len(enclosing) > 0 && enclosing[len(enclosing)-1].last < s.last; enclosing = enclosing[:len(enclosing)-1] {
			outer := enclosing[len(enclosing)-1]
			if outer.location != s.location {
				return fmt.Errorf("line %d: the range overlaps that of line %d, which has a different region or ISP; correct one of them",
					max(s.line, outer.line), min(s.line, outer.line))
			}
			outer.last = s.first - 1
		}
		enclosing = append(enclosing, s)
	}
	return nil
}

// flatten turns nested spans into ranges, in which the innermost span wins.
func flatten(spans []span) ranges {
	sortSpans(spans)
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
		r.starts = r.starts[:last]
		r.locations = r.locations[:last]
	}
	if last := len(r.starts) - 1; last < 0 || r.locations[last] != location {
		r.starts = append(r.starts, start)
		r.locations = append(r.locations, location)
	}
}

// overlay returns a map that takes from lower each region and each ISP that upper does not know.
func overlay(upper, lower *Map) (*Map, error) {
	var b builder
	var families [2]ranges
	for family, pair := range [][2]*ranges{{&upper.ipv4, &lower.ipv4}, {&upper.ipv6, &lower.ipv6}} {
		starts := slices.Concat(pair[0].starts, pair[1].starts)
		slices.Sort(starts)
		var at [2]int
		for _, start := range slices.Compact(starts) {
			for i, r := range pair {
				if at[i]+1 < len(r.starts) && r.starts[at[i]+1] == start {
					at[i]++
				}
			}
			first := upper.locations[pair[0].locations[at[0]]]
			second := lower.locations[pair[1].locations[at[1]]]
			index, err := b.indexOf(Location{cmp.Or(first.Region, second.Region), cmp.Or(first.ISP, second.ISP)})
			if err != nil {
				return nil, err
			}
			families[family].begin(start, index)
		}
	}
	m := b.finish(families[0], families[1], upper.prefixes+lower.prefixes)
	if m.networks() > MaxPrefixes {
		return nil, tooManyNetworks()
	}
	return m, nil
}
