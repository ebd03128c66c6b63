package latency

import (
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"

	"rhid/internal/dns/policy"
)

const (
	maxQueries   = 1 << 40 // so that sums cannot overflow
	maxErrorText = 256
	maxRoundTrip = Microseconds(10 * probeTimeout / time.Microsecond)
)

// Report is what one DNS process has found.
type Report struct {
	Resolvers []Resolver    `json:"resolvers"` // busiest first
	Paths     []PathResults `json:"paths"`
	Counters  Counters      `json:"counters"`
}

// Resolver is a proven address, with the recent queries of its network.
type Resolver struct {
	Address netip.Addr `json:"address"`
	Queries uint64     `json:"queries"`
}

// PathResults are the measurements of one path, by target.
type PathResults struct {
	policy.Path
	Results map[netip.Addr]Measurement `json:"results"`
}

// Counters count since the DNS process started to measure.
type Counters struct {
	Answered   uint64 `json:"answered"`
	Lost       uint64 `json:"lost"`
	Unsent     uint64 `json:"unsent"`
	Challenges uint64 `json:"challenges"`
	Error      string `json:"error,omitempty"` // why a probe of the last round was not sent
}

// Microseconds is a round trip. It keeps messages shorter than a time.Duration would.
type Microseconds uint32

// Duration converts the value.
func (m Microseconds) Duration() time.Duration { return time.Duration(m) * time.Microsecond }

// Measurement summarises the last Settings.Rounds replies. It is zero until there are that many.
type Measurement struct {
	Min    Microseconds `json:"min,omitempty"`
	Median Microseconds `json:"med,omitempty"`
	Max    Microseconds `json:"max,omitempty"`
	Silent bool         `json:"silent,omitempty"` // Settings.Rounds probes in a row were lost
}

// Answered reports whether the measurement has round trips.
func (m Measurement) Answered() bool { return m.Min > 0 }

func (m Measurement) plausible() bool {
	if m.Silent {
		return m == Measurement{Silent: true}
	}
	ordered := m.Min <= m.Median && m.Median <= m.Max
	return m.Answered() && ordered && m.Max <= maxRoundTrip
}

// sanitised returns what a node may pass on. The DNS process faces the Internet, so the daemon does
// not rely on it to keep to the size limit, the permitted addresses or its own site's paths. r may be nil.
func (r *Report) sanitised(s *Settings, table *Table) *Report {
	clean := &Report{}
	if r == nil {
		return clean
	}
	clean.Counters = r.Counters
	clean.Counters.Error = strings.Map(func(c rune) rune {
		if !unicode.IsPrint(c) {
			return -1
		}
		return c
	}, r.Counters.Error[:min(len(r.Counters.Error), maxErrorText)])
	seen := map[networkKey]bool{}
	for _, resolver := range r.Resolvers[:min(len(r.Resolvers), s.MaxResolvers)] {
		if key := keyOf(resolver.Address); s.Permits(resolver.Address) && !seen[key] {
			seen[key] = true
			resolver.Queries = min(resolver.Queries, maxQueries)
			clean.Resolvers = append(clean.Resolvers, resolver)
		}
	}
	for _, source := range s.Sources {
		i := slices.IndexFunc(r.Paths, func(p PathResults) bool { return p.Path == source.Path })
		if i < 0 {
			continue
		}
		results := map[netip.Addr]Measurement{}
		for _, e := range table.Entries {
			if m := r.Paths[i].Results[e.Address]; m.plausible() {
				results[e.Address] = m
			}
		}
		clean.Paths = append(clean.Paths, PathResults{Path: source.Path, Results: results})
	}
	return clean
}
