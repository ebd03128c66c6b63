package checks

import (
	"time"

	"rhid/internal/sys/times"
)

// evaluator applies the rules of one check to its results. It never reads the clock.
type evaluator struct {
	criteria criteria
	base     verdict      // rise and fall, or the window that replaces them
	rate     *successRate // nil without a rate
	slow     *slowness    // nil without a latency rule

	reportedState
	warned              bool   // the last success was degraded
	foundFull           bool   // the last conclusive result was "full"
	foundIdle           bool   // that result could not rule out a hang
	usesBackups         bool   // the last conclusive result had only backup servers
	foundServersFailing bool   // the last conclusive result had servers that fail their checks
	unanswered          int    // how many results in a row have found no proxy
	foundStalled        bool   // the proxy has stalled, and has not recovered
	blindReason         string // why this host cannot probe; empty if it can
	detail              string // from the last result, or the last counts that had one

	foundClientFailures *ClientFailures // from the last result
	foundFailedClient   bool            // see Result.ClientsFailToo
	failedIndirectly    bool            // see Result.Indirect; from the last failure

	programIsGone bool // The watched process has exited, and the probes have failed since. The Runner sets it.
}

// reportedState is the visible state of a check. Each change of it is an Event.
type reportedState struct {
	state                                                                          State
	degraded, full, mayHang, onBackups, serversFailing, exited, maintenance, blind bool

	lacksProgram   bool // see Event.ProgramIsGone
	isIndirect     bool // see Event.Indirect
	isRising       bool // see Event.Rising
	clientsFailToo bool
	clientFailures *ClientFailures
	socketFault    string // the detail of a result with LostSocket, so that a change of the advice is reported
}

// criteria are the settings by which a check is evaluated.
type criteria struct {
	passive    bool
	rise, fall int
	Rules
}

func criteriaOf(s *Spec) criteria {
	c := criteria{passive: s.Passive, rise: s.Timing.Rise, fall: s.Timing.Fall, Rules: s.Rules}
	if c.passive && c.Rate.Over == 0 {
		c.Rate = defaultRate()
	}
	return c
}

// verdict is a rule that derives Up or Down from a sequence of results.
type verdict interface {
	observe(Result)
	current() State
	streak() int      // number of results that contradict the state
	sentence() string // the reason, if the last result does not explain the state
}

func newEvaluator(s *Spec) evaluator {
	e := evaluator{}
	e.setCriteria(criteriaOf(s))
	e.decide()
	return e
}

// setCriteria changes the rules. It keeps the state until the new rules decide, and drops the counts of
// the old ones.
func (e *evaluator) setCriteria(c criteria) {
	e.criteria = c
	switch {
	case c.Link.Size > 0:
		e.base = &linkWindow{rule: c.Link, state: e.state}
	case c.Window.Size > 0:
		e.base = newNOfM(c.Window, e.state)
	default:
		e.base = newInARow(c.rise, c.fall, e.state)
	}
	e.rate = nil
	e.slow = nil
	if c.Rate.Over > 0 {
		e.rate = newSuccessRate(c.Rate, !c.passive)
	}
	if c.Latency.P95 > 0 {
		e.slow = &slowness{rule: c.Latency, tally: newTally(c.Latency.Over, 0, false)}
	}
}

func (e *evaluator) observe(res Result) {
	e.maintenance = res.Maintenance
	e.blind = res.Blind || res.LostView
	e.blindReason = ""
	if res.Blind { // no evidence: keep the previous state
		e.blindReason = res.Detail
		return
	}
	e.detail = res.Detail
	if res.LostSocket {
		e.socketFault = res.Detail
	} else if !res.Inconclusive { // The reload that brings the socket back leaves the servers unchecked for a moment.
		e.socketFault = ""
	}
	e.foundClientFailures = res.ClientFailures
	if res.Inconclusive {
		e.decide()
		return
	}
	at := res.End()
	switch {
	case !e.criteria.passive:
		e.base.observe(res)
		if e.foundFull { // A warning that outlasted the fullness would count as a fault, and could move the service.
			e.warned = false
		}
		e.foundFull = res.OK && res.Full
		e.foundIdle = res.MayHang
		e.usesBackups = res.OnBackups
		e.foundServersFailing = res.ServersFailing
		e.foundFailedClient = res.ClientsFailToo
		if !res.OK {
			e.failedIndirectly = res.Indirect
		}
		e.foundStalled = res.Stalled || (e.foundStalled && res.NoProxy)
		e.unanswered++
		if !res.NoProxy {
			e.unanswered = 0
		}
		c := Counts{Fail: 1}
		if res.OK {
			c = Counts{OK: 1, Latency: res.Took}
			e.warned = res.Degraded
		}
		e.feed(c, at)
	case res.OK && res.Counts != nil:
		e.feed(*res.Counts, at)
	default:
		e.age(at) // a failed observation is no evidence
	}
}

