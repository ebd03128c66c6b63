package web

import (
	"slices"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
)

// alarmLag is how long the alarm of an outage can outlast it on the page. A peer must notice the recovery, and then be asked again.
const alarmLag = peerQueryInterval + 2*time.Second

// history is what the journal knows about the time of the timeline.
type history struct {
	held    []control.Held // which node has announced which service
	summary journal.Summary
}

// recoveredServices returns the services that do not fail, and that have just ended an outage or moved to another node.
func (v *view) recoveredServices() map[string]bool {
	recovered := map[string]bool{}
	for i := range v.summary.Outages {
		if o := &v.summary.Outages[i]; v.Now.Sub(o.Restored) < alarmLag {
			recovered[o.Service] = true
		}
	}
	for _, h := range v.held {
		if h.Node != "" && h.To.IsZero() && v.Now.Sub(h.From) < alarmLag {
			recovered[h.Service] = true
		}
	}
	for i := range v.Status.Services {
		if s := &v.Status.Services[i]; s.Delivered().Fails() || s.Weakness == control.WeaknessKeepsFailing {
			delete(recovered, s.Name)
		}
	}
	return recovered
}

// withoutEndedOutages removes the alarms which say that the clients of a recovered service fail. They would keep the headline red,
// and advise a repair that nobody needs. An alarm that lasts for longer than alarmLag is shown again.
func (v *view) withoutEndedOutages(alarms []control.Alarm) []control.Alarm {
	recovered := v.recoveredServices()
	return slices.DeleteFunc(alarms, func(a control.Alarm) bool {
		return recovered[a.Service] && a.Row().Headline.AffectsClients() && a.Cause != alarm.CauseFlapping
	})
}
