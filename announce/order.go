package announce

import (
	"net/netip"
	"slices"
	"time"

	"rhid/internal/sys/times"
)

// gatherFor is how long status changes are coalesced before Changed fires.
const gatherFor = 2 * time.Millisecond

// update re-evaluates the VIPs that have changed or whose deadline has passed.
func (a *Announcer) update(now time.Time) {
	for _, r := range a.all {
		for _, p := range r.takeNews() {
			a.dirty.add(p)
		}
	}
	for p, v := range a.timed {
		if !now.Before(v.due) {
			a.dirty.add(p)
		}
	}
	for p := range a.dirty {
		if v := a.vips[p]; v != nil {
			a.updates.add(p)
			a.updateVIP(p, v, now)
			a.trackTrouble(p)
		}
	}
	a.dirty.reset()
	for _, r := range a.all {
		r.Go(a.complete)
	}
	var next time.Time
	for _, v := range a.timed {
		next = times.MinNonZero(next, v.due)
	}
	a.timer.Stop()
	if !next.IsZero() {
		a.timer.Reset(next.Sub(now))
	}
	if len(a.updates) > 0 && !a.signalling {
		a.signalling = true
		time.AfterFunc(gatherFor, func() { Signal(a.changed) })
	}
}

func (a *Announcer) updateVIP(p netip.Prefix, v *vip, now time.Time) {
	delete(a.timed, p)
	if v.want.Action == Leave {
		for _, r := range a.all {
			r.Want(p, Wish{Action: Leave})
		}
		return
	}
	a.setReleased(p, v, now)
	v.due = a.wantLocal(p, v, now)
	v.due = times.MinNonZero(v.due, a.wantRoutes(p, v, now))
	switch {
	case a.finished(p, v):
		delete(a.vips, p)
		for _, r := range a.all {
			r.Forget(p)
		}
	case !v.due.IsZero():
		a.timed[p] = v
	}
}

// setReleased tracks when the VIP's last route was withdrawn. A target that has not yet processed the withdrawal
// counts as still having the route.
func (a *Announcer) setReleased(p netip.Prefix, v *vip, now time.Time) {
	for _, r := range a.routes {
		if st := r.Status(p); st.Wanted || !st.Released() {
			v.released = time.Time{}
			return
		}
	}
	if v.released.IsZero() {
		v.released = now
	}
}

// wantLocal keeps the VIP local from before its first route until linger after its last.
func (a *Announcer) wantLocal(p netip.Prefix, v *vip, now time.Time) (due time.Time) {
	want := v.want
	st := a.address.Status(p)
	keepLocal := want.Bind == BindAlways || (want.Bind == BindAnnouncing && want.Action == Announce)
	if !keepLocal && want.Bind == BindAnnouncing && st.Here {
		switch {
		case v.released.IsZero(), want.Retain:
			keepLocal = true
		case now.Before(v.released.Add(want.Linger)):
			keepLocal = true
			due = v.released.Add(want.Linger)
		}
	}
	if !keepLocal || want.Local == LocalNone {
		a.address.Want(p, Wish{Action: Withdraw})
		v.local = false
		v.localAt = time.Time{}
		return due
	}
	a.address.Want(p, Wish{Action: Announce, Route: Route{Prefix: p, Service: want.Service, Local: want.Local}})
	was := v.local
	v.local = st.effective()
	if v.local || was {
		v.localAt = now
	}
	return due
}

// wantRoutes announces the VIP once it is local, and for addressRepairGrace after it stops being local. While the state
// of the address is still unknown, existing routes are left unchanged.
func (a *Announcer) wantRoutes(p netip.Prefix, v *vip, now time.Time) (due time.Time) {
	announcing := v.want.Action == Announce
	otherwise := Wish{Action: Withdraw}
	otherwise.Route.Towards.InTurn = v.want.Towards.InTurn && !announcing
	if st := a.address.Status(p); announcing && v.want.Bind != BindNever && !st.effective() {
		graceEnd := v.localAt.Add(addressRepairGrace)
		announcing = !v.localAt.IsZero() && now.Before(graceEnd)
		if announcing {
			due = graceEnd
		} else if v.localAt.IsZero() && st.stale {
			otherwise.Action = Leave
		}
	}
	for _, r := range a.routes {
		if announcing && slices.Contains(v.want.Via, r.target.Name()) {
			route := Route{Prefix: p, Service: v.want.Service, Attrs: v.want.Attrs, Towards: v.want.Towards}
			r.Want(p, Wish{Action: Announce, Route: route})
			v.released = time.Time{}
		} else {
			r.Want(p, otherwise)
		}
	}
	return due
}

// finished reports whether a removed VIP is gone from every target.
func (a *Announcer) finished(p netip.Prefix, v *vip) bool {
	unsettled := func(r *Reconciler) bool { return !r.Status(p).Settled() }
	withdrawn := v.removed && !v.released.IsZero() && !slices.ContainsFunc(a.routes, unsettled)
	return withdrawn && !a.address.Status(p).Here
}
