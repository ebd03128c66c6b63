package bgp

import (
	"net/netip"
	"slices"
	"time"

	"rhid/announce/bgp/internal/codec"
)

// Sighted receives a value when Sightings may have changed.
func (s *Speaker) Sighted() <-chan struct{} { return s.seen.changed }

// Sightings returns what the established neighbours sent for each allowed
// prefix. A neighbour that sent nothing in this session is not among them.
func (s *Speaker) Sightings() map[netip.Prefix][]Sighting { return s.sightings(true) }

// Overlaps returns the received routes for subnets and supernets of allowed prefixes, except the default route
// and withdrawn routes.
func (s *Speaker) Overlaps() map[netip.Prefix][]Sighting { return s.sightings(false) }

func (s *Speaker) sightings(allowed bool) map[netip.Prefix][]Sighting {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := map[netip.Prefix][]Sighting{}
	if !allowed && !s.seen.hasOverlaps() {
		return out
	}
	for p := range s.seen.at {
		if s.seen.watched.allowed[p] != allowed {
			continue
		}
		if list := s.sightingsOf(p, allowed); list != nil {
			out[p] = list
		}
	}
	return out
}

// ChangedSightings is Sightings for the prefixes that may have changed since the last call.
// A prefix that no longer has any maps to nil. After Configure, all prefixes count as changed.
func (s *Speaker) ChangedSightings() map[netip.Prefix][]Sighting {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := make(map[netip.Prefix][]Sighting, len(s.seen.unread))
	for p := range s.seen.unread {
		out[p] = nil
		if s.seen.watched.allowed[p] {
			out[p] = s.sightingsOf(p, true)
		}
	}
	s.seen.unread = map[netip.Prefix]bool{}
	return out
}

func (s *Speaker) sightingsOf(p netip.Prefix, withWithdrawn bool) []Sighting {
	var list []Sighting
	for _, n := range s.neighbours {
		st, ok := s.seen.at[p][n.place]
		inSession := ok && n.established() && !st.At.Before(n.up)
		if inSession && (withWithdrawn || st.Here) {
			list = append(list, st)
		}
	}
	return list
}

// receiver processes the UPDATEs of one session.
type receiver struct {
	x       *session
	reader  codec.UpdateParser
	watched watched

	clusterVIPs  map[netip.Prefix]bool
	vips, others prefixCounter // prefixes it announced
}

// receivedCount estimates the distinct prefixes that a neighbour has announced.
type receivedCount struct {
	vips, others int
	restart      bool // count again: the router was asked to resend all routes, because VIPs were added
}

func newReceiver(x *session) *receiver {
	r := &receiver{x: x, reader: codec.UpdateParser{FourOctet: x.open.FourOctet, IBGP: x.n.ibgp}}
	r.reader.Want = func(p netip.Prefix, announced bool) bool {
		switch {
		case !announced:
		case r.clusterVIPs[p]:
			r.vips.add(p)
		default:
			r.others.add(p)
		}
		return !r.watched.ignores(p)
	}
	return r
}

// apply processes an UPDATE, and returns a NOTIFICATION if the session must end. It parses without the lock, so that
// receiving a full table does not delay outgoing UPDATEs.
func (r *receiver) apply(body []byte) *codec.Notification {
	s := r.x.s
	n := r.x.n
	s.mu.Lock()
	r.watched = s.seen.watched
	r.clusterVIPs = s.clusterVIPs
	if n.received.restart {
		r.others = prefixCounter{}
		n.received.restart = false
	}
	s.mu.Unlock()
	u, note := r.reader.Parse(body)
	if note != nil {
		return note
	}
	path := u.Path
	path = slices.Clone(path[max(0, len(path)-longestPath):])
	s.mu.Lock()
	defer s.mu.Unlock()
	if n.session != r.x {
		return nil
	}
	if u.Malformed != "" {
		n.malformed++
		if n.malformed&(n.malformed-1) == 0 { // log only at powers of two
			s.log.Warn("malformed routes treated as withdrawn", "neighbour", n.place, "why", u.Malformed, "count", n.malformed)
		}
	}
	n.received.vips = r.vips.count()
	n.received.others = r.others.count()
	n.ignored += uint64(u.Total - len(u.Announced) - len(u.Withdrawn)) //nolint:gosec // a part of all
	now := time.Now()
	for _, p := range u.Withdrawn {
		s.noteWithdrawal(n, p)
		s.seen.store(p, Sighting{Neighbour: n.place, At: now}, n.conf.MaxPrefixes)
	}
	seen := Sighting{Neighbour: n.place, Here: true, MED: u.MED, Communities: u.Communities, LargeCommunities: u.Large, ASPath: path, At: now}
	for _, p := range u.Announced {
		n.echoes.noteAnnouncement(p)
		if !s.seen.store(p, seen, n.conf.MaxPrefixes) {
			n.ignored++
		}
	}
	for _, p := range slices.Concat(u.Withdrawn, u.Announced) {
		if s.table[p] != nil { // the UPDATE may show whether the router accepted this node's route
			s.markReread(p)
		}
		s.markedChanged() // for any prefix, because router.Router uses this signal to follow Overlaps
	}
	return nil
}
