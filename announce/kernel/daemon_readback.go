package kernel

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/announce"
	"rhid/announce/kernel/readback"
)

const (
	repairMargin   = 500 * time.Millisecond // added to a routing daemon's normal origination delay
	repairTries    = 5                      // reinstallations of a lost route before giving up
	notReadBackYet = "not read back yet"
	sentOnly       = "sent, not confirmed" // the daemon does not report acknowledgements
)

// confirmation tracks whether routing daemons export rhid's routes. The zero value disables read-back.
type confirmation struct {
	back     *readback.Readback
	touched  map[netip.Prefix]time.Time // time of the last addition or deletion; kept until the withdrawal is confirmed
	expected map[netip.Prefix]bool      // last value passed to Readback.Expect
	losses   map[netip.Prefix]*loss
}

// loss tracks a kernel route that is missing from a responsive routing daemon.
type loss struct {
	since map[*readback.Daemon]time.Time
	next  time.Time // when to reinstall the route
	tries int
}

func newConfirmation(back *readback.Readback) confirmation {
	return confirmation{
		back: back, touched: map[netip.Prefix]time.Time{}, expected: map[netip.Prefix]bool{}, losses: map[netip.Prefix]*loss{},
	}
}

func (f *confirmation) expect(p netip.Prefix, present bool) {
	if f.back == nil {
		return
	}
	f.touched[p] = time.Now()
	f.expected[p] = present
	f.back.Expect(p, present)
}

// follow updates the read-back's expectations for routes added or deleted externally.
func (f *confirmation) follow(own map[netip.Prefix][]route) {
	for p := range own {
		if !f.expected[p] {
			f.expect(p, true)
		}
	}
	for p, present := range f.expected {
		if present && own[p] == nil {
			f.expect(p, false)
		}
	}
}

func (f *confirmation) add(c *conf, own map[netip.Prefix][]route, seen map[netip.Prefix]announce.Seen) {
	if f.back == nil {
		return
	}
	f.follow(own)
	now := time.Now()
	for p := range f.prefixesToCheck(c, own) {
		s := seen[p]
		s.Route.Prefix = p
		for i := range s.Places {
			s.Places[i].Host = true
		}
		unsettled := s.Here
		var lost []*readback.Daemon
		for _, d := range f.back.Daemons {
			place := f.place(d, p, s.Here)
			s.Places = append(s.Places, place)
			unsettled = unsettled || place.State != announce.Gone
			if place.Lost {
				lost = append(lost, d)
			}
		}
		f.recordLoss(p, lost, now)
		s.Anew = f.needsRepair(p)
		if unsettled {
			sortPlaces(s.Places)
			seen[p] = s
			continue
		}
		delete(f.touched, p)
		delete(f.expected, p)
	}
}

// prefixesToCheck returns rhid's current and recently deleted routes, and the VIPs that a routing daemon originates
// without a route from rhid.
func (f *confirmation) prefixesToCheck(c *conf, own map[netip.Prefix][]route) map[netip.Prefix]bool {
	out := map[netip.Prefix]bool{}
	for p := range own {
		out[p] = true
	}
	for p := range f.touched {
		out[p] = true
	}
	for _, d := range f.back.Daemons {
		for _, p := range d.Own() {
			if c.routed[p] {
				out[p] = true
			}
		}
	}
	return out
}

// place returns the state of p in routing daemon d.
func (f *confirmation) place(d *readback.Daemon, p netip.Prefix, here bool) (place announce.Place) {
	a := d.Answer(p)
	fresh := !a.Asked.IsZero() && !a.Asked.Before(f.touched[p])
	place.Name = d.Name
	if here {
		place.State, place.Why = announced(d, a, fresh)
		place.Lost = fresh && !a.Has && a.Fault == "" && a.Helper == "" && !a.Stub
		place.Continued = a.Continued
	} else {
		place.State, place.Why = withdrawn(d, a, fresh)
	}
	if place.Why != "" && a.Helper != "" {
		place.Why += "; " + a.Helper
	}
	return place
}

