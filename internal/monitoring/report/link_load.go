package report

import (
	"time"

	"rhid/internal/api/control"
)

// fullLinkGrace lets shedding take all its steps at the default pace without an alarm.
const fullLinkGrace = 3 * time.Minute

// fullLinkAlarms returns an alarm for each link of this node that stays above the limit of its load check.
func (s *Snapshot) fullLinkAlarms() []control.Alarm {
	var alarms []control.Alarm
	for _, link := range s.Model.Links {
		load := s.Checks[link.Load]
		isBusy := !load.DownSince.IsZero() && load.Blind.IsZero()
		if isBusy && s.Now.Sub(load.DownSince) >= fullLinkGrace {
			alarms = append(alarms, control.Alarm{Code: control.AlarmLinkFull, What: link.Conf.Name, Since: load.DownSince, Detail: load.Detail})
		}
	}
	return alarms
}
