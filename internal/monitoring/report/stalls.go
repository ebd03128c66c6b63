package report

import (
	"fmt"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
)

// stallAlarmTime is how long the alarm outlasts a stall. The alarms that the stall has caused end sooner.
const stallAlarmTime = 45 * time.Second

// Stalls records the times in which the daemon's process did not run. Stalls that follow each other within
// stallAlarmTime form one series, which has one alarm.
type Stalls struct {
	Total uint64 // since the daemon started

	began, ended time.Time // of the latest series
	count        int
	longest      time.Duration
}

// Add records a stall that has just ended.
func (s *Stalls) Add(length time.Duration, now time.Time) {
	if began := now.Add(-length); !s.isRecent(began) {
		*s = Stalls{Total: s.Total, began: began}
	}
	s.Total++
	s.count++
	s.ended = now
	s.longest = max(s.longest, length)
}

func (s *Stalls) isRecent(now time.Time) bool {
	return s.count > 0 && now.Sub(s.ended) < stallAlarmTime
}

// stallAlarms returns an alarm if this host has stalled recently.
func (s *Snapshot) stallAlarms() []control.Alarm {
	if !s.Stalls.isRecent(s.Now) {
		return nil
	}
	longest := s.Stalls.longest.Round(100 * time.Millisecond)
	detail := fmt.Sprintf("the host has stalled: rhid got no CPU time for %s", longest)
	if s.Stalls.count > 1 {
		detail = fmt.Sprintf("the host has stalled %d times: rhid got no CPU time for up to %s", s.Stalls.count, longest)
	}
	return []control.Alarm{{
		Code: control.AlarmOverloaded, What: "cpu", Since: s.Stalls.began, Detail: detail,
		Cause: alarm.CauseStalled,
	}}
}
