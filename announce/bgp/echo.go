package bgp

import (
	"net/netip"
	"slices"
	"time"

	"rhid/announce/bgp/internal/adjout"
)

// An echo is this node's own route, advertised back by a router. A missing echo shows a refusal only if the router
// was echoing when it selected that route. That can differ by family and change with its update groups. A router
// that never echoes still seems to when a session starts: it advertises the node's routes as it has learnt them
// from another router, and withdraws them when it selects the direct ones. So the evidence is always another echo,
// of the same family and from the same moment, that has not been withdrawn.

const (
	// selectionDelay is how long FRR collects UPDATEs before it selects and advertises their routes together.
	selectionDelay = 50 * time.Millisecond
	// sameSelection is the longest gap between the UPDATEs that result from one selection.
	sameSelection = selectionDelay / 2
)

// echoes is what one session's echoes have shown. Speaker.mu guards it.
type echoes struct {
	lost    map[netip.Prefix]bool      // the router's last UPDATE for the prefix withdrew an echo
	missing map[netip.Prefix]time.Time // refusals, with the time when the route was sent; they outlast their evidence
	index   map[bool]*echoIndex        // true is IPv4; nil when outdated

	batch, lastFlush time.Time // see nextBatch
	batchOpen        bool
}

// echoIndex summarises the current echoes of one family.
type echoIndex struct {
	oldest  time.Time               // when one was first received
	batches map[time.Time]time.Time // by batch: when its last echo was received
	seconds map[int64][2]time.Time  // by second of the session: when the first and the last echoed route were sent
}

func newEchoes() echoes {
	return echoes{lost: map[netip.Prefix]bool{}, missing: map[netip.Prefix]time.Time{}}
}

// nextBatch returns the time that identifies the batch of the routes being sent now: those that the router selects
// together. The first UPDATE after a pause starts its delay. In a longer stream, the boundaries are unknown.
func (e *echoes) nextBatch(now time.Time) time.Time {
	if paused := now.Sub(e.lastFlush) >= selectionDelay; paused || !e.batchOpen || now.Sub(e.batch) >= selectionDelay {
		e.batch = now
		e.batchOpen = paused
	}
	e.lastFlush = now
	e.index = nil
	return e.batch
}

// noteWithdrawal is called before a received withdrawal is stored.
func (s *Speaker) noteWithdrawal(n *neighbour, p netip.Prefix) {
	if back := s.seen.at[p][n.place]; back.Here && s.seen.watched.allowed[p] {
		n.echoes.lost[p] = s.isOwn(back.LargeCommunities)
	}
	n.echoes.index = nil
}

func (e *echoes) noteAnnouncement(p netip.Prefix) {
	delete(e.lost, p)
	delete(e.missing, p)
	e.index = nil
}

// echoIsMissing reports that the router would advertise p if it used the route. The router has no route for p
// towards this node, and has had the accept timeout to send one.
func (s *Speaker) echoIsMissing(n *neighbour, p netip.Prefix, sent adjout.Route, back Sighting) bool {
	if n.echoes.missing[p].Equal(sent.At) {
		return true
	}
	if slices.ContainsFunc(sent.Attrs.Communities, n.stopsEcho) {
		return false
	}
	others := s.echoIndex(n)[p.Addr().Is4()]
	// A withdrawal dates the router's selection: earlier echoes are no evidence.
	selected := later(sent.At, back.At.Add(-sameSelection))
	span := others.seconds[n.second(sent)]
	sentTogether := others.batches[sent.Batch].After(selected)
	sentBetween := span[0].Before(sent.At) && span[1].After(selected)
	// A router that stops echoing, as after a change of its export policy, withdraws all echoes, not one.
	lostAlone := n.echoes.lost[p] && back.At.Sub(sent.At) >= s.set.AcceptTimeout && !others.oldest.IsZero() && others.oldest.Before(back.At)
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
		if back := s.seen.at[p][n.place]; sent.State == adjout.Sent && back.Here && back.At.After(sent.At) && s.isOwn(back.LargeCommunities) {
			n.echoes.index[p.Addr().Is4()].add(sent, n.second(sent), back.At)
		}
	}
	return n.echoes.index
}

func (x *echoIndex) add(sent adjout.Route, second int64, received time.Time) {
	if x.oldest.IsZero() || received.Before(x.oldest) {
		x.oldest = received
	}
	x.batches[sent.Batch] = later(x.batches[sent.Batch], received)
	span, known := x.seconds[second]
	if !known || sent.At.Before(span[0]) {
		span[0] = sent.At
	}
	span[1] = later(span[1], sent.At)
	x.seconds[second] = span
}

// second returns the second of the session in which a route was sent.
func (n *neighbour) second(sent adjout.Route) int64 { return int64(sent.At.Sub(n.up) / time.Second) }
