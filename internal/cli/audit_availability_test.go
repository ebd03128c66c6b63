package cli

import (
	"encoding/csv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
)

func TestAvailabilityCSVKeepsTextAsText(t *testing.T) {
	report := AvailabilityReport{Services: []journal.Availability{{
		Service: "1e5", Percent: new(99.99999),
		Outages: []journal.Period{{Seconds: 2, Cause: "=cmd|' /c calc'!A0"}, {Cause: " +1,\"2\"\n-3"}},
		Moves:   []journal.Move{{From: "@a", To: []string{"b"}, Reason: "维护"}},
	}}}
	var out strings.Builder
	if err := report.writeCSV(csv.NewWriter(&out)); err != nil {
		t.Fatal(err)
	}
	rows, err := csv.NewReader(strings.NewReader(out.String())).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	var got [][]string
	for _, row := range rows[1:] {
		got = append(got, []string{row[0], row[1], row[5], row[6]})
	}
	want := [][]string{
		{"total", "'1e5", "99.9999", ""},
		{"outage", "'1e5", "", "'=cmd|' /c calc'!A0"},
		{"outage", "'1e5", "", `' +1,"2"\n-3`},
		{"move", "'1e5", "", "'@a to b: 维护"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestAvailabilityPeriod(t *testing.T) {
	day := func(month time.Month, day int) time.Time { return time.Date(2026, month, day, 0, 0, 0, 0, time.Local) }
	for month, want := range map[string][]time.Time{
		"2026-02": {day(2, 1), day(3, 1)}, "2026-03": {day(3, 1), day(3, 10)}, "2026-04": nil, "March": nil,
	} {
		var got []time.Time
		if from, to, err := parsePeriod(month, "", "", day(3, 10)); err == nil {
			got = []time.Time{from, to}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", month, diff)
		}
	}
}

func TestAvailabilityTrustsSilenceOnlyWhileTheJournalIsWritten(t *testing.T) {
	now := time.Now()
	for name, tt := range map[string]struct {
		alarm control.Alarm
		want  time.Time
	}{
		"another alarm":    {control.Alarm{Code: control.AlarmNotify}, now},
		"this node's disk": {control.Alarm{Code: control.AlarmJournal}, time.Time{}},
		"a peer's disk":    {control.Alarm{Code: control.AlarmJournal, Node: "b"}, now},
	} {
		status := control.Status{Services: []control.Service{{Name: "pos"}}, Alarms: []control.Alarm{tt.alarm}}
		want := journalWriter{recordsUntil: tt.want, services: []string{"pos"}}
		if diff := cmp.Diff(want, journalWriterOf(&status, now), cmp.AllowUnexported(want)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
