// Package times has min and max for time.Time.
package times

import "time"

// Min returns the earlier of two times. The zero time is earlier than any real time, so it wins.
func Min(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// MinNonZero returns the earlier of two times, and ignores the zero time. It suits deadlines, where zero means never.
func MinNonZero(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// Max returns the later of two times. The zero time is earlier than any real time, so it loses.
func Max(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
