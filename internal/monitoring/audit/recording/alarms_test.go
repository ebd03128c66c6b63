package recording

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/report"
)

func TestAlarmIsJournalledAgainWhenItsCauseChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := slog.New(slog.DiscardHandler)
		kept := journal.Open("", "a", journal.Keep{}, log)
		w := &AlarmWatch{kept: kept, emit: func(_ slog.Level, e control.Event) { kept.Add(e) }}
		began := time.Now()
		causes := []alarm.Cause{alarm.CauseNoListener, alarm.CauseNoListener, alarm.CauseHostFirewall, alarm.CauseHostFirewall}
		w.snapshot = func(context.Context, []report.Service) (*report.Snapshot, error) {
			s := &report.Snapshot{Now: time.Now(), Model: &model.Model{Config: &config.Config{}}}
			if len(causes) > 0 {
				s.Alarms = []control.Alarm{{
					Code: control.AlarmClientsFailing, What: "atm@a", Since: began,
					Cause: causes[0],
				}}
				causes = causes[1:]
			}
			return s, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := w.Run(ctx); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range w.kept.Recent() {
			if r.Code == control.AlarmClientsFailing {
				got = append(got, r.What+" "+string(r.Alarm.Cause))
				if r.What == "begins" && !r.Onset.Equal(began) {
					t.Errorf("the onset is %v, want %v: without it, the alarm pages at once", r.Onset, began)
				}
			}
		}
		if diff := cmp.Diff([]string{"begins no-listener", "begins host-firewall", "ends host-firewall"}, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}
