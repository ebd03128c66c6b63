package services

import "time"

// HandoverTimer is the handover timer of an elected node. One that does not advertise in time is considered
// stuck and retried with exponential backoff.
type HandoverTimer struct {
	asked time.Time // start of the wait for the route to be exported
	until time.Time // end of the backoff
	tries int
}

// maxTries caps the backoff exponent.
const maxTries = 5

// Observe records whether the node should announce, and whether its route is exported.
func (p *HandoverTimer) Observe(asked, exported bool, timeout time.Duration, now time.Time) {
	switch {
	case asked && exported:
		*p = HandoverTimer{}
	case asked && p.asked.IsZero():
		p.asked = now
	case !asked && !p.asked.IsZero():
		if now.Sub(p.asked) >= timeout {
			p.tries++
			p.until = now.Add(timeout << min(p.tries, maxTries))
		}
		p.asked = time.Time{}
	}
}

// Stop ends the wait and the backoff, but a further failure still gets a longer backoff.
func (p *HandoverTimer) Stop() { *p = HandoverTimer{tries: p.tries} }

// GiveUp expires the timer early, when advertising is already known to have failed.
func (p *HandoverTimer) GiveUp(timeout time.Duration, now time.Time) {
	if gone := now.Add(-timeout); p.asked.IsZero() || p.asked.After(gone) {
		p.asked = gone
	}
}

// Over reports whether the node is overdue, and when the running timer expires (zero if there is none).
func (p *HandoverTimer) Over(timeout time.Duration, now time.Time) (bool, time.Time) {
	ends := p.asked.Add(timeout)
	switch waits := !p.asked.IsZero(); {
	case waits && !now.Before(ends):
		return true, time.Time{}
	case now.Before(p.until):
		return true, p.until
	case waits:
		return false, ends
	default:
		return false, time.Time{}
	}
}
