package checks

import "time"

// evaluator applies the rules of one check to its results. It never reads the clock.
type evaluator struct {
	by   criteria
	base verdict      // rise and fall, or the window that replaces them
	rate *successRate // nil without a rate
	slow *slowness    // nil without a latency rule

	reportedState
	warned      bool   // the last success was degraded
	blindReason string // why this host cannot probe
	detail      string // from the last result, or the last counts that had one
}

// reportedState is the visible state of a check. Each change of it is an Event.
type reportedState struct {
	state                        State
	degraded, maintenance, blind bool
}

// criteria are the settings by which a check is evaluated.
type criteria struct {
	passive    bool
	rise, fall int
	Rules
}

func criteriaOf(s *Spec) criteria {
	c := criteria{s.Passive, s.Timing.Rise, s.Timing.Fall, s.Rules}
	if c.passive && c.Rate.Over == 0 {
		c.Rate = DefaultRate()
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
	j := evaluator{}
	j.setCriteria(criteriaOf(s))
	j.decide()
	return j
}

// setCriteria changes the rules. It keeps the state until the new rules decide, and drops the counts of
// the old ones.
func (j *evaluator) setCriteria(by criteria) {
	j.by = by
	switch {
	case by.Link.Size > 0:
		j.base = &linkWindow{rule: by.Link, state: j.state}
	case by.Window.Size > 0:
		j.base = newNOfM(by.Window, j.state)
	default:
		j.base = newInARow(by.rise, by.fall, j.state)
	}
	j.rate = nil
	j.slow = nil
	if by.Rate.Over > 0 {
		j.rate = newSuccessRate(by.Rate, !by.passive)
	}
	if by.Latency.P95 > 0 {
		j.slow = &slowness{rule: by.Latency, tally: newTally(by.Latency.Over, 0, false)}
	}
}

func (j *evaluator) observe(res Result) {
	j.maintenance = res.Maintenance
	j.blind = res.Blind
	if res.Blind { // no evidence: keep the previous state
		j.blindReason = res.Detail
		return
	}
	j.detail = res.Detail
	if res.Inconclusive {
		return
	}
	at := res.End()
	switch {
	case !j.by.passive:
		j.base.observe(res)
		c := Counts{Fail: 1}
		if res.OK {
			c = Counts{OK: 1, Latency: res.Took}
			j.warned = res.Degraded
		}
		j.feed(c, at)
	case res.OK && res.Counts != nil:
		j.feed(*res.Counts, at)
	default:
		j.age(at) // a failed observation is no evidence
	}
}

func (j *evaluator) feed(c Counts, at time.Time) {
	if c.Detail != "" {
		j.detail = c.Detail
	}
	if j.rate != nil {
		j.rate.add(c.OK, c.Fail, at)
	}
	if j.slow != nil && c.Latency > 0 {
		j.slow.add(c.OK, time.Duration(c.Latency), at)
	}
	j.decide()
}

// age expires the evidence of a passive check that is too old at time now.
func (j *evaluator) age(now time.Time) {
	j.rate.evaluate(now)
	if j.slow != nil {
		j.slow.evaluate(now)
	}
	j.decide()
}

// due returns when a passive check may change without a new result, or zero for never. An active check
// changes only on a result.
func (j *evaluator) due() time.Time {
	if !j.by.passive {
		return time.Time{}
	}
	due := j.rate.tally.due()
	if j.slow != nil {
		due = sooner(due, j.slow.due())
	}
	return due
}

func (j *evaluator) decide() {
	switch {
	case j.by.passive:
		j.state = j.rate.state
	case j.rate != nil && j.rate.state == Down:
		j.state = Down
	default:
		j.state = j.base.current()
	}
	j.degraded = j.state == Up && (j.warned || (j.slow != nil && j.slow.slow))
}

// inDoubt reports whether fast_interval applies: the state is Unknown, or results contradict it. It never
// applies to a link window, which needs evenly spaced probes.
func (j *evaluator) inDoubt() bool {
	return !j.by.passive && j.by.Link.Size == 0 && (j.base.current() == Unknown || j.base.streak() > 0)
}

func (j *evaluator) why() string {
	switch {
	case j.blind:
		return joined("this host cannot probe, and the state is unchanged: "+j.blindReason, j.detail)
	case j.by.passive:
		return joined(j.rate.sentence(), j.detail)
	case j.state == Down && j.base.current() != Down:
		return joined(j.rate.sentence(), "last: "+j.detail)
	case j.base.sentence() != "":
		return joined(j.base.sentence(), "last: "+j.detail)
	case j.degraded && !j.warned:
		return joined(j.detail, j.slow.sentence())
	default:
		return j.detail
	}
}

func joined(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "; " + b
}

// inARow implements Timing.Rise and Fall: that many consecutive successes make a check Up, and that many failures
// Down. An opposite result resets the count.
type inARow struct {
	rise, fall int
	state      State
	n          int  // consecutive results that contradict the state, or equal ones while it is Unknown
	good       bool // whether those results are successes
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
