package probe

import (
	"fmt"
	"time"

	"rhid/checks"
)

const (
	failuresBeforeBackoff = 3 // equals the default of fall, so that one stray rejection takes no check down
	firstBackoff          = 2 * time.Second
	maxLoginBackoff       = time.Minute // also the longest delay of a recovery
)

// backoff spaces out attempts that the server counts against an account or a host.
type backoff struct {
	failures int
	delay    time.Duration
	until    time.Time
	last     checks.Result
}

// record notes the result of an attempt. limit is the longest delay after this kind of failure, or zero if
// repeating the attempt is harmless.
func (b *backoff) record(res checks.Result, limit time.Duration) {
	switch {
	case res.OK:
		*b = backoff{}
	case limit > 0:
		b.failures++
		if b.failures >= failuresBeforeBackoff {
			b.delay = min(max(2*b.delay, firstBackoff), limit)
			b.until = time.Now().Add(b.delay)
			b.last = res
		}
	}
}

// active returns the last failure for as long as no new attempt is due.
func (b *backoff) active() (checks.Result, bool) {
	if b.delay == 0 || !time.Now().Before(b.until) {
		return checks.Result{}, false
	}
	res := b.last
	res.Detail += fmt.Sprintf("; backing off for %s", b.delay)
	return res, true
}

// loginRejected marks the session's failure as a rejection of its credentials.
func (s *session) loginRejected() { s.backoffLimit = maxLoginBackoff }
