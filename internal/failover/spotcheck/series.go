package spotcheck

import "time"

const (
	// minFailures and minFailureSpan are the least count and duration of a lasting series of failures. A lone scanner's SYN and its
	// retransmission do not reach them.
	minFailures    = 3
	minFailureSpan = 4 * time.Second
	// failurePause is the longest pause within a series of failures. It outlasts the first four retransmissions of a SYN.
	failurePause = 12 * time.Second

	// maxWeight is the highest number of failures that one report counts for, so that a scanner's burst does not look like many clients.
	maxWeight = 4

	// streamPause is the longest pause within a steady stream of handshakes, and minStream is the least number of them.
	streamPause = 7 * time.Second
	minStream   = 3
	// streamSpan is how long a stream must have lasted, so that one client's burst does not count as a stream.
	streamSpan = 3 * time.Second

	// strangerSpan is how long failures must go on between successes to be attributed to unwanted senders, such as scanners. When a real
	// outage ends, failures and successes are mixed for a shorter time. strangerPause is how long such senders are remembered after the last
	// success that followed their failures.
	strangerSpan  = 3 * time.Second
	strangerPause = 5 * time.Minute
)

// series counts events that follow each other without a long pause.
type series struct {
	first, last time.Time
	count       int
}

// add records events. After a longer pause than the given one, they begin a new series.
func (s *series) add(count int, now time.Time, pause time.Duration) {
	if count <= 0 {
		return
	}
	if s.count == 0 || now.Sub(s.last) > pause {
		*s = series{first: now}
	}
	s.last = now
	s.count += count
}

func (s *series) span() time.Duration { return s.last.Sub(s.first) }

// isStream reports whether the events are numerous enough, and spread widely enough, to be a steady stream.
func (s *series) isStream() bool { return s.count >= minStream && s.span() >= streamSpan }

// rate returns the number of events per second.
func (s *series) rate() float64 { return float64(s.count) / max(s.span(), time.Second).Seconds() }

// rhythm is the pace at which events usually come.
type rhythm struct {
	last  time.Time
	pause time.Duration // the longest of the recent pauses; zero until there has been one
}

func (r *rhythm) add(now time.Time) {
	switch pause := now.Sub(r.last); {
	case r.last.IsZero(), pause > maxSuccessLife:
		*r = rhythm{last: now}
	case pause >= time.Second: // Events that are closer may be one client's burst.
		*r = rhythm{last: now, pause: max(pause, r.pause*9/10)}
	}
}

// isBrokenBy reports whether the next event is overdue, and the time `began`, at which the failures started, is from before the event
// became overdue.
func (r *rhythm) isBrokenBy(began, now time.Time) bool {
	overdueAt := r.last.Add(max(r.pause*3/2, streamPause))
	return r.pause > 0 && began.Before(overdueAt) && !now.Before(overdueAt)
}

// failures records the clients' handshakes that fail in the same way, for example because this host drops them.
type failures struct {
	run        series // the handshakes that have failed since the last success; one report adds at most maxWeight
	handshakes int    // the number of handshakes that have failed since the last success, without the limit maxWeight
	fresh      series // the latest steady stream of those failed handshakes, without the retransmissions
	repeated   bool   // Some client whose handshake failed has retransmitted. A flood and a scanner do not retransmit.

	// between has the earlier failures that were followed by a success. If failures keep occurring between successes, they come from unwanted
	// senders, such as scanners.
	between series
}

// add records the failures of one report, of which some may be retransmissions.
func (f *failures) add(count, repeated int, now time.Time) {
	if count == 0 {
		return
	}
	if now.Sub(f.run.last) > failurePause {
		f.repeated = false
		f.handshakes = 0
	}
	f.handshakes += count
	f.run.add(min(count, maxWeight), now, failurePause)
	f.fresh.add(count-repeated, now, streamPause)
	f.repeated = f.repeated || repeated > 0
}

// end closes the current series of failures, because a client has been served. The argument `stream` has the successes since the last
// failure of any kind.
func (f *failures) end(now time.Time, stream *series) {
	if f.run.count > 0 {
		f.between.add(f.run.count, now, strangerPause)
	}
	if stream.isStream() {
		f.between = series{}
	}
	*f = failures{between: f.between}
}

// isLasting reports whether handshakes have been failing for some seconds, and at more than twice the rate of any known unwanted senders,
// such as scanners.
func (f *failures) isLasting(now time.Time) bool {
	if f.run.count < minFailures || f.run.span() < minFailureSpan || now.Sub(f.run.last) > failurePause {
		return false
	}
	hasStrangers := f.between.span() >= strangerSpan && now.Sub(f.between.last) <= strangerPause
	return !hasStrangers || f.run.rate() > 2*f.between.rate()
}
