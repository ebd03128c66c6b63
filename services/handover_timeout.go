package services

import "time"

// ExportTimer times the export of an elected node. A node that does not advertise in time is considered
// stuck and retried with exponential backoff.
type ExportTimer struct {
	asked time.Time // start of the wait for the route to be exported
	until time.Time // end of the backoff
	tries int       // how many attempts have failed since the last success
}

// maxTries caps the backoff exponent.
const maxTries = 5

// Observe records whether the node should announce, and whether its route is exported.
func (t *ExportTimer) Observe(asked, exported bool, timeout time.Duration, now time.Time) {
	switch {
	case asked && exported:
		*t = ExportTimer{}
	case asked && t.asked.IsZero():
		t.asked = now
	case !asked && !t.asked.IsZero():
		if now.Sub(t.asked) >= timeout {
			t.tries++
			t.until = now.Add(timeout << min(t.tries, maxTries))
		}
		t.asked = time.Time{}
	}
}

// Stop ends the wait and the backoff, but a further failure still gets a longer backoff.
func (t *ExportTimer) Stop() { *t = ExportTimer{tries: t.tries} }

// GiveUp expires the timer early, when advertising is already known to have failed.
func (t *ExportTimer) GiveUp(timeout time.Duration, now time.Time) {
	if expiredStart := now.Add(-timeout); t.asked.IsZero() || t.asked.After(expiredStart) {
		t.asked = expiredStart
	}
}

// Over reports whether the node is overdue, and when the running timer expires (zero if there is none).
func (t *ExportTimer) Over(timeout time.Duration, now time.Time) (bool, time.Time) {
	ends := t.asked.Add(timeout)
	waits := !t.asked.IsZero()
	switch {
	case waits && !now.Before(ends):
		return true, time.Time{}
	case now.Before(t.until):
		return true, t.until
	case waits:
		return false, ends
	default:
		return false, time.Time{}
	}
}
