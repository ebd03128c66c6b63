package sim

import (
	"slices"
	"time"
)

// How long a client that could be served may wait, by the number of independent faults.
const (
	singleFaultBound = 3 * time.Second
	doubleFaultBound = 20 * time.Second
	lastingBound     = time.Minute

	// outageGap is how long a client must be served before its next wait is another outage.
	outageGap = 10 * time.Second
)

// clientAvailability is the account of a client's current outage.
type clientAvailability struct {
	lastServer *Host // while it stays able to serve
	began      time.Time
	served     time.Duration // since it last waited
	avoidable  time.Duration
	unobserved time.Duration // the part of avoidable that no node could observe
	converging time.Duration // not part of avoidable: the routers had updates on their way
	recorded   []Finding     // without their details
}

// judgeAvailability charges each waiting client's account, if the best set of announcers would serve it.
func (v *VIP) judgeAvailability() {
	v.avoidable = 0
	if served := v.served(); served != v.allClients() && !v.w.Drained[v.Service] {
		v.avoidable = v.bestServed(served, func(*Host) bool { return true }) &^ served
	}
	for i, c := range v.clients {
		account := &c.availability
		if h := account.lastServer; c.server == nil && h != nil && (v.w.Drained[v.Service] || !v.mayAnnounce(h)) {
			account.lastServer = nil
		}
		switch {
		case c.server != nil:
			account.served += sampleInterval
			if account.served == outageGap {
				*account = clientAvailability{}
			}
			account.lastServer = c.server
		case v.avoidable.has(i) && c.waits():
			c.charge()
		}
	}
}

// waits is true of a busy client throughout an outage, and of a quiet one from its first attempt.
func (c *client) waits() bool { return c.failing || c.interval == busyInterval }

func (c *client) charge() {
	w := c.vip.w
	account := &c.availability
	if account.began.IsZero() {
		account.began = w.Now()
	}
	account.served = 0
	faults := w.faultsSince(account.began.Add(-outageGap))
	if c.vip.pending > 0 && account.converging < time.Duration(faults)*w.convergenceTime() {
		account.converging += sampleInterval
		return
	}
	account.avoidable += sampleInterval
	if !w.observable(c) {
		account.unobserved += sampleInterval
	}
	c.checkBound(LateRecovery, w.outageBound(faults), faults)
	c.checkBound(LastingOutage, max(lastingBound, w.SingleFaultBound), faults)
}

func (c *client) checkBound(failure Failure, bound time.Duration, faults int) {
	w := c.vip.w
	account := &c.availability
	exception := NoException
	switch {
	case account.avoidable <= bound:
		return
	case account.avoidable-account.unobserved <= bound:
		exception = Unobservable
	case faults > 2 && w.bubble == nil && c.vip.alarmedRecently():
		exception = Alarmed
	}
	finding := Finding{Failure: failure, Exception: exception}
	if slices.Contains(account.recorded, finding) {
		return
	}
	account.recorded = append(account.recorded, finding)
	w.record(failure, exception, "%s has waited %s, although other announcers would serve it; faults: %d", c, account.avoidable, faults)
}

func (w *World) outageBound(faults int) time.Duration {
	switch faults {
	case 1:
		return w.SingleFaultBound
	case 2:
		return max(w.SingleFaultBound, doubleFaultBound)
	default:
		return max(w.SingleFaultBound, lastingBound)
	}
}
