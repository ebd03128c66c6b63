//go:build integration

package haproxy

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"rhid/checks"
	"rhid/internal/test/lab"
)

// witness is one passive observer of a server's traffic, with its own rules.
type witness struct {
	name   string
	prober checks.Prober  // nil for reports
	runner *checks.Runner // evaluates the counts
	ok     uint64
	fail   uint64
	last   string
}

func newWitness(t *testing.T, name string, o checks.Options, to checks.Target, rules checks.Rules) *witness {
	t.Helper()
	p, err := newProber(o, to)
	if err != nil {
		t.Fatal(err)
	}
	w := &witness{name: name, prober: p, runner: passiveRunner(t, rules)}
	if h, ok := p.(checks.Holder); ok {
		t.Cleanup(h.Release)
	}
	w.look(t) // the first reading is the baseline
	return w
}

// look runs one probe on the calling thread, to stay in its namespace.
func (w *witness) look(t *testing.T) {
	t.Helper()
	res := w.prober.Probe(t.Context())
	if !res.OK || res.Counts == nil {
		t.Errorf("%s: %+v", w.name, res)
		return
	}
	w.note(res.Counts)
}

func (w *witness) note(c *checks.Counts) {
	w.ok += c.OK
	w.fail += c.Fail
	w.runner.Feed("evidence", *c, time.Now())
	if c.OK+c.Fail > 0 {
		w.last = c.Detail
	}
}

// Each passive type independently detects a failing server behind HAProxy, and abstains without traffic.
// The test logs the figures.
func TestPassiveEvidence(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		_, socket := startHAProxy(t)
		rules := checks.Rules{Rate: checks.Rate{Over: time.Minute, Min: 90, MinSamples: 20}}
		tests := []struct {
			name, backend string
			front, back   uint16
			n             int
			// The expected failure percentages, by requests and by connections.
			requests, connections float64
		}{
			{"no traffic", "third", 8001, 9001, 0, 0, 0},
			{"500 to every third request", "third", 8001, 9001, 60, 33.3, 0},
			{"accepts and resets", "reset", 8002, 9002, 120, 100, 100},
			{"black hole", "hole", 8003, 9003, 32, 100, 100},
		}
		for _, tt := range tests {
			back := on(tt.back, probeLimit)
			all := []*witness{
				newWitness(t, "haproxy-rate", &rateOptions{Socket: socket, Backend: tt.backend},
					checks.Target{Limit: probeLimit}, rules),
				newWitness(t, "haproxy-rate, server", &rateOptions{Socket: socket, Backend: tt.backend,
					Server: "a"}, checks.Target{Limit: probeLimit}, rules),
				newWitness(t, "tcp-diag", optionsOf("tcp-diag", nil), back, rules),
				newWitness(t, "capture, connections", optionsOf("capture", map[string]any{"Device": "lo"}), back, rules),
				newWitness(t, "capture, requests", optionsOf("capture", map[string]any{"Device": "lo", "Count": "requests"}), back, rules),
			}
			reports := &witness{name: "report", runner: passiveRunner(t, rules)}
			diag := all[2] // it sees some connections only while they are open
			answers := sendRequests(t, tt.front, tt.n, func() { diag.look(t) })
			for status, n := range answers {
				c := checks.Counts{OK: uint64(n)}
				if status >= 500 || status == 0 {
					c = checks.Counts{Fail: uint64(n), Detail: fmt.Sprintf("HTTP status %d", status)}
				}
				reports.note(&c)
			}
			time.Sleep(synTimeout) // a capture counts a SYN as unanswered after a second
			for _, w := range all {
				w.look(t)
			}
			t.Logf("%s: %d requests, answers by status %v", tt.name, tt.n, answers)
			for _, w := range append(all, reports) {
				i := slices.IndexFunc(w.runner.Status(), func(st checks.Status) bool { return st.ID == "evidence" })
				st := w.runner.Status()[i]
				share := percentOf(w.fail, w.ok+w.fail)
				t.Logf("  %-20s | %-8s | %3d bad of %3d (%5.1f %%) | %s", w.name, st.State, w.fail, w.ok+w.fail, share, w.last)
				want := tt.requests
				if w.name == "tcp-diag" || w.name == "capture, connections" {
					want = tt.connections
				}
				state := checks.Up
				switch {
				case tt.n == 0:
					state = checks.Abstains
				case want > 10:
					state = checks.Down
				}
				if st.State != state || share != want {
					t.Errorf("%s, %s: %s with %.1f %% bad; want %s with %.1f %%: %s", tt.name, w.name, st.State, share, state, want, st.Why)
				}
			}
		}
	})
}

// synTimeout is longer than a capture waits for the reply to a SYN.
const synTimeout = 1500 * time.Millisecond

// passiveRunner returns a Runner with one check, which gets its results from Feed.
func passiveRunner(t *testing.T, rules checks.Rules) *checks.Runner {
	t.Helper()
	r := checks.NewRunner(slog.New(slog.DiscardHandler), checks.RunnerOptions{})
	if err := r.Update([]checks.Spec{{ID: "evidence", Passive: true, Rules: rules}}); err != nil {
		t.Fatal(err)
	}
	return r
}
