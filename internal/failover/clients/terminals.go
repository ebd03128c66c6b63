package clients

import (
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/observe/clientwatch"
)

// This file finds clients whose packets no longer reach this node while other clients are served. That matters if those clients are in a
// site with only one node, because no site peer can then confirm that node's lost probes.
//
// Capability: lone node.

// terminals records what has been seen of the connections that a VIP had when its watch began.
type terminals struct {
	before  clientwatch.Established
	heard   int       // The number of those connections that have sent a packet since the watch began.
	heardAt time.Time // When the field heard last increased.
	sampled bool      // Only a sample of the packets was seen, so the field heard may be too low.
}

// minSilent is the least number of busy connections that must stop sending to show a fault. It is 2, because a single silent connection may
// just have ended its work.
const minSilent = 2

func (t *terminals) record(r *clientwatch.Report, now time.Time) {
	for key, port := range r.Ports {
		t.before.All += r.Before[key].All
		t.before.Active += r.Before[key].Active
		t.sampled = t.sampled || port.Sampled
	}
	if r.Heard > 0 || t.heardAt.IsZero() {
		t.heard += r.Heard
		t.heardAt = now
	}
}

// haveFallenSilent decides whether some of a VIP's busy connections have stopped sending.
//
// At least three connections, and at least half of all connections, must have been busy before the watch. The node counts the connections
// that it hears during the watch. The busy connections have fallen silent if that count is two or more below their number, and has not
// risen for ClientFailure (0.5 s). Quiet connections are ignored, because a few of them are always silent for a while.
//
// Without this rule, the only node of a site would see no failing client when its router drops the VIP's packets. The node would blame its
// lost probes on a filter against probes, and keep the route.
//
// Script: lone-sites-router-drops-vip.
func (t *terminals) haveFallenSilent(now time.Time) bool {
	wereBusy := t.before.Active >= busyClients && 2*t.before.Active >= t.before.All
	someAreMissing := t.before.Active-t.heard >= minSilent && now.Sub(t.heardAt) >= timing.ClientFailure
	return wereBusy && someAreMissing && !t.sampled
}

// FellSilent reports whether busy connections of some VIP have sent nothing since the watch began.
func (w *Watch) FellSilent() bool {
	return w.anyVIP(func(v *vip) bool { return v.fellSilent })
}
