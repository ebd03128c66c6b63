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

	// exceptionBound is how long any exception may excuse the wait of a client that could be served. It stands for the time
	// that a person needs to answer a page or a customer's call.
	exceptionBound = 5 * time.Minute

	// additionBound, and a second for each node, is how long a new service may wait for its main node after the first reload.
	additionBound = 45 * time.Second

	// outageGap is how long a client must be served before its next wait is another outage.
	outageGap = 10 * time.Second

	// The manual's pauses between the rounds in which all failed nodes are tried again.
	// They are repeated here so that a change of the engine's timers does not change the oracle.
	firstRoundPause   = 30 * time.Second
	longestRoundPause = 16 * time.Minute
	// longOutage is the age from which an outage may wait for the next round. A younger one has the bounds above.
	longOutage = 5 * time.Minute
)

// clientAvailability is the account of a client's current outage.
type clientAvailability struct {
	lastServer *Host // the host that served it last, while that host stays able to serve
	began      time.Time
	roundDue   time.Time     // until when it may wait for the next round
	served     time.Duration // how long it has been served since it last waited
	avoidable  time.Duration // how long it has waited although other announcers would have served it
	unobserved time.Duration // the part of avoidable that no node could observe
	accepted   time.Duration // the part of avoidable that could be observed, and that the design accepts
	converging time.Duration // not part of avoidable: the routers had updates on their way
	unchecked  time.Duration // not part of avoidable: a health check had yet to notice a change
	recorded   []Finding     // the findings of this outage, without their details
}

// judgeAvailability charges each waiting client's account, if the best set of announcers would serve it.
func (v *VIP) judgeAvailability() {
	v.avoidable = 0
	served := v.served()
	v.trackAddition(served)
	if served != v.allClients() && !v.w.Drained[v.Service] {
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
			c.endWait()
		case !c.waits():
			// A quiet client has not met the outage yet.
		case v.avoidable.has(i):
			c.extendWait(c.charge())
		default:
			c.extendWait(c.whyUnavoidable())
		}
	}
}

// trackAddition records since when some host has had a new service in its file, until the service has served a client.
func (v *VIP) trackAddition(served clientSet) {
	isConfigured := slices.ContainsFunc(v.w.Hosts, v.isConfiguredAt)
	v.isNew = served == 0 && (v.isNew || !isConfigured)
	v.w.trackSince(&v.addedAt, v.isNew && isConfigured)
}

func (v *VIP) isConfiguredAt(h *Host) bool {
	_, configured := h.inOrder[v.Service]
	return configured
}

// isBeingAdded reports that a new service may still wait for its main node, because a running host lacks it in its file.
func (v *VIP) isBeingAdded() bool {
	w := v.w
	bound := additionBound + time.Duration(len(w.Hosts))*time.Second
	lacksService := func(h *Host) bool { return h.On && !v.isConfiguredAt(h) }
	return !v.addedAt.IsZero() && w.Now().Sub(v.addedAt) < bound && slices.ContainsFunc(w.Hosts, lacksService)
}

// waits is true of a busy client throughout an outage, and of a quiet one from its first attempt.
func (c *client) waits() bool { return c.failing || c.interval == busyInterval }

// charge adds one sample to the account of a client that could be served. It returns why that time is excused, if it is.
func (c *client) charge() Excuse {
	w := c.vip.w
	account := &c.availability
	if account.began.IsZero() {
		account.began = w.Now()
		account.roundDue = c.nextRoundDue()
	}
	account.served = 0
	if c.vip.isBeingAdded() {
		return BeingAdded
	}
	faults := w.faultsSince(account.began.Add(-outageGap))
	// A check notices the beginning and the end of each fault late.
	if w.Now().Before(w.checksDue) && account.unchecked < time.Duration(2*faults)*w.CheckDelay {
		account.unchecked += sampleInterval
		return CheckPending
	}
	if w.Now().Before(account.roundDue) {
		return AwaitsRound
	}
	if slices.ContainsFunc(w.Hosts, func(h *Host) bool { return w.awaitsRouters(h, mostGapPatience) }) {
		return AwaitsRouters
	}
	if c.vip.pending > 0 && account.converging < time.Duration(faults)*w.convergenceTime() {
		account.converging += sampleInterval
		return Converging
	}
	return c.chargeAvoidable(faults)
}

// chargeAvoidable adds a sample that counts towards the bounds for some number of faults.
func (c *client) chargeAvoidable(faults int) Excuse {
	w := c.vip.w
	account := &c.availability
	account.avoidable += sampleInterval
	observable := w.observable(c)
	accepted := observable && c.isWaitAccepted()
	if !observable {
		account.unobserved += sampleInterval
	} else if accepted {
		account.accepted += sampleInterval
	}
	c.checkBound(LateRecovery, w.outageBound(faults), faults)
	c.checkBound(LastingOutage, max(lastingBound, w.SingleFaultBound), faults)
	switch observed := account.avoidable - account.unobserved; {
	case account.avoidable > exceptionBound:
		return noExcuse
	case !observable:
		return NotObserved
	case accepted:
		return DesignAccepts
	case observed > w.SingleFaultBound && observed <= w.outageBound(faults) && faults == 1:
		return GapsAddUp
	case observed > w.SingleFaultBound && observed <= w.outageBound(faults):
		return SeveralFaults
	case observed > w.SingleFaultBound && faults > 2 && w.bubble == nil && c.vip.alarmedRecently():
		return AlarmRaised
	default:
		return noExcuse
	}
}

// nextRoundDue returns when the nodes must have tried every node again, if a silent repair has just made a long outage of all
// clients avoidable. Otherwise it returns zero. The pause between two rounds starts at firstRoundPause and doubles,
// so it is never longer than that and the outage so far together.
func (c *client) nextRoundDue() time.Time {
	w := c.vip.w
	justRepaired := w.Now().Sub(w.lastSilentRepair) <= quietTerminalInterval
	if !justRepaired || c.outage < longOutage || c.vip.served() != 0 {
		return time.Time{}
	}
	return w.Now().Add(min(c.outage+firstRoundPause, longestRoundPause) + lastingBound)
}

func (c *client) checkBound(failure Failure, bound time.Duration, faults int) {
	w := c.vip.w
	account := &c.availability
	exception := NoException
	switch {
	case account.avoidable <= bound:
		return
	case account.avoidable > exceptionBound:
		// No exception lasts that long.
	case account.avoidable-account.unobserved <= bound:
		exception = Unobservable
	case account.avoidable-account.unobserved-account.accepted <= bound:
		exception = Accepted
	case faults > 2 && w.bubble == nil && c.vip.alarmedRecently():
		exception = Alarmed
	}
	finding := Finding{Failure: failure, Exception: exception}
	if slices.Contains(account.recorded, finding) {
		w.enlarge(failure, exception)
		return
	}
	account.recorded = append(account.recorded, finding)
	w.record(failure, exception, "%s has waited %s, although other announcers would serve it; faults: %d", c, account.avoidable, faults)
}

func (w *World) outageBound(faults int) time.Duration {
	switch faults {
	case 1:
		return w.patience(w.SingleFaultBound)
	case 2:
		return max(w.SingleFaultBound, doubleFaultBound+time.Duration(len(w.Hosts))*w.extraLossTime()) // Each node may be tried.
	default:
		return max(w.SingleFaultBound, lastingBound)
	}
}
