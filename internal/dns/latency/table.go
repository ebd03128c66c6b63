package latency

import (
	"net/netip"
	"slices"

	"rhid/internal/dns/policy"
)

// Table is the cluster's measurements and choices. It is never modified once it is shared.
type Table struct {
	Version uint64        `json:"version"` // counts the calls of Choose, across choosers
	Chooser string        `json:"chooser"`
	Paths   []policy.Path `json:"paths"`
	Entries []Entry       `json:"entries"` // busiest first
}

// Entry is one resolver network.
type Entry struct {
	Target
	Queries  uint64       `json:"queries"`
	Unlisted int          `json:"unlisted,omitempty"` // exchanges since a node last had a proof of the address
	Paths    []PathRecord `json:"paths"`              // as in Table.Paths
}

// PathRecord is the latest measurement of a path.
type PathRecord struct {
	Measurement
	Missed int `json:"missed,omitempty"` // exchanges since a node last reported it
}

// Find returns the entry of an address's network, or nil.
func (t *Table) Find(address netip.Addr) *Entry {
	key := keyOf(address)
	if i := slices.IndexFunc(t.Entries, func(e Entry) bool { return keyOf(e.Address) == key }); i >= 0 {
		return &t.Entries[i]
	}
	return nil
}

// Preferred reports whether a path is faster than another, and slower than none.
func (t Target) Preferred(path int) bool {
	beaten := func(faster policy.PathSet) bool { return faster&(1<<path) != 0 }
	return path < len(t.Faster) && t.Faster[path] == 0 && slices.ContainsFunc(t.Faster, beaten)
}

// conformed returns a copy of the table that keeps to this node's own limits and paths. These may differ from its
// peers' during a rollout.
func (t *Table) conformed(s *Settings) *Table {
	out := &Table{Version: t.Version, Chooser: t.Chooser, Paths: s.Paths}
	positions := make([]int, len(s.Paths))
	for i, path := range s.Paths {
		positions[i] = slices.Index(t.Paths, path)
	}
	for _, e := range t.Entries {
		if len(out.Entries) < s.MaxResolvers && s.Permits(e.Address) {
			out.Entries = append(out.Entries, e.reordered(positions))
		}
	}
	return out
}

// reordered returns the entry with its paths in a new order. positions has the old index of each path, or -1 for a
// new path.
func (e Entry) reordered(positions []int) Entry {
	records := make([]PathRecord, len(positions))
	faster := make([]policy.PathSet, len(positions))
	for i, old := range positions {
		if old < 0 || old >= len(e.Paths) {
			continue
		}
		records[i] = e.Paths[old]
		for j, other := range positions {
			if other >= 0 && old < len(e.Faster) && e.Faster[old]&(1<<other) != 0 {
				faster[i] |= 1 << j
			}
		}
	}
	e.Paths = records
	e.Faster = nilIfEmpty(faster)
	return e
}

func nilIfEmpty(faster []policy.PathSet) []policy.PathSet {
	if !slices.ContainsFunc(faster, func(s policy.PathSet) bool { return s != 0 }) {
		return nil
	}
	return faster
}

// targets returns the targets sorted by address, so that their order does not change with the query counts.
func (t *Table) targets() []Target {
	targets := make([]Target, len(t.Entries))
	for i, e := range t.Entries {
		targets[i] = e.Target
	}
	slices.SortFunc(targets, func(a, b Target) int { return a.Address.Compare(b.Address) })
	return targets
}

func sameTargets(a, b []Target) bool {
	return slices.EqualFunc(a, b, func(a, b Target) bool { return a.Address == b.Address && slices.Equal(a.Faster, b.Faster) })
}
