package journal

import (
	"strings"
	"time"
)

// This file reads the records that a release before 0.8.0 has written, or has passed on without the newer fields. Some of
// their facts are only in the detail, whose wording those releases can no longer change. No other file takes a detail apart.

// finding returns what has led to a verdict.
func (r *Record) finding() string {
	if r.Brief != "" {
		return r.Brief
	}
	firstClause, _, _ := strings.Cut(r.Detail, "; ") // The rest is about the election.
	return firstClause
}

// stallStart returns when the stall of a control.StoodStill record began.
func (r *Record) stallStart() (start time.Time, known bool) {
	if !r.Onset.IsZero() {
		return r.Onset, true
	}
	length, err := time.ParseDuration(r.Detail)
	return r.Time.Add(-length), err == nil
}
