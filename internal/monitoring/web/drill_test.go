package web

import (
	"context"
	"strings"
	"testing"

	"rhid/internal/api/control"
)

type drillSource struct{ staticSource }

func (drillSource) DrillReport(_ context.Context, id string) (report control.DrillReport, _ error) {
	report.ID = id
	return report, nil
}

func TestAPIServesDrillReports(t *testing.T) {
	if w := get(t, open(drillSource{}), "GET /api/v1/drill?id=first", nil); !strings.Contains(w.Body.String(), `"id":"first"`) {
		t.Errorf("got %d %s", w.Code, w.Body)
	}
}

func TestPageMarksDrills(t *testing.T) {
	snap := busy(t, 4)
	snap.Alarms = serviceAlarms(control.AlarmNoHolder, "s0", "s1", "s2", "s3")
	for i := range snap.Alarms {
		snap.Alarms[i].Drill = true
	}
	v := newView(snap, "")
	v.groupAlarms()
	v.events([]control.Event{{Kind: "drill", Subject: "site:bj", What: "started"}})
	const mark = `<b class="badge">drill</b>`
	wantOnPage(t, "en", v, "4 alarms "+mark, "s0 "+mark, "A drill of site:bj started")
}