func (e *evaluator) feed(c Counts, at time.Time) {
	if c.Detail != "" {
		e.detail = c.Detail
	}
	if e.rate != nil {
		e.rate.add(c.OK, c.Fail, at)
	}
	if e.slow != nil && c.Latency > 0 {
		e.slow.add(c.OK, time.Duration(c.Latency), at)
	}
	e.decide()
}

// age expires the evidence of a passive check that is too old at time now.
func (e *evaluator) age(now time.Time) {
	e.rate.evaluate(now)
	if e.slow != nil {
		e.slow.evaluate(now)
	}
	e.decide()
}

// due returns when a passive check may change without a new result, or zero for never. An active check
// changes only on a result.
func (e *evaluator) due() time.Time {
	if !e.criteria.passive {
		return time.Time{}
	}
	due := e.rate.tally.due()
	if e.slow != nil {
		due = times.MinNonZero(due, e.slow.due())
	}
	return due
}

func (e *evaluator) decide() {
	switch {
	case e.criteria.passive:
		e.state = e.rate.state
	case e.foundStalled, e.rate != nil && e.rate.state == Down:
		e.state = Down
	default:
		e.state = e.base.current()
	}
	e.degraded = e.state == Up && (e.warned || (e.slow != nil && e.slow.slow))
	e.full = e.state == Up && e.foundFull
	e.mayHang = e.full && e.foundIdle
	e.onBackups = e.state == Up && e.usesBackups
	e.serversFailing = e.state == Up && e.foundServersFailing
	e.clientsFailToo = e.serversFailing && e.foundFailedClient
	e.isIndirect = e.state == Down && (e.criteria.passive || e.failedIndirectly)
	e.isRising = e.awaitsRise()
	e.clientFailures = nil
	if e.state == Up {
		e.clientFailures = e.foundClientFailures
	}
	e.decideProgram()
}

// awaitsRise reports whether the latest results are successes, and only their number keeps the check Down.
func (e *evaluator) awaitsRise() bool {
	_, countsInARow := e.base.(*inARow)
	hasOtherFault := e.criteria.passive || e.foundStalled || (e.rate != nil && e.rate.state == Down)
	return countsInARow && !hasOtherFault && e.base.current() == Down && e.base.streak() > 0
}

// decideProgram concludes whether the checked program has exited or does not answer.
func (e *evaluator) decideProgram() {
	e.exited = e.state == Up && e.programIsGone
	isUnanswered := e.foundStalled || e.unanswered >= max(1, e.criteria.fall)
	isRising := e.lacksProgram && e.base.streak() > 0 // A program's return is reported with the check's.
	e.lacksProgram = e.programIsGone || (e.state == Down && (isUnanswered || isRising))
}

// needsFastInterval reports whether fast_interval applies: the state is Unknown, or results contradict it. It never
// applies to a link window, which needs evenly spaced probes.
func (e *evaluator) needsFastInterval() bool {
	return !e.criteria.passive && e.criteria.Link.Size == 0 && (e.base.current() == Unknown || e.base.streak() > 0)
}

func (e *evaluator) why() string {
	switch {
	case e.blindReason != "":
		return joined("this host cannot probe, and the state is unchanged: "+e.blindReason, e.detail)
	case e.criteria.passive:
		return joined(e.rate.sentence(), e.detail)
	case e.foundStalled, e.blind:
		return e.detail
	case e.state == Down && e.base.current() != Down:
		return joined(e.rate.sentence(), "last: "+e.detail)
	case e.base.sentence() != "":
		return joined(e.base.sentence(), "last: "+e.detail)
	case e.degraded && !e.warned:
		return joined(e.detail, e.slow.sentence())
	default:
		return e.detail
	}
}

func joined(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "; " + b
}

// inARow implements Timing.Rise and Fall: that many consecutive successes make a check Up, and that many failures
// Down. An opposite result resets the count. A confirmed failure counts at once, and so does its confirmed end.
type inARow struct {
	rise, fall   int
	state        State
	n            int  // consecutive results that contradict the state, or equal ones while it is Unknown
	good         bool // whether those results are successes
	failedAtOnce bool // the last result was a confirmed failure
}

func newInARow(rise, fall int, state State) *inARow {
	return &inARow{rise: max(rise, 1), fall: max(fall, 1), state: state}
}

func (h *inARow) observe(r Result) {
	limit := h.fall
	next := Down
	if r.OK {
		limit = h.rise
		next = Up
	}
	if r.Confirmed && (!r.OK || h.failedAtOnce) {
		limit = 1
	}
	h.failedAtOnce = r.Confirmed && !r.OK
	if r.OK != h.good || next == h.state {
		h.n = 0
	}
	if next == h.state {
		return
	}
	h.good = r.OK
	h.n++
	if h.n >= limit {
		h.state = next
		h.n = 0
	}
}

func (h *inARow) current() State   { return h.state }
func (h *inARow) streak() int      { return h.n }
func (h *inARow) sentence() string { return "" }
