package recording

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/report"
)

func newTestRecorder() (*StateRecorder, *config.Config) {
	c := &config.Config{}
	c.Journal.MaxAge = 400 * 24 * time.Hour
	c.Journal.MaxMegabytes = 16
	return &StateRecorder{kept: journal.Open("", "a", journal.Keep{}, slog.New(slog.DiscardHandler))}, c
}

// Each letter is one second's sample of a service: served, unverified, failing, or no such service.
// U is unverified for another reason.
func recordSamples(samples string) (events []string) {
	r, c := newTestRecorder()
	start := time.Unix(1_700_000_000, 0)
	found := map[rune]string{'s': control.FoundServed, 'u': control.FoundUnverified, 'U': control.FoundUnverified, 'f': control.FoundFailing}
	for i, letter := range samples {
		var all []stateSample
		if letter != '-' {
			all = []stateSample{{service: "pos", found: found[letter], summary: string(letter)}}
		}
		r.record(all, c, start.Add(time.Duration(i)*time.Second))
	}
	for _, e := range r.kept.Recent() {
		events = append(events, fmt.Sprint(e.What, " from ", e.Onset.Sub(start).Seconds()))
	}
	return events
}

func TestStatesAreRecordedWithTheirOnset(t *testing.T) {
	for samples, want := range map[string][]string{
		"ssssss":       {"served from 0"},
		"uussfffss":    {"unverified from 0", "served from 2", "failing from 4", "served from 7"},
		"ssuuufff":     {"served from 0", "unverified from 2", "failing from 2"},
		"ssuuuuuuuuff": {"served from 0", "unverified from 2", "failing from 10"},
		"ssfssuss":     {"served from 0"},
		"uufffss":      {"unverified from 0", "served from 5"},
		"fffss":        {"served from 3"},
		"ffffffffffff": {"failing from 0"},
		"ss--ss":       {"served from 0", "removed from 2", "served from 4"},
	} {
		if diff := cmp.Diff(want, recordSamples(samples)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", samples, diff)
		}
	}
}

func TestFailureEndsAlthoughTheNextStatesAreBrief(t *testing.T) {
	for samples, want := range map[string]string{
		"ssffuu":      "unverified from 4",
		"ssffsuUU":    "unverified from 4",
		"ssffuUuUU":   "unverified from 4",
		"ssffsfsuUU":  "unverified from 6",
		"ssffuss":     "served from 5",
		"ssffssuUuuu": "unverified from 8",
	} {
		events := recordSamples(samples)
		if got := events[len(events)-1]; got != want {
			t.Errorf("%s: the records are %q, want the last to be %q", samples, events, want)
		}
	}
}

func TestFlappingStateDoesNotFloodTheJournal(t *testing.T) {
	for _, flap := range []string{"sf", "sssfff", "ssssssssssuuuuuuuuuu"} {
		samples := "ss" + strings.Repeat(flap, 6*3600/len(flap))
		events := recordSamples(samples + strings.Repeat("s", 400))
		want := []string{"unstable", fmt.Sprint("served from ", len(samples))}
		last := events[len(events)-2:]
		if len(events) > 2*changeBurst || !strings.HasPrefix(last[0], want[0]) || last[1] != want[1] {
			t.Errorf("%s: %d events that end with %q, want few that end with %q", flap, len(events), last, want)
		}
	}
}

func TestStatesAreRepeatedBeforeRetentionRemovesThem(t *testing.T) {
	const day = 24 * time.Hour
	for name, tt := range map[string]struct {
		services, otherRecords int
		after                  time.Duration
		repeated               bool
	}{
		"an hour":                  {20, 0, time.Hour, false},
		"a day":                    {20, 0, day, true},
		"a day with many services": {1000, 0, day, false},
		"ten days with as many":    {1000, 0, 10 * day, true},
		"a busy journal":           {20, 11_000, time.Hour, true},
	} {
		r, c := newTestRecorder()
		start := time.Now()
		samples := make([]stateSample, tt.services)
		for i := range samples {
			samples[i] = stateSample{service: fmt.Sprint("s", i), found: control.FoundServed}
		}
		samples[0].activeSince = start
		r.record(samples, c, start)
		r.record(samples, c, start.Add(time.Second))
		for range tt.otherRecords {
			r.kept.Add(control.Event{Kind: "alarm"})
		}
		_, cursor := r.kept.Follow(0)
		r.record(samples, c, start.Add(tt.after))
		want := 0
		if tt.repeated {
			want = tt.services + 1 // with the route
		}
		added, _ := r.kept.Follow(cursor)
		if len(added) != want || (want > 0 && !added[0].Onset.Equal(start)) {
			t.Errorf("%s: %d records, want %d with the original onset", name, len(added), want)
		}
	}
}

func TestStateRecorderSleepsAtRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := newTestRecorder()
		var samples atomic.Int64
		r.snapshot = func(context.Context, []report.Service) (*report.Snapshot, error) {
			samples.Add(1)
			s := &report.Snapshot{Now: time.Now()}
			s.Model = &model.Model{Config: c}
			return s, nil
		}
		samplesIn := func(d time.Duration) int64 {
			samples.Store(0)
			<-time.After(d)
			return samples.Load()
		}
		go r.Run(t.Context()) //nolint:errcheck // it has no error
		samplesIn(time.Minute)
		if n := samplesIn(time.Hour); n > 60 {
			t.Errorf("%d samples in an hour at rest, want one a minute", n)
		}
		r.kept.Add(control.Event{Kind: "alarm"})
		if n := samplesIn(10 * time.Second); n < 9 {
			t.Errorf("%d samples in the 10 s after an event, want one a second", n)
		}
	})
}

func TestStallDoesNotPauseTheRecorder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stall = 5 * time.Second
		r, c := newTestRecorder()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var sampledAt []time.Time
		r.snapshot = func(context.Context, []report.Service) (*report.Snapshot, error) {
			if len(sampledAt) == 0 {
				<-time.After(stall)
			} else {
				cancel()
			}
			sampledAt = append(sampledAt, time.Now())
			return &report.Snapshot{Model: &model.Model{Config: c}, Now: time.Now()}, nil
		}
		if err := r.Run(ctx); err != nil {
			t.Fatal(err)
		}
		if pause := sampledAt[1].Sub(sampledAt[0]); pause != sampleEvery {
			t.Errorf("the sample after a stall of %v came %v later, want %v", stall, pause, sampleEvery)
		}
	})
}
