package clientprobe

import (
	"sync"
	"time"

	"rhid/checks"
)

// recorder turns the results of connections into events and the summary.
type recorder struct {
	mu           sync.Mutex
	emit         func(ProbeEvent)
	summary      ProbeSummary
	started      time.Time
	outageStart  time.Time
	countedUntil time.Time // the end of the last outage in the total
	open         int       // held connections
}

func newRecorder(target string, now time.Time, emit func(ProbeEvent)) *recorder {
	return &recorder{emit: emit, started: now, summary: ProbeSummary{Target: target, Failed: map[string]int{}, HeldLost: map[string]int{}}}
}

// recordAttempt records the result of a short connection. Attempts must be passed in the order in which they started.
func (r *recorder) recordAttempt(a attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := &r.summary
	s.Attempts++
	if a.err != nil {
		cause, detail := classify(a.err)
		s.Failed[cause]++
		if !s.Down {
			s.Down = true
			r.outageStart = a.start
			r.emit(ProbeEvent{Time: a.start, Kind: KindOutage, Cause: cause, Detail: detail})
		}
		return
	}
	s.Slowest = max(s.Slowest, checks.Millis(a.took))
	// The attempt may have succeeded by a retransmission, so only its end proves reachability.
	answered := a.start.Add(a.took)
	if s.Down {
		s.Down = false
		r.emit(ProbeEvent{Time: answered, Kind: KindRecovered, Duration: r.countOutage(answered)})
	} else if s.Attempts == 1 {
		r.emit(ProbeEvent{Time: answered, Kind: KindReachable})
	}
}

func (r *recorder) countOutage(end time.Time) checks.Millis {
	length := checks.Millis(end.Sub(r.outageStart))
	r.summary.Outages++
	r.summary.LongestOutage = max(r.summary.LongestOutage, length)
	// A slow success can end after the next outage has begun; count the overlap once.
	r.summary.TotalOutage += max(0, min(length, checks.Millis(end.Sub(r.countedUntil))))
	if end.After(r.countedUntil) {
		r.countedUntil = end
	}
	return length
}

func (r *recorder) recordOpened(now time.Time, wanted int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.summary.HeldOpened++
	r.open++
	if r.open == wanted {
		r.emit(ProbeEvent{Time: now, Kind: KindHolding})
	}
}

func (r *recorder) recordLost(number int, opened, now time.Time, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	cause, detail := classify(err)
	r.open--
	r.summary.HeldLost[cause]++
	r.emit(ProbeEvent{Time: now, Kind: KindLost, Connection: number, Cause: cause, Detail: detail, Duration: checks.Millis(now.Sub(opened))})
}

// finish emits and returns the summary. It is called once every connection has ended.
func (r *recorder) finish(end time.Time) ProbeSummary {
	if r.summary.Down {
		r.countOutage(end)
	}
	r.emit(ProbeEvent{Time: end, Kind: KindSummary, Duration: checks.Millis(end.Sub(r.started)), Summary: &r.summary})
	return r.summary
}
