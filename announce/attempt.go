package announce

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"
)

// act reconciles the prefixes that are queued for comparison or for a retry. Withdrawals go first, because a wrong route
// does more harm than a missing one.
func (r *Reconciler) act(ctx context.Context) {
	todo := r.toCompare
	r.toCompare = set{}
	maps.Copy(todo, r.failing)
	wishGeneration := make(map[*prefixState]int, len(todo)) // generations covered by this pass; they may advance meanwhile
	acted := false
	for p := range todo {
		o := r.objects[p]
		wishGeneration[o] = o.wishGeneration
		switch {
		case o.wants(Announce):
		case o.seen.Here && (o.wants(Withdraw) || (o.wish == nil && r.complete)):
			acted = r.attempt(ctx, p, o, nil) || acted
		default:
			r.stopRetrying(p, o)
		}
	}
	for p := range todo {
		o := r.objects[p]
		if !o.wants(Announce) {
			continue
		}
		if r.differs(o) {
			acted = r.attempt(ctx, p, o, new(o.wish.Route)) || acted
		} else {
			r.stopRetrying(p, o)
		}
	}
	for p := range todo {
		if o := r.objects[p]; o.statusGeneration != wishGeneration[o] {
			o.statusGeneration = wishGeneration[o]
			r.dirty.add(p)
		}
	}
	if acted {
		r.readSoon(time.Now())
	}
}

// stopRetrying clears the failures and the backoff of a prefix.
func (r *Reconciler) stopRetrying(p netip.Prefix, o *prefixState) {
	if r.failing.has(p) {
		o.retry = retryState{}
		r.dirty.add(p)
		delete(r.failing, p)
	}
}

// attempt installs route, or removes p if route is nil, unless p is backing off. It reports whether a read-back is needed.
func (r *Reconciler) attempt(ctx context.Context, p netip.Prefix, o *prefixState, route *Route) bool {
	if time.Now().Before(o.retry.next) {
		return false
	}
	wishGeneration := o.wishGeneration
	op := "withdraw"
	if route != nil {
		op = "announce"
	}
	remove := r.target.Remove
	if target, ok := r.target.(TurnTaker); ok && o.wish != nil && o.wish.Route.Towards.InTurn {
		remove = target.RemoveInTurn
	}
	err := r.callTarget(ctx, func(ctx context.Context) error {
		if route != nil {
			return r.target.Put(ctx, *route)
		}
		return remove(ctx, p)
	})
	r.dirty.add(p)
	if err == nil {
		if o.retry.failures > 0 {
			r.log.Info("succeeded after failures", "operation", op, "prefix", p, "failures", o.retry.failures)
		}
		r.stopRetrying(p, o)
		o.recordApplied(route)
		r.active.add(p)
		return true
	}
	later, deferred := errors.AsType[*Later](err)
	if o.wishGeneration != wishGeneration {
		return !deferred // the desired state changed meanwhile, so skip the backoff
	}
	r.failing.add(p)
	t := &o.retry
	t.last = time.Now()
	if deferred { // a deferral leaves the failure count unchanged
		t.next = later.At
		t.err = later.Error()
		return false
	}
	t.failures++
	t.next = t.last.Add(min(r.pace.RetryMin<<min(t.failures-1, 16), r.pace.RetryMax))
	if t.err != err.Error() && ctx.Err() == nil {
		r.log.Error("operation failed; retrying", "operation", op, "prefix", p, "error", err, "failures", t.failures)
	}
	t.err = err.Error()
	return true
}

// recordApplied records a change that the target has accepted but that has not been read back yet.
func (o *prefixState) recordApplied(route *Route) {
	state := Leaving
	o.seen.Here = route != nil
	o.acked = route != nil
	if route != nil {
		o.seen.Route = *route
		state = Pending
	}
	places := make([]Place, len(o.seen.Places))
	for i, p := range o.seen.Places {
		places[i] = Place{Name: p.Name, State: state, Why: "not read back yet"}
	}
	o.seen.Places = places
}

func (r *Reconciler) publish(now time.Time) {
	if len(r.dirty) == 0 {
		return
	}
	for p := range r.dirty {
		o := r.objects[p]
		o.status = r.statusOf(o, now)
		r.news.add(p)
		if o.wish == nil && o.status.none() && !r.toCompare.has(p) && !r.failing.has(p) {
			delete(r.objects, p)
			delete(r.active, p)
		}
	}
	r.dirty.reset()
	Signal(r.changed)
}

// statusOf computes the status of o, preserving the Differs and Since timestamps while the state is unchanged.
func (r *Reconciler) statusOf(o *prefixState, now time.Time) RouteStatus {
	old := o.status
	seen := o.seen
	wanted := o.wants(Announce)
	st := RouteStatus{
		Wanted: wanted, Here: seen.Here, Places: make([]Place, len(seen.Places)),
		Err: o.retry.err, Attempts: o.retry.failures, acked: o.acked,
	}
	for i, place := range seen.Places {
		place.Since = now
		for _, o := range old.Places {
			if o.Name == place.Name && o.State == place.State {
				place.Since = o.Since
			}
		}
		st.Places[i] = place
	}
	switch {
	case !st.Settled() || (wanted && !r.target.Same(o.wish.Route, seen)):
		st.Differs = old.Differs
		if st.Differs.IsZero() || old.Wanted != wanted {
			st.Differs = now
		}
	case wanted:
		o.repaired(now)
	}
	if !wanted {
		o.repairs = nil
	}
	st.Repairs = o.repairs
	return st
}

// Repairs records external removals or modifications of an object that was in its desired state. Count is the
// number of recoveries, whether rhid repaired the object or it recovered by itself.
type Repairs struct {
	Count int       `json:"count"`
	What  string    `json:"what"`          // description of the latest drift
	Lost  time.Time `json:"lost,omitzero"` // when the drift was detected
	Back  time.Time `json:"back,omitzero"` // when read-back confirmed the recovery
}

// recordRepair records drift if o was in its desired state and the new observation s is not.
func (r *Reconciler) recordRepair(o *prefixState, s Seen) {
	if !o.wants(Announce) || o.statusGeneration != o.wishGeneration || !o.status.Wanted || !o.status.Differs.IsZero() {
		return
	}
	what := ""
	switch {
	case !s.Here:
		what = "gone"
	case !r.target.Same(o.wish.Route, s):
		what = "changed"
	}
	for _, place := range slices.Backward(s.Places) { // prefer the kernel table, which sorts after the routing daemons
		if place.Lost || (what == "changed" && place.Why != "") {
			what = place.Name + ": " + place.Why
			break
		}
	}
	if what == "" {
		return
	}
	repairs := Repairs{What: what, Lost: r.lastRead}
	if o.repairs != nil {
		repairs.Count = o.repairs.Count
	}
	o.repairs = &repairs
}

func (o *prefixState) repaired(now time.Time) {
	if o.repairs != nil && o.repairs.Back.IsZero() {
		repairs := *o.repairs // copy, because published statuses share the pointer
		repairs.Count++
		repairs.Back = now
		o.repairs = &repairs
	}
}

func samePlaces(a, b []Place) bool {
	return slices.EqualFunc(a, b, func(x, y Place) bool {
		return x.Name == y.Name && x.State == y.State && x.Why == y.Why && x.Best == y.Best && x.Continued == y.Continued
	})
}
