package web

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/conncount"
	"rhid/services"
)

// evil is an injection attempt in a server's response or an operator's reason.
const evil = `"><script>alert(1)</script>`

// hostile is a source that puts evil into every string.
type hostile struct{ source }

func (*hostile) Snapshot(context.Context) (*report.Snapshot, error) {
	s := &report.Snapshot{Phase: "running", Version: evil, Model: &model.Model{}, Runs: map[string]checks.Status{evil: {ID: evil, Why: evil}}}
	svc := &model.Service{Name: evil, Members: []string{evil}}
	made(&svc.Conf)
	made(&s.Model.Config)
	s.Model.Self.Name = evil
	s.Model.Digest = evil
	why := services.Reason{Code: evil, Evidence: evil}
	s.Services = []report.Service{{Model: svc,
		Plan: services.Decision{Reason: why, Candidates: []services.Candidate{{Node: evil, Reason: why, Remedy: evil}}}}}
	s.View = &cluster.View{
		Nodes:   []cluster.NodeView{{Name: evil, Site: evil, Liveness: evil}},
		Intents: []cluster.Intent{{Kind: evil, Subject: evil, Arg: evil, Who: evil, Why: evil, Node: evil}},
	}
	s.Alarms = []control.Alarm{{Code: evil, What: evil, Detail: evil}, {Code: control.AlarmNoHolder, What: evil}}
	return s, nil
}

// Local returns a malicious peer's report.
func (*hostile) Local(context.Context, string) (*report.Local, error) {
	return &report.Local{
		Alarms:  []control.Alarm{{Code: evil, What: evil, Detail: evil}},
		Routers: []report.Router{{Name: evil, State: evil, Cause: evil, Note: evil}},
		Checks:  map[string][]checks.Status{evil: {{ID: evil, Why: evil, Last: checks.Result{Cause: evil}}}},
	}, nil
}

func (*hostile) Events(context.Context, uint64) ([]control.Event, error) {
	return []control.Event{{Time: time.Now(), Node: evil, Kind: "intent", Subject: evil, What: evil, Code: evil, Detail: evil}}, nil
}

func (*hostile) Held(_ context.Context, since time.Time) ([]control.Held, error) {
	return []control.Held{{Service: evil, Node: evil, From: since}}, nil
}

func made[T any](p **T) { *p = new(T) }

// Untrusted text, such as a checked server's response, is escaped on the page.
func TestPageEscapesUntrustedText(t *testing.T) {
	h := Handler(&hostile{}, func() *Access { return &Access{} }, slog.New(slog.DiscardHandler))
	for _, lang := range []string{"en", "zh"} {
		w := get(t, h, "GET /?lang="+lang, nil)
		text := w.Body.String()
		if n, shown := strings.Count(text, "<script"), strings.Count(text, "&lt;script&gt;alert(1)"); w.Code != 200 || n != 2 || shown < 20 {
			t.Errorf("%s: %d, %d scripts, want the page's own, and %d texts:\n%s", lang, w.Code, n, shown, text)
		}
	}
}

// A gap of 300 ms gets its own bar in a timeline of six hours.
func TestTimeline(t *testing.T) {
	now := time.Now()
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	v := &view{Now: now, Hosts: []column{{Name: "a1"}, {Name: "a2"}}, Services: make([]row, 2)}
	v.Services[0].Service.Name = "atm"
	v.Services[1].Service.Name = "new"
	v.timeline([]control.Held{
		{Service: "atm", Node: "a2", To: ago(3 * time.Hour)},
		{Service: "atm", From: ago(3 * time.Hour), To: ago(3*time.Hour - 300*time.Millisecond)},
		{Service: "atm", Node: "a1", From: ago(3*time.Hour - 300*time.Millisecond)},
		{Service: "atm", Node: "a2", From: ago(9 * time.Hour), To: ago(8 * time.Hour)},
		{Service: "new", Node: "a1", From: now.Add(time.Minute)},
		{Service: "gone", Node: "a1"},
	})
	var got []string
	for _, k := range v.Tracks {
		for _, b := range k.Bars {
			got = append(got, fmt.Sprintf("%v %s %s %.4f+%.4f", k.First, k.Service, k.Node, b.X, b.Width))
		}
	}
	want := []string{"true atm a1 50.0014+49.9986", "false atm a2 0.0000+50.0000", "false atm  50.0000+0.0014", "true new a1 100.0000+0.0000"}
	if d := cmp.Diff(want, got); d != "" || !v.Ticks[0].Equal(ago(timelineWindow)) {
		t.Errorf("from %v (-want +got):\n%s", v.Ticks[0], d)
	}
}

func (*hostile) RecordedEvents() []control.Event { return nil }

func (*hostile) Summary(time.Time) journal.Summary {
	return journal.Summary{Outages: []journal.Outage{{Service: evil, Node: evil, Cause: evil, Restored: time.Now(),
		Blame: control.Blame{Cause: control.OutageOfNode, Node: evil}}}}
}

func (*hostile) Connections(context.Context) conncount.Counts { return conncount.Counts{} }
