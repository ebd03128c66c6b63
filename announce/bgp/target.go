package bgp

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"

	"rhid/announce"
	"rhid/announce/bgp/internal/adjout"
)

// Name is "bgp".
func (s *Speaker) Name() string { return "bgp" }

// Changes implements announce.Target.
func (s *Speaker) Changes() <-chan struct{} { return s.changes }

// Same reports whether the observed route has the attributes of r. It ignores Rank, which reaches the wire
// only if the caller encodes it in a community.
func (s *Speaker) Same(r announce.Route, seen announce.Seen) bool {
	same := func(a, b announce.Route) bool {
		return a.Prefix == b.Prefix && adjout.SameAttrs(a.Attrs, b.Attrs) && a.Towards.Equal(b.Towards)
	}
	// Normalising allocates, and most routes are equal without it.
	return seen.Here && (same(r, seen.Route) || same(normaliseRoute(r), normaliseRoute(seen.Route)))
}

// Put announces r, replacing any earlier route for its prefix in one UPDATE (RFC 4271 3.1). It does not block.
func (s *Speaker) Put(_ context.Context, r announce.Route) error {
	if !r.Prefix.IsValid() || r.Prefix != r.Prefix.Masked() {
		return fmt.Errorf("bgp: %v is not a prefix", r.Prefix)
	}
	for _, a := range append(slices.Collect(maps.Values(r.Towards.Attrs)), r.Attrs) {
		if a.Prepend < 0 || a.Prepend > maxPrepend {
			return fmt.Errorf("bgp: %v: %d prepends are not between 0 and %d", r.Prefix, a.Prepend, maxPrepend)
		}
	}
	r = normaliseRoute(r)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping {
		return errStopped
	}
	s.table[r.Prefix] = &r
	if r.Towards.InTurn {
		s.queueInTurn(r.Prefix)
	} else {
		s.queueUpdate(r.Prefix)
	}
	return nil
}

// Remove withdraws the route for p. It does not block.
func (s *Speaker) Remove(_ context.Context, p netip.Prefix) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.table, p)
	s.queueUpdate(p)
	return nil
}

func (s *Speaker) removeAll(shouldRemove func(netip.Prefix) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p := range s.table {
		if shouldRemove(p) {
			delete(s.table, p)
			s.queueUpdate(p)
		}
	}
}

// queueUpdate schedules an UPDATE with the current state of p. s.mu is held.
func (s *Speaker) queueUpdate(p netip.Prefix) {
	for _, n := range s.neighbours {
		if n.session != nil {
			n.session.queueUpdate(p, false)
		}
	}
	s.markReread(p)
}

// Read returns the desired routes, and those whose withdrawal is not yet confirmed by every neighbour.
func (s *Speaker) Read(ctx context.Context) (map[netip.Prefix]announce.Seen, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("bgp: reading: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rereadAll.Store(false)
	s.reread = nil
	out := make(map[netip.Prefix]announce.Seen, len(s.table))
	s.readInto(out, maps.Keys(s.table))
	for _, n := range s.neighbours {
		s.readInto(out, maps.Keys(n.adjOut.Routes))
	}
	return out, nil
}

// ReadChanges implements announce.ChangeReader.
func (s *Speaker) ReadChanges() (map[netip.Prefix]announce.Seen, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rereadAll.Load() {
		return nil, false
	}
	changed := s.reread
	s.reread = nil
	out := make(map[netip.Prefix]announce.Seen, len(changed))
	s.readInto(out, maps.Keys(changed))
	return out, true
}

// markReread includes p in the next ReadChanges. s.mu is held.
func (s *Speaker) markReread(p netip.Prefix) {
	if s.reread == nil {
		s.reread = map[netip.Prefix]bool{}
	}
	s.reread[p] = true
}

// readInto adds the prefixes that out does not have yet. s.mu is held.
func (s *Speaker) readInto(out map[netip.Prefix]announce.Seen, prefixes iter.Seq[netip.Prefix]) {
	neighboursFor := map[bool][]*neighbour{true: s.neighboursFor(true), false: s.neighboursFor(false)}
	for p := range prefixes {
		if _, done := out[p]; done {
			continue
		}
		out[p] = s.readPrefix(p, neighboursFor[p.Addr().Is4()])
		if slices.ContainsFunc(s.neighbours, func(n *neighbour) bool { return n.adjOut.InFlight(p) }) {
			s.markReread(p)
		}
	}
}

func (s *Speaker) readPrefix(p netip.Prefix, neighboursFor []*neighbour) announce.Seen {
	places := make([]announce.Place, 0, len(s.neighbours))
	if r := s.table[p]; r != nil {
		for _, n := range neighboursFor {
			if a, announced := attrsTowards(r, n.place); announced {
				places = append(places, s.wantedPlace(n, p, a))
			} else if n.adjOut.Routes[p].State != adjout.None {
				places = append(places, n.unwantedPlace(p))
			}
		}
		return announce.Seen{Here: true, Route: *r, Places: places}
	}
	if !slices.ContainsFunc(s.neighbours, func(n *neighbour) bool { return n.adjOut.Routes[p].State != adjout.None }) {
		return announce.Seen{}
	}
	for _, n := range s.neighbours {
		places = append(places, n.unwantedPlace(p))
	}
	return announce.Seen{Route: announce.Route{Prefix: p}, Places: places}
}

// neighboursFor returns the neighbours configured for a family. If there are none it returns all, so that the route
// is reported as missing.
func (s *Speaker) neighboursFor(v4 bool) []*neighbour {
	configured := slices.DeleteFunc(slices.Clone(s.neighbours), func(n *neighbour) bool { return !n.conf.hasFamily(v4) })
	if len(configured) == 0 {
		return s.neighbours
	}
	return configured
}

// Exportable returns the prefixes that the export filter permits, sorted.
func (s *Speaker) Exportable() []netip.Prefix {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Keys(s.seen.watched.allowed), netip.Prefix.Compare)
}
