package haproxy

import (
	"fmt"
	"slices"
	"time"
)

// This file decides when a proxy that does not answer has left its clients waiting for too long. It has no clock and no I/O.
//
// A stall is a time in which clients wait in the accept queue, and the proxy's process does not run at all. A proxy that is full or
// overloaded runs, and so never stalls.

const (
	// StallTime is the length of a single stall after which a proxy gives way, if a move resets no connection.
	// It is a little more than a second, so that a stall of a second moves nothing.
	StallTime = 1100 * time.Millisecond

	// A proxy also gives way if its stalls add up to stallBudget within stallWindow. That is no sooner than the default health check
	// goes down. Stalls of less than shortestStall are the scheduler's ordinary delays.
	stallBudget   = 3 * time.Second
	stallWindow   = 30 * time.Second
	shortestStall = 250 * time.Millisecond

	// A proxy that has given way must run for calmAfterStall before it counts again, or for calmAfterSeries if it has stalled
	// repeatedly. Stalls belong to one series if they are less than calmAfterSeries apart.
	calmAfterStall  = time.Second
	calmAfterSeries = 5 * time.Second
	// probationTime is how long after that its stalls count without any client, because the clients have moved to another node.
	probationTime = 2 * time.Minute

	// longestSampleGap is the longest time between two samples of one stall. After a longer gap, rhid itself was held up.
	longestSampleGap = 500 * time.Millisecond
)

// proxySample is one look at a proxy that has not answered.
type proxySample struct {
	at      time.Time
	waiting int  // the clients in the accept queues
	hasRun  bool // The process has used CPU time since the previous sample.

	isAsked bool // A request for the statistics is unanswered.
	// isUnreadable means that the proxy is known to leave such requests unanswered while it works.
	isUnreadable bool
}

type stall struct {
	endedAt time.Time
	length  time.Duration
}

// stallRule follows the stalls of one proxy. Its zero value gives a single stall no special meaning.
type stallRule struct {
	singleStallCounts bool

	last    proxySample
	beganAt time.Time // of the current stall; zero if there is none
	past    []stall   // within stallWindow, the oldest first
	// isHung means that the current stall has lasted for stallBudget. A shorter one may still end by itself.
	isHung bool

	why            string // why the proxy has last given way
	givesWayUntil  time.Time
	probationUntil time.Time
}

func (r *stallRule) givesWay(now time.Time) bool { return now.Before(r.givesWayUntil) }

// isStalling reports whether further samples are needed to see the end of a stall.
func (r *stallRule) isStalling() bool { return !r.beganAt.IsZero() }

func (r *stallRule) observe(s proxySample) {
	hasMoved := s.hasRun || s.waiting < r.last.waiting
	// A full proxy sleeps while its clients wait. Without statistics, only its queue tells that from a stall: it stays long afterwards.
	staysFull := s.isUnreadable && s.waiting > r.last.waiting/2
	switch {
	case s.at.Sub(r.last.at) > longestSampleGap, hasMoved && staysFull:
		r.beganAt = time.Time{}
	case hasMoved:
		r.endStall()
	}
	r.last = s
	r.isHung = r.isHung && !hasMoved
	isOnProbation := s.at.Before(r.probationUntil) && s.isAsked && !s.isUnreadable
	if !r.isStalling() && (s.waiting > 0 || isOnProbation) {
		r.beganAt = s.at
	}
	if r.isStalling() {
		r.judge(s.at)
	}
}

// endStall ends the current stall, if there is one, at the last sample that has shown it.
func (r *stallRule) endStall() {
	if length := r.last.at.Sub(r.beganAt); r.isStalling() && length >= shortestStall {
		r.past = append(r.past, stall{endedAt: r.last.at, length: length})
	}
	r.beganAt = time.Time{}
	r.isHung = false
}

func (r *stallRule) judge(now time.Time) {
	length := now.Sub(r.beganAt)
	if length < shortestStall {
		return
	}
	r.isHung = r.isHung || length >= stallBudget
	r.past = slices.DeleteFunc(r.past, func(s stall) bool { return now.Sub(s.endedAt) > stallWindow })
	total := length
	for _, s := range r.past {
		total += s.length
	}
	switch {
	case total >= stallBudget && len(r.past) > 0:
		r.why = fmt.Sprintf("HAProxy keeps stalling: it has not run for more than %s in all within %s, and leaves its clients waiting",
			stallBudget, stallWindow)
	case r.givesWay(now):
	case total >= stallBudget, r.singleStallCounts && length >= StallTime:
		r.why = "HAProxy hangs: it neither answers nor runs, and leaves its clients waiting"
	default:
		return
	}
	calm := calmAfterStall
	if n := len(r.past); n > 0 && r.beganAt.Sub(r.past[n-1].endedAt) < calmAfterSeries {
		calm = calmAfterSeries
	}
	r.givesWayUntil = now.Add(calm)
	r.probationUntil = now.Add(probationTime)
}
