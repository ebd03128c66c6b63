package bgp

import (
	"net/netip"
	"slices"
	"time"

	"rhid/announce/bgp/internal/adjout"
	"rhid/internal/sys/times"
)

// An echo is this node's own route, advertised back by a router. A missing echo shows that the router refused the route,
// but only if the router was sending echoes when it selected that route. Whether it does can differ by address family,
// and can change with the router's update groups.
//
// A router that never sends echoes still seems to do so when a session starts: it advertises the node's routes as it has
// learnt them from another router, and withdraws them when it selects the direct routes. So a missing echo counts only
// beside another echo of the same family, from the same moment, that has not been withdrawn.

const (
	// selectionDelay is how long FRR collects UPDATEs before it selects and advertises their routes together.
	selectionDelay = 50 * time.Millisecond
	// sameSelection is the longest gap between the UPDATEs that result from one selection.
	sameSelection = selectionDelay / 2
)

// echoes is what one session's echoes have shown. Speaker.mu guards it.
type echoes struct {
	lost    map[netip.Prefix]bool      // the router's last UPDATE for the prefix withdrew an echo
	missing map[netip.Prefix]time.Time // refused routes and when each was sent; kept after the evidence has gone
	index   map[bool]*echoIndex        // true is IPv4; nil when outdated

	batch, lastFlush time.Time // see nextBatch
	batchOpen        bool
}

// echoIndex summarises the current echoes of one family.
type echoIndex struct {
	oldest  time.Time               // when the oldest current echo was received
	batches map[time.Time]time.Time // by batch: when its last echo was received
	seconds map[int64][2]time.Time  // by second of the session: when the first and the last echoed route were sent
}

func newEchoes() echoes {
	return echoes{lost: map[netip.Prefix]bool{}, missing: map[netip.Prefix]time.Time{}}
}

// nextBatch returns the time that identifies the batch of the routes being sent now. A batch is the routes that the
// router selects together: the first UPDATE after a pause starts the router's selectionDelay. In a longer stream of
// UPDATEs the boundaries are unknown, so each flush is a batch of its own.
func (e *echoes) nextBatch(now time.Time) time.Time {
	paused := now.Sub(e.lastFlush) >= selectionDelay
	if paused || !e.batchOpen || now.Sub(e.batch) >= selectionDelay {
		e.batch = now
		e.batchOpen = paused
	}
	e.lastFlush = now
	e.index = nil
	return e.batch
}

// noteWithdrawal records whether a received withdrawal removes an echo. Call it before the withdrawal is stored.
func (s *Speaker) noteWithdrawal(n *neighbour, p netip.Prefix) {
	if advertised := s.seen.at[p][n.place]; advertised.Here && s.seen.watched.allowed[p] {
		n.echoes.lost[p] = s.isOwn(advertised.LargeCommunities)
	}
	n.echoes.index = nil
}

func (e *echoes) noteAnnouncement(p netip.Prefix) {
	delete(e.lost, p)
	delete(e.missing, p)
	e.index = nil
}

// echoIsMissing reports whether the router would advertise p back if it used this node's route. The caller has checked
// that the router advertises no route for p, and that the accept timeout has passed.
func (s *Speaker) echoIsMissing(n *neighbour, p netip.Prefix, sent adjout.Route, advertised Sighting) bool {
	if n.echoes.missing[p].Equal(sent.At) {
		return true
	}
	if slices.ContainsFunc(sent.Attrs.Communities, n.stopsEcho) {
		return false
	}
	others := s.echoIndex(n)[p.Addr().Is4()]
	// A withdrawal shows when the router made its selection. Echoes from before that time prove nothing.
	selected := times.Max(sent.At, advertised.At.Add(-sameSelection))
	span := others.seconds[n.second(sent)]
	sentTogether := others.batches[sent.Batch].After(selected)
	sentBetween := span[0].Before(sent.At) && span[1].After(selected)
	// A router that stops sending echoes, as after a change of its export policy, withdraws all of them, not just one.
	lostLater := n.echoes.lost[p] && advertised.At.Sub(sent.At) >= s.set.AcceptTimeout
	lostAlone := lostLater && !others.oldest.IsZero() && others.oldest.Before(advertised.At)
	if !sentTogether && !sentBetween && !lostAlone {
		return false
	}
	n.echoes.missing[p] = sent.At
	return true
}

// stopsEcho reports whether a well-known community (RFC 1997) forbids n to advertise a route back.
func (n *neighbour) stopsEcho(community uint32) bool {
	const noExport, noAdvertise, noExportSubconfed = 0xFFFFFF01, 0xFFFFFF02, 0xFFFFFF03
	return community == noAdvertise || (!n.ibgp && (community == noExport || community == noExportSubconfed))
}

func (s *Speaker) echoIndex(n *neighbour) map[bool]*echoIndex {
	if n.echoes.index != nil {
		return n.echoes.index
	}
	n.echoes.index = map[bool]*echoIndex{}
	for _, v4 := range []bool{true, false} {
		n.echoes.index[v4] = &echoIndex{batches: map[time.Time]time.Time{}, seconds: map[int64][2]time.Time{}}
	}
	for p, sent := range n.adjOut.Routes {
		advertised := s.seen.at[p][n.place]
		if sent.State == adjout.Sent && advertised.Here && advertised.At.After(sent.At) && s.isOwn(advertised.LargeCommunities) {
			n.echoes.index[p.Addr().Is4()].add(sent, n.second(sent), advertised.At)
		}
	}
	return n.echoes.index
}

func (x *echoIndex) add(sent adjout.Route, second int64, received time.Time) {
	if x.oldest.IsZero() || received.Before(x.oldest) {
		x.oldest = received
	}
	x.batches[sent.Batch] = times.Max(x.batches[sent.Batch], received)
	span, known := x.seconds[second]
	if !known || sent.At.Before(span[0]) {
		span[0] = sent.At
	}
	span[1] = times.Max(span[1], sent.At)
	x.seconds[second] = span
}

// second returns the second of the session in which a route was sent.
func (n *neighbour) second(sent adjout.Route) int64 { return int64(sent.At.Sub(n.up) / time.Second) }
