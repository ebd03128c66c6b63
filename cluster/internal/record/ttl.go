package record

import (
	"maps"
	"slices"
	"time"
)

// TTL is an intent's remaining time. It travels beside the record, and each node counts it down
// on its monotonic clock.
type TTL struct {
	Bounded   bool
	Left      time.Duration // valid when bounded; 0 means expired
	Estimated bool          // relies on a wall-clock estimate, such as of downtime
}

// Bits of a record's TTL.
const (
	ttlBounded = 1 << iota
	ttlEstimated
)

// ttlTolerance is the accepted difference between two nodes' TTLs for an intent. It allows for transit time.
const ttlTolerance = time.Second

// MaxTTL is the longest life of a record that expires.
const MaxTTL = 10 * 365 * 24 * time.Hour

// Expiring is the value of a record that may have a TTL.
type Expiring interface {
	// Lifetime returns how long the value lasts, or 0 if it never expires.
	Lifetime() time.Duration
}

// clampTo limits a received TTL to the lifetime of a record's value.
func (l TTL) clampTo(value any) TTL {
	expiring, ok := value.(Expiring)
	switch {
	case !ok:
		return l
	case expiring.Lifetime() == 0:
		return TTL{}
	case !l.Bounded:
		return TTL{Bounded: true, Left: expiring.Lifetime(), Estimated: true}
	}
	l.Left = min(l.Left, expiring.Lifetime())
	return l
}

// WithTTL returns the record with its remaining TTL.
func (e *Entry) WithTTL(until, now time.Time) Record {
	r := e.Record
	if r.TTL.Bounded {
		r.TTL.Left = max(0, until.Sub(now))
	}
	return r
}

// TTLRunning reports whether an intent has not expired, or has expired only by estimate.
func (e *Entry) TTLRunning(now time.Time) bool {
	return e.Key.Kind == Intent && e.TTL.Bounded && (e.TTL.Estimated || now.Before(e.Expires))
}

// MergeTTL applies a peer's TTL for an intent, and reports whether the expiry changed. A measured TTL beats an estimate.
// Of two measured TTLs the shorter wins, because transit only adds time. Among estimates the lower median wins, which
// tolerates one wrong clock in three.
func (s *Store) MergeTTL(r Record, from string, now time.Time) bool {
	e := s.Entries[r.Key]
	if e == nil || e.Ver != r.Ver || !e.TTL.Bounded || !r.TTL.Bounded {
		return false
	}
	r.TTL = r.TTL.clampTo(e.Value)
	reported := now.Add(r.TTL.Left)
	previous := e.Expires
	switch {
	case r.TTL.Estimated && e.TTL.Estimated:
		e.estimates[from] = reported
		e.Expires = median(e.estimates)
		return e.Expires.Sub(previous).Abs() > ttlTolerance
	case r.TTL.Estimated:
		return false
	case e.TTL.Estimated:
		e.TTL.Estimated = false
		e.estimates = nil
	case !now.Before(previous), r.TTL.Left > 0 && previous.Sub(reported) < ttlTolerance:
		return false
	}
	e.Expires = reported
	return true
}

func median(guesses map[string]time.Time) time.Time {
	list := slices.SortedFunc(maps.Values(guesses), time.Time.Compare)
	return list[(len(list)-1)/2]
}
