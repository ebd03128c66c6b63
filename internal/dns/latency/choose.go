package latency

import (
	"net/netip"
	"slices"
	"time"

	"rhid/internal/dns/policy"
)

// graceExchanges is how long a proof or measurement that no node reports any more is kept.
// Otherwise restarting a DNS process would move clients until it has measured again.
const graceExchanges = int(5 * time.Minute / ExchangeInterval)

// Choose returns the next table. It is a pure function, and the order of the reports does not matter.
func Choose(previous *Table, reports []*Report, s *Settings) *Table {
	next := previous.conformed(s)
	next.Version++
	next.Entries = selectResolvers(next.Entries, reports, s)
	results := make([][]map[netip.Addr]Measurement, len(s.Paths))
	for _, report := range reports {
		for _, p := range report.Paths {
			if i := slices.Index(s.Paths, p.Path); i >= 0 {
				results[i] = append(results[i], p.Results)
			}
		}
	}
	for i := range next.Entries {
		e := &next.Entries[i]
		for path := range e.Paths {
			e.Paths[path] = e.Paths[path].updated(bestMeasurement(results[path], e.Address))
		}
		e.Faster = rank(e.Paths, e.Faster, s)
	}
	return next
}

// selectResolvers returns the busiest networks. It modifies entries.
func selectResolvers(entries []Entry, reports []*Report, s *Settings) []Entry {
	listed := map[netip.Addr]bool{}
	queries := map[networkKey]uint64{}
	busiest := map[networkKey]Resolver{}
	for _, report := range reports {
		for _, r := range report.Resolvers {
			if !s.Permits(r.Address) {
				continue
			}
			key := keyOf(r.Address)
			listed[r.Address] = true
			queries[key] += r.Queries
			if best, found := busiest[key]; !found || compareResolvers(r, best) < 0 {
				busiest[key] = r
			}
		}
	}
	kept := entries[:0]
	incumbent := map[networkKey]bool{}
	for _, e := range entries {
		key := keyOf(e.Address)
		e.Unlisted++
		if e.Unlisted > graceExchanges {
			e.Address = busiest[key].Address // another proven address of the network, if there is one
		}
		if listed[e.Address] {
			e.Unlisted = 0
		}
		e.Queries = queries[key]
		if e.Address.IsValid() {
			kept = append(kept, e)
			incumbent[key] = true
		}
	}
	for key, r := range busiest {
		if !incumbent[key] {
			kept = append(kept, Entry{Address: r.Address, Queries: queries[key], Paths: make([]PathRecord, len(s.Paths))})
		}
	}
	// A newcomer needs twice the queries, or two similar networks would take turns in a full table.
	sortEntries(kept, func(e *Entry) uint64 {
		if incumbent[keyOf(e.Address)] {
			return 2 * e.Queries
		}
		return e.Queries
	})
	kept = kept[:min(len(kept), s.MaxResolvers)]
	sortEntries(kept, func(e *Entry) uint64 { return e.Queries })
	return kept
}

func sortEntries(entries []Entry, weight func(*Entry) uint64) {
	slices.SortFunc(entries, func(a, b Entry) int {
		return compareResolvers(Resolver{a.Address, weight(&a)}, Resolver{b.Address, weight(&b)})
	})
}

// bestMeasurement returns the best measurement of a target among a site's nodes. If only one node is slow or gets
// no answer, the fault is in that node, and not in the site's path.
func bestMeasurement(nodes []map[netip.Addr]Measurement, target netip.Addr) (best Measurement) {
	for _, results := range nodes {
		m := results[target]
		if !m.Answered() {
			best.Silent = !best.Answered() && (best.Silent || m.Silent)
			continue
		}
		faster := slices.Compare([]Microseconds{m.Median, m.Max, m.Min}, []Microseconds{best.Median, best.Max, best.Min}) < 0
		if !best.Answered() || faster {
			best = m
		}
	}
	return best
}

func (r PathRecord) updated(m Measurement) PathRecord {
	if m != (Measurement{}) || r.Measurement == (Measurement{}) || r.Missed >= graceExchanges {
		return PathRecord{Measurement: m}
	}
	r.Missed++
	return r
}

// rank returns, for each path, the set of paths that are faster. It compares the paths in pairs. A pair keeps its
// previous order until the slower path becomes clearly faster, or until either path has no replies.
func rank(paths []PathRecord, previous []policy.PathSet, s *Settings) []policy.PathSet {
	faster := make([]policy.PathSet, len(paths))
	for i, a := range paths {
		for j, b := range paths {
			if !a.Answered() || !b.Answered() {
				continue
			}
			held := i < len(previous) && previous[i]&(1<<j) != 0 && !s.clearlyFaster(a.Measurement, b.Measurement)
			if held || s.clearlyFaster(b.Measurement, a.Measurement) {
				faster[i] |= 1 << j
			}
		}
	}
	if previous != nil && hasCycle(faster) { // old orders contradict a new one
		return rank(paths, nil, s)
	}
	return nilIfEmpty(faster)
}

// clearlyFaster reports whether a is faster than b by the configured margins. It compares a's slowest round with
// b's fastest, so that neither jitter nor a short spike decides.
func (s *Settings) clearlyFaster(a, b Measurement) bool {
	lead := b.Min.Duration() - a.Max.Duration()
	return lead > 0 && lead >= s.MinMargin && float64(lead) >= s.Margin*float64(b.Min.Duration())
}

// hasCycle removes the paths that no remaining path is faster than, and reports whether any are left.
func hasCycle(faster []policy.PathSet) bool {
	remaining := policy.PathSet(uint32(1)<<len(faster) - 1)
	for range faster {
		for i, set := range faster {
			if set&remaining == 0 {
				remaining &^= 1 << i
			}
		}
	}
	return remaining != 0
}
