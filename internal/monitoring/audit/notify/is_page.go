package notify

import (
	"time"

	"rhid/internal/api/control"
)

// IsPage reports whether an alarm of a status is due as a page at now. It is for monitoring that polls, which must neither page
// for a drill nor for an outage that a failover is about to end.
func IsPage(a *control.Alarm, now time.Time) bool {
	if a.Drill || control.Severity(a.Code) != control.Critical {
		return false
	}
	dueAt := settledAt(&control.Event{Time: now, Onset: a.Onset})
	return !dueAt.After(time.Now())
}
