// Package clients maps a client's address to its region and ISP, from CSV and MaxMind files.
package clients

import (
	"encoding/binary"
	"log/slog"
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
	locations  []Location // sorted, so the first is the unknown location
	prefixes   int
	warnings   []string
}

// ranges divides an address family into consecutive ranges. Adjacent ranges differ in location.
type ranges struct {
	starts    []uint64 // ascending from 0; see addressKey
	locations []uint16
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
		n, err := prefixNetwork(entry.Prefix)
		if err == nil {
			err = b.add(n, entry.normalised(), 0)
		}
		if err != nil {
			return nil, err
		}
	}
	return b.build(), nil
}

// Len returns the number of prefixes and ranges that the map was built from; after decoding, that of its merged networks.
func (m *Map) Len() int {
	if m == nil {
		return 0
	}
	return m.prefixes
}

// Warnings describes the labels and configured names that matched nothing when Load made the map. They are not in its JSON.
func (m *Map) Warnings() []string {
	if m == nil {
		return nil
	}
	return m.warnings
}

// LogWarnings logs each of Warnings.
func (m *Map) LogWarnings(log *slog.Logger) {
	for _, warning := range m.Warnings() {
		log.Warn("DNS client files do not match the configuration", "warning", warning)
	}
}

// networks counts the ranges that have a location.
func (m *Map) networks() (count int) {
	for _, r := range []*ranges{&m.ipv4, &m.ipv6} {
		for _, index := range r.locations {
			if index != 0 {
				count++
			}
		}
	}
	return count
}

// Lookup returns the normalised location of addr, and the length of the widest
// prefix around addr in which all addresses have it. An IPv4-mapped address counts as IPv4.
func (m *Map) Lookup(addr netip.Addr) (location Location, scope int) {
	if m.Len() == 0 || !addr.IsValid() {
		return Location{}, 0
	}
	r := &m.ipv6
	addr = addr.Unmap()
	if addr.Is4() {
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
