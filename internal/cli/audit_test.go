package cli

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
)

const forgedLine = "CHG1\nFORGED line"

// appendToJournal writes events as one run of a node's daemon would.
func appendToJournal(tb testing.TB, dir, node string, events ...control.Event) {
	tb.Helper()
	j := journal.Open(dir, node, journal.Keep{Age: time.Hour, Bytes: 1 << 30}, slog.New(slog.DiscardHandler))
	for _, e := range events {
		j.Add(e)
	}
	if err := j.Close(tb.Context()); err != nil {
		tb.Fatal(err)
	}
}

func TestAuditShow(t *testing.T) {
	dir := t.TempDir()
	failed := time.Now().Add(-time.Minute).In(time.FixedZone("", 5*3600+60))
	appendToJournal(t, dir, "a1",
		control.Event{Time: failed.Add(-100 * time.Hour), Kind: "route", Service: "atm-1", What: "announced"},
		control.Event{Time: failed.Add(-time.Hour), Kind: "route", Service: "pos", What: "announced"},
		control.Event{Time: failed, Kind: "service", Service: "pos", What: "withdraw", LastGood: failed.Add(-4574 * time.Millisecond)},
		control.Event{Time: failed.Add(time.Second), Kind: "route", Service: "pos", What: "withdrawn"},
		control.Event{Time: failed, Kind: "intent", What: "drain set", Detail: forgedLine})
	appendToJournal(t, dir, "a2", control.Event{Time: failed.Add(126 * time.Millisecond), Kind: "route", Service: "pos", What: "announced"})
	local := failed.Local().Format("15:04:05.000 -0700")
	for _, tt := range []struct {
		args   string
		status int
		want   []string
	}{
		{"show --service pos -o wide", 0, []string{"126ms nobody", "4.7s a1", "(last good 4.574s earlier)", local + " service", local + " 1h"}},
		{"show --service pos -o json", 0, []string{`"held": [`, `"outages": [`, `"restored":`, `"CHG1\nFORGED line"`}},
		{"show --since 1s -o json", 0, []string{`{ "records": [] }`}},
		{"show --kind intent -o wide", 0, []string{`CHG1\nFORGED line`}},
		{"show --service atm", 0, []string{"now - a1, rank 0"}},
		{"show --service pso", exitUsage, []string{`--service "pso"`, "it has: atm-1, pos"}},
		{"show --kind intents", exitUsage, []string{`--kind "intents"`}},
		{"verify", 0, []string{failed.Local().Format(" -0700.")}},
	} {
		var out bytes.Buffer
		if status := run(append(strings.Fields("audit "+tt.args), "--dir", dir), &out, &out); status != tt.status {
			t.Errorf("%s: exit status %d, want %d", tt.args, status, tt.status)
		}
		for _, want := range tt.want {
			if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
				t.Errorf("%s: no %q in\n%s", tt.args, want, &out)
			}
		}
		if strings.HasSuffix(tt.args, "json") && !json.Valid(out.Bytes()) {
			t.Errorf("%s: invalid JSON:\n%s", tt.args, &out)
		}
	}
}

func TestSinceAcceptsPrintedTimes(t *testing.T) {
	want := time.Date(2026, 3, 1, 14, 0, 0, 0, time.UTC)
	for _, text := range []string{timestamp(want), "2026-03-01 22:00:00.000 +0800", "2026-03-01 22:00 +0800", "24h"} {
		if got, err := parseTime("--since", text, want.Add(24*time.Hour)); err != nil || !got.Equal(want) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}
