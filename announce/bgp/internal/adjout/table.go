// Package adjout is the Adj-RIB-Out: what one neighbour was sent, and how much of it has arrived.
package adjout

import (
	"math"
	"net/netip"
	"time"

	"rhid/announce"
)

const (
	// Unwritten is the End of a route whose UPDATE is about to be written.
	Unwritten = math.MaxUint64
	// travelTime is the assumed transit time. A message that arrives sooner after a withdrawal may already have
	// been in flight, so it does not confirm it.
	travelTime = 10 * time.Millisecond
)

// Table is the Adj-RIB-Out of one neighbour. The caller serialises access.
type Table struct {
	Routes      map[netip.Prefix]Route
	Acked       uint64 // bytes of the session that the router's TCP has acknowledged
	Unconfirmed bool   // a withdrawal may await confirmation
	sentCount   int
}

// Route is the last advertisement of a prefix that the router may hold.
type Route struct {
	State State
	Attrs announce.Attrs
	At    time.Time
	Batch time.Time // the same for routes that the router probably selects together
	End   uint64    // stream offset in bytes of the end of its UPDATE, or Unwritten
}

// State is the progress of a route.
type State uint8

// The states of a route.
const (
	None      State = iota
	Sent            // announced in the current session, or about to be
	Withdrawn       // the withdrawal is written but unconfirmed
	Stale           // the session ended before a withdraw was confirmed
)

// Update is the content of one UPDATE: prefixes of one family, either withdrawn or announced with the same
// attributes. Without prefixes it is End-of-RIB.
type Update struct {
	V4       bool
	NextHop  netip.Addr // the zero value means a withdrawal
	Attrs    announce.Attrs
	Prefixes []netip.Prefix
}

// MarkWriting records that p will be in the next UPDATEs. From now on the router must be assumed to hold the
// route, even if the desired state changes.
func (rib *Table) MarkWriting(now, batch time.Time, p netip.Prefix, t Update) {
	old := rib.Routes[p]
	next := Route{State: Sent, Attrs: t.Attrs, At: now, Batch: batch, End: Unwritten}
	switch {
	case !t.NextHop.IsValid():
		next.Attrs = old.Attrs
		next.At = old.At
		next.Batch = old.Batch
	case old.State == Sent && SameAttrs(old.Attrs, t.Attrs):
		return // a resend of a route that the router already has
	}
	rib.set(p, next)
}

// MarkWritten records a written UPDATE, which counts as delivered once TCP has acknowledged the byte offset end.
func (rib *Table) MarkWritten(now time.Time, t Update, end uint64) {
	for _, p := range t.Prefixes {
		r := rib.Routes[p]
		if !t.NextHop.IsValid() {
			r = Route{State: Withdrawn, At: now}
			rib.Unconfirmed = true
		} else if r.End != Unwritten {
			continue
		}
		r.End = end
		rib.set(p, r)
	}
}

// ConfirmWithdrawals removes the withdrawals that a message received at now confirms, and reports whether there were any.
func (rib *Table) ConfirmWithdrawals(now time.Time) (confirmed bool) {
	rib.Unconfirmed = false
	for p, t := range rib.Routes {
		switch {
		case t.State != Withdrawn:
		case t.End <= rib.Acked && now.Sub(t.At) >= travelTime:
			delete(rib.Routes, p)
			confirmed = true
		default:
			rib.Unconfirmed = true
		}
	}
	return confirmed
}

// SentCount returns the number of routes advertised in the current session.
func (rib *Table) SentCount() int { return rib.sentCount }

func (rib *Table) set(p netip.Prefix, r Route) {
	if rib.Routes[p].State == Sent {
		rib.sentCount--
	}
	if r.State == Sent {
		rib.sentCount++
	}
	rib.Routes[p] = r
}

// InFlight reports whether the state of p waits for a TCP acknowledgement, or for any message from the router. Neither
// of those names a prefix, so the caller must read such a prefix again.
func (rib *Table) InFlight(p netip.Prefix) bool {
	sent := rib.Routes[p]
	return sent.State == Withdrawn || (sent.State == Sent && sent.End > rib.Acked)
}

// SameAttrs compares the attributes that go on the wire. Both arguments must be normalised.
func SameAttrs(a, b announce.Attrs) bool {
	a.Rank = 0
	b.Rank = 0
	return a.Equal(b)
}

// Reset empties the table for a new session.
func (rib *Table) Reset() {
	rib.Acked = 0
	rib.sentCount = 0
	clear(rib.Routes)
}

// MarkStale records that the session ended while the router may still hold the routes.
func (rib *Table) MarkStale() {
	for p := range rib.Routes {
		rib.set(p, Route{State: Stale})
	}
}

// Inherit takes over the routes of a neighbour that was reconfigured.
func (rib *Table) Inherit(old *Table) {
	rib.Routes = old.Routes
	rib.sentCount = old.sentCount
}
