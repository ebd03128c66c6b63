package notify

import (
	"fmt"
	"slices"
	"time"
)

// batcher chooses the alerts of the next message, so that an alert which the receiver rejects does not block the
// others. A rejected batch is halved until one alert remains. That alert is then retried alone, alternating with
// the batches of the other alerts.
type batcher struct {
	limit     int // alerts in a batch; zero for all
	rejected  map[alertKey]rejection
	retryTurn bool
}

type alertKey struct {
	id, state string
	recordID  uint64
}

func keyOf(a *Alert) alertKey { return alertKey{a.ID, a.State, a.recordID} }

type rejection struct {
	fault
	lastTry time.Time
}

// next returns the next batch, and forgets rejected alerts that are no longer pending.
func (b *batcher) next(pending []Alert) []Alert {
	var fresh, retries []Alert
	rejected := map[alertKey]rejection{}
	for _, a := range pending {
		if r, ok := b.rejected[keyOf(&a)]; ok {
			rejected[keyOf(&a)] = r
			retries = append(retries, a)
		} else {
			fresh = append(fresh, a)
		}
	}
	b.rejected = rejected
	if len(retries) > 0 && (b.retryTurn || len(fresh) == 0) {
		b.retryTurn = false
		byLastTry := func(x, y Alert) int { return rejected[keyOf(&x)].lastTry.Compare(rejected[keyOf(&y)].lastTry) }
		return []Alert{slices.MinFunc(retries, byLastTry)}
	}
	b.retryTurn = true
	if b.limit > 0 && b.limit < len(fresh) {
		return fresh[:b.limit]
	}
	return fresh
}

// grow relaxes the limit after a success.
func (b *batcher) grow() {
	b.limit *= 2
	if b.limit > maxQueue {
		b.limit = 0
	}
}

// isolate marks an alert as rejected, and returns the time of its first rejection.
func (b *batcher) isolate(a *Alert, err error) time.Time {
	r, known := b.rejected[keyOf(a)]
	if !known {
		b.limit = 0
	}
	r.set(fmt.Sprintf("%s %s was rejected: %v", a.Name, a.Subject, err))
	r.lastTry = time.Now()
	b.rejected[keyOf(a)] = r
	return r.since
}

func (b *batcher) oldestRejection() fault {
	var oldest fault
	for _, r := range b.rejected {
		if oldest.since.IsZero() || r.since.Before(oldest.since) {
			oldest = r.fault
		}
	}
	return oldest
}