func announced(d *readback.Daemon, a readback.Answer, fresh bool) (announce.PlaceState, string) {
	switch {
	case a.Fault != "":
		return announce.Pending, a.Fault
	case !fresh:
		return announce.Pending, notReadBackYet
	case a.Stub:
		return announce.Pending, d.Title + readback.InStubArea
	case !a.Has && a.Full > 0 && a.Helper == "":
		return announce.Pending, fmt.Sprintf("in the kernel, %s's OSPF database does not have it; "+
			"the adjacency is up, so see whether the prefix list of %[1]s on this host permits the VIP", d.Title)
	case !a.Has:
		return announce.Pending, fmt.Sprintf("in the kernel, %s's OSPF database does not have it", d.Title)
	case a.Full == 0:
		return announce.Pending, d.Title + " has no OSPF neighbour: no other router has it"
	case a.Unlinked:
		return announce.Pending, d.Title + readback.WithoutLink
	case a.Ack == readback.Unacked:
		return announce.Sent, "no OSPF neighbour has acknowledged it"
	case a.Ack == readback.Presumed:
		return announce.Present, sentOnly
	}
	return announce.Present, ""
}

// withdrawn returns the state of a withdrawal. An unresponsive daemon may still announce the route, whereas the
// routes of one that has exited expire with its neighbours' dead interval.
func withdrawn(d *readback.Daemon, a readback.Answer, fresh bool) (announce.PlaceState, string) {
	state := announce.Leaving
	if mayAttractClients := a.Has && a.Stale; a.Gone && !mayAttractClients {
		state = announce.Unconfirmed
	}
	switch {
	case a.Has && a.Fault != "":
		return state, a.Fault + "; its last reply listed the route"
	case a.Fault != "" && !fresh:
		return state, a.Fault
	case !fresh:
		return announce.Leaving, notReadBackYet
	case a.Has:
		return announce.Leaving, fmt.Sprintf("not in the kernel, %s's OSPF database still has it", d.Title)
	case a.Fault == "" && a.Ack != readback.Acked && a.Stub:
		return announce.Leaving, d.Title + readback.InStubArea
	case a.Fault == "" && a.Ack != readback.Acked && a.Full == 0:
		return announce.Leaving, d.Title + " has no OSPF neighbour to notify: routers may keep it for their dead interval"
	case a.Fault == "" && a.Ack != readback.Acked:
		return announce.Unconfirmed, "withdrawn, and not every OSPF neighbour has acknowledged that"
	}
	return announce.Gone, ""
}

// recordLoss records which daemons have lost a route and schedules the repair. It waits until one of them has
// had time both to rediscover the route and to process the last change, which may itself have been a repair.
func (f *confirmation) recordLoss(p netip.Prefix, by []*readback.Daemon, now time.Time) {
	if len(by) == 0 {
		delete(f.losses, p)
		return
	}
	l := f.losses[p]
	if l == nil {
		l = &loss{since: map[*readback.Daemon]time.Time{}}
		f.losses[p] = l
	}
	maps.DeleteFunc(l.since, func(d *readback.Daemon, _ time.Time) bool { return !slices.Contains(by, d) })
	var due time.Time
	for _, d := range by {
		if _, known := l.since[d]; !known {
			l.since[d] = now
		}
		at := l.since[d].Add(d.Finds)
		if kept := f.touched[p].Add(d.Slow); kept.After(at) {
			at = kept
		}
		if due.IsZero() || at.Before(due) {
			due = at
		}
	}
	due = due.Add(repairMargin)
	if due != l.next && (l.tries == 0 || due.After(l.next)) {
		l.next = due
		f.back.SignalAt(due)
	}
}

func (f *confirmation) needsRepair(p netip.Prefix) bool {
	l := f.losses[p]
	return l != nil && l.tries < repairTries && !time.Now().Before(l.next)
}

// String names the daemons.
func (l *loss) String() string {
	var names []string
	for d := range l.since {
		names = append(names, d.Title)
	}
	slices.Sort(names)
	return strings.Join(names, " and ")
}

// repair deletes the routes to p, so that re-adding them notifies the daemon that lost them.
func (t *routes) repair(p netip.Prefix) error {
	l := t.losses[p]
	l.tries++
	var pause time.Duration
	for d := range l.since {
		pause = max(pause, d.Slow+repairMargin)
	}
	l.next = time.Now().Add(pause << l.tries)
	t.w.log.Warn("reinstalling a route that a routing daemon lost", "prefix", p, "lost_by", l.String(), "attempt", l.tries, "of", repairTries)
	for _, r := range slices.Clone(t.own[p]) {
		if err := t.w.deleteRoute(r); err != nil {
			return err
		}
	}
	delete(t.own, p)
	return nil
}

func prefixSet(ps []netip.Prefix) map[netip.Prefix]bool {
	out := make(map[netip.Prefix]bool, len(ps))
	for _, p := range ps {
		out[p] = true
	}
	return out
}
