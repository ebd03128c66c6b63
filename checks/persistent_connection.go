package checks

import "time"

// Holder is a Prober that keeps a resource, such as a connection, between probes and detects its loss at
// once. The Runner counts the loss as a failed result without waiting for the next probe. All methods but
// Probe are called with the Runner locked, so they must not block or call broken.
type Holder interface {
	Prober
	// Watch registers a callback for the loss of the connection.
	Watch(broken func(Result))
	// Inherit takes over the connection of the check's previous prober, so that a reload does not
	// interrupt it. That prober may have a probe in flight.
	Inherit(from Holder)
	// Release closes the connection, including one that a probe in flight may still open. It reports no event, and no
	// probe follows.
	Release()
}

// holderOf returns p as a Holder, with no-op methods if it holds nothing.
func holderOf(p Prober) Holder {
	if h, ok := p.(Holder); ok {
		return h
	}
	return noopHolder{p}
}

type noopHolder struct{ Prober }

func (noopHolder) Watch(func(Result))  {}
func (noopHolder) Inherit(from Holder) { from.Release() }
func (noopHolder) Release()            {}

// handOver passes the old prober's connection to the new one, or releases it if the check changed, and
// registers the callback for its loss.
func (r *Runner) handOver(e *entry, old *Spec) {
	key := e.spec.Key
	from := holderOf(old.Prober)
	to := holderOf(e.spec.Prober)
	if old.Key == key {
		to.Inherit(from)
	} else {
		from.Release()
	}
	to.Watch(func(res Result) { r.connectionLost(e, key, res) })
}

// connectionLost records the loss of a check's connection, unless the check was changed or removed.
func (r *Runner) connectionLost(e *entry, key string, res Result) {
	r.locked(func(now time.Time) {
		if r.entries[e.spec.ID] != e || e.spec.Key != key || r.ctx == nil || r.ctx.Err() != nil {
			return
		}
		r.record(e, res)
		// Wait for the next slot, so that a server that drops every connection causes no reconnect loop.
		e.next = e.slot(now)
		r.reschedule(e)
	})
}

// Feed counts results observed at time at for a passive check, and reports whether that check exists. It
// is cheap and never blocks, but a caller with a high rate may still batch its results. The check's rate
// rule evaluates the counts at once, and again when they expire (Rate.Over). With too few of them the
// check abstains.
func (r *Runner) Feed(id string, c Counts, at time.Time) (known bool) {
	r.locked(func(now time.Time) {
		e := r.entries[id]
		known = e != nil && e.spec.Passive
		if !known {
			return
		}
		if at.After(now) {
			at = now
		}
		res := Result{OK: c.Fail == 0, Detail: c.Detail, Start: at, Counts: &c}
		if c.Fail > 0 {
			res.Cause = CauseAnswer
		}
		r.count(e, res) // a batch is one result
		e.judge.feed(c, at)
		r.report(e, at)
		r.reschedule(e)
	})
	return known
}
