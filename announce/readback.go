package announce

import (
	"context"
	"net/netip"
	"time"

	"rhid/internal/sys/beat"
)

// readSoon schedules a read as early as ReadGap allows.
func (r *Reconciler) readSoon(now time.Time) {
	due := r.lastRead.Add(r.pace.ReadGap)
	if due.Before(now) {
		due = now
	}
	if due.Before(r.readDue) {
		r.readDue = due
	}
}

// resyncAfter returns the time of the first periodic read after t.
func (r *Reconciler) resyncAfter(t time.Time) time.Time {
	return beat.Phase(r.pace.Phase).Next(t, r.pace.Resync)
}

// read refreshes the observed state. On error the previous state is kept, so that a failing read cannot block a withdrawal.
func (r *Reconciler) read(ctx context.Context) {
	if r.readChanges() {
		return
	}
	var seen map[netip.Prefix]Seen
	err := r.callTarget(ctx, func(ctx context.Context) (err error) {
		seen, err = r.target.Read(ctx)
		return err
	})
	r.lastRead = time.Now()
	r.readDue = r.resyncAfter(r.lastRead)
	if err != nil {
		if ctx.Err() == nil && r.readErr == "" {
			r.log.Error("reading back failed", "error", err)
		}
		r.readErr = err.Error()
		return
	}
	if r.readErr != "" {
		r.log.Info("reading back works again")
	}
	r.readErr = ""
	r.readOK = true
	for p := range seen {
		r.active.add(p)
	}
	// Target.Same may depend on state outside Seen, so unchanged prefixes are also compared periodically.
	full := !r.lastRead.Before(r.resyncAfter(r.lastFull))
	if full {
		r.lastFull = r.lastRead
	}
	for p := range r.active {
		o := r.stateFor(p)
		current, listed := seen[p]
		r.applySeen(p, o, current)
		if !listed && !o.wants(Announce) {
			delete(r.active, p)
		}
		if full && r.differs(o) {
			r.toCompare.add(p)
		}
	}
}

// readChanges refreshes only the prefixes that the target reports as changed. It returns false if the whole target must be read.
func (r *Reconciler) readChanges() bool {
	target, ok := r.target.(ChangeReader)
	resync := r.resyncAfter(r.lastFull)
	if !ok || r.readErr != "" || !time.Now().Before(resync) {
		return false
	}
	r.mu.Unlock()
	changed, ok := target.ReadChanges()
	r.mu.Lock()
	if !ok {
		return false
	}
	r.lastRead = time.Now()
	r.readDue = resync
	for p, seen := range changed {
		if r.objects[p] != nil || seen.Here || len(seen.Places) > 0 {
			r.applySeen(p, r.stateFor(p), seen)
		}
	}
	return true
}

func (r *Reconciler) applySeen(p netip.Prefix, o *prefixState, seen Seen) {
	if old := &o.seen; old.Here != seen.Here || !samePlaces(old.Places, seen.Places) || !sameRoute(old.Route, seen.Route) {
		r.recordRepair(o, seen)
		r.mark(p)
	}
	if seen.Anew {
		r.toCompare.add(p)
	}
	if o.acked {
		r.dirty.add(p)
	}
	o.seen = seen
	o.acked = false
}

// differs reports whether act may have work to do on an object.
func (r *Reconciler) differs(o *prefixState) bool {
	if o.wants(Announce) {
		return !o.seen.Here || !r.target.Same(o.wish.Route, o.seen)
	}
	return o.seen.Here
}
