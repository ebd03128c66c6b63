//go:build integration

package bgp_test

import (
	"time"

	"rhid/announce/bgp"
	"rhid/internal/config/model" //nolint:depguard // only to word the alarms of real sessions
	"rhid/internal/monitoring/report"
)

func init() {
	bgp.AlarmsOf = func(sessions []bgp.NeighbourStatus) map[string]string {
		alarms := map[string]string{}
		for _, a := range report.Status(&report.Snapshot{Now: time.Now(), Model: &model.Model{}, Neighbours: sessions}).Alarms {
			alarms[a.What] += a.Code + ": " + a.Detail
		}
		return alarms
	}
}
