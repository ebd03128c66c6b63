package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"rhid/cluster/internal/message"
	"rhid/cluster/internal/overrides"
	"rhid/cluster/internal/record"
)

// intentSummary formats a member's intents for comparison.
func intentSummary(m *member) string {
	var list []string
	for _, i := range m.View().Intents {
		s := i.Kind + " " + i.Subject
		if i.Arg != "" {
			s += " to " + i.Arg
		}
		list = append(list, s+" by "+i.Who+" at "+i.Node)
	}
	return strings.Join(list, ", ")
}

func (w *world) set(m *member, kind, subject string, d time.Duration) {
	w.t.Helper()
	w.must(m.SetIntent(Intent{Kind: kind, Subject: subject, Who: "anna", Why: "disk", For: d}))
}

func TestIntentIsEverywhere(t *testing.T) {
	inCluster(t, 4, func(w *world, list []*member) {
		i := Intent{Kind: "pin", Subject: "service:atm", Arg: "n2", Who: "anna", Why: "change 4711", For: time.Hour}
		w.must(list[1].SetIntent(i))
		took := w.within(gossipTimeout, "all have it", all(list, func(m *member) bool { return len(m.View().Intents) == 1 }))
		if took > 20*time.Millisecond {
			t.Errorf("after %s", took)
		}
		want := i
		want.Node = "n1"
		want.Clock = 1
		want.Left = time.Hour
		for _, m := range list {
			opts := cmp.Options{cmpopts.IgnoreFields(Intent{}, "Set", "Until"), cmpopts.EquateApproxTime(time.Second)}
			got := m.View().Intents[0]
			got.Left = got.Left.Round(time.Second)
			if d := cmp.Diff(want, got, opts); d != "" {
				t.Errorf("%s (-want +got):\n%s", m.name, d)
			}
			if d := time.Until(got.Until) - time.Hour; d.Abs() > time.Second {
				t.Errorf("%s: until %s", m.name, got.Until)
			}
		}
		// A later intent of the same kind and subject replaces it, from any node.
		i.Arg = "n3"
		i.Who = "bert"
		w.must(list[3].SetIntent(i))
		w.within(gossipTimeout, "replaced", all(list, func(m *member) bool { return intentSummary(m) == "pin service:atm to n3 by bert at n3" }))
		w.must(list[0].ClearIntent("pin", "service:atm", "carl", ""))
		w.within(gossipTimeout, "cleared", all(list, func(m *member) bool { return intentSummary(m) == "" }))
	})
}

// Neither the expiry nor the order of intents depends on the wall clock.
func TestIntentsWithWrongClocks(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		var step atomic.Int64
		list := []*member{
			w.start("n0"),
			w.start("n1", func(s *Settings) { s.Wall = func() time.Time { return time.Now().Add(time.Duration(step.Load())) } }),
			w.start("n2", func(s *Settings) { s.Wall = func() time.Time { return time.Unix(0, 0) } }),
		}
		w.ready(list)
		w.set(list[0], "drain", "node:n1", 2*time.Minute)
		w.set(list[2], "drain", "node:n2", 0)
		w.within(gossipTimeout, "both are known", all(list, func(m *member) bool { return len(m.View().Intents) == 2 }))
		w.must(list[2].ClearIntent("drain", "node:n2", "bert", ""))
		w.within(gossipTimeout, "the clock of 1970 says the last word", all(list, func(m *member) bool { return len(m.View().Intents) == 1 }))
		for _, d := range []time.Duration{time.Hour, -time.Hour, 100 * 24 * time.Hour} {
			step.Store(int64(d))
			w.pass(30 * time.Second)
			for _, m := range list {
				if len(m.View().Intents) != 1 {
					t.Errorf("step %s: %s: %s", d, m.name, intentSummary(m))
				}
			}
			if !settled(list[1]) {
				t.Errorf("step %s: %s", d, list[1].View().Certainty)
			}
		}
		for len(list[2].Changes()) > 0 {
			<-list[2].Changes()
		}
		w.pass(40 * time.Second)
		for _, m := range list {
			if intentSummary(m) != "" {
				t.Errorf("%s: %s", m.name, intentSummary(m))
			}
		}
		if len(list[2].Changes()) == 0 {
			t.Error("Changes did not tell")
		}
	})
}

// The duration of a node's silence decides whether its route delays a takeover (witness_hold), so a wall clock
// step must not change it.
func TestSilenceIgnoresClockStep(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		var step atomic.Int64
		here := w.start("n0", func(s *Settings) { s.Wall = func() time.Time { return time.Now().Add(time.Duration(step.Load())) } })
		there := w.start("n1")
		w.ready([]*member{here, there})
		for _, d := range []time.Duration{time.Hour, -time.Hour} {
			step.Store(int64(d))
			there.kill()
			w.within(gossipTimeout, "n1 is dead", func() bool { return here.see("n1").Liveness == Dead })
			step.Store(-int64(d))
			w.pass(5 * time.Second)
			if silent := time.Since(here.see("n1").Since); silent < 5*time.Second || silent > 7*time.Second {
				t.Errorf("clock stepped by %s: n1 has been dead for %s, want 5s", d, silent)
			}
			there = w.start("n1")
			w.within(gossipTimeout, "n1 is back", func() bool { return here.see("n1").Liveness == Alive })
		}
	})
}

func TestIntentsSurviveTheRestartOfAll(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		base := t.TempDir()
		keep := func(s *Settings) { s.Dir = filepath.Join(base, s.Self) }
		list := w.whole(keep)
		w.set(list[0], "freeze", "cluster", time.Hour)
		w.pass(time.Second)
		w.set(list[1], "drain", "node:n2", 0)
		w.pass(time.Second)
		w.set(list[2], "drain", "node:n0", 10*time.Minute)
		w.pass(time.Second)
		w.must(list[0].ClearIntent("drain", "node:n2", "bert", "done <&>"))
		w.pass(time.Second)
		for _, m := range list {
			m.kill()
		}
		w.pass(20 * time.Minute)
		list = w.startAll(keep)
		w.within(4*time.Second, "settled", all(list, settled))
		for _, m := range list {
			if got := intentSummary(m); got != "freeze cluster by anna at n0" {
				t.Errorf("%s: %s", m.name, got)
			}
			left := m.View().Intents[0].Left
			if d := left - 40*time.Minute; d.Abs() > 10*time.Second {
				t.Errorf("%s: %s left", m.name, left)
			}
			if p := m.problemSummary(); p != "" {
				t.Errorf("%s: %s", m.name, p)
			}
		}
		w.set(list[0], "drain", "node:n2", 0)
		if got := list[0].View().Intents[1].Clock; got != 5 {
			t.Errorf("Lamport time %d, want 5: it goes on where it was", got)
		}
	})
}

// An intent that was cleared during a node's absence stays cleared, and the node learns new intents before it settles.
func TestReturningNodeCatchesUpOnIntents(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		base := t.TempDir()
		var jump time.Duration
		keep := func(s *Settings) {
			s.Dir = filepath.Join(base, s.Self)
			if s.Self == "n2" {
				s.Wall = func() time.Time { return time.Now().Add(jump) }
			}
		}
		list := w.whole(keep)
		w.set(list[0], "drain", "node:n1", 0)
		w.set(list[0], "freeze", "cluster", time.Hour)
		w.pass(time.Second)
		list[2].kill()
		w.must(list[0].ClearIntent("drain", "node:n1", "bert", ""))
		w.set(list[1], "drain", "node:n2", 0)
		w.pass(time.Minute)
		// Its wall clock has jumped a year ahead, past the freeze's expiry.
		jump = 365 * 24 * time.Hour
		list[2] = w.start("n2", keep)
		if got := intentSummary(list[2]); got != "drain node:n1 by anna at n0" {
			t.Errorf("from disk: %s", got)
		}
		w.within(gossipTimeout, "settled", func() bool { return settled(list[2]) })
		for _, m := range list {
			if got := intentSummary(m); got != "freeze cluster by anna at n0, drain node:n2 by anna at n1" {
				t.Errorf("%s: %s", m.name, got)
			}
			if left := m.View().Intents[0].Left; left < 58*time.Minute || left > time.Hour {
				t.Errorf("%s: %s left of the freeze", m.name, left)
			}
		}
	})
}

// After a power loss, a node can only estimate its downtime. A stale TTL on disk must not extend the drain further.
func TestPowerLossDoesNotExtendADrain(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		m := w.start("n0", withKeys(t))
		w.set(m, "drain", "node:n1", time.Hour)
		w.pass(10 * time.Minute)
		kept := m.disk.Load(time.Now())
		if age := time.Since(kept.Saved); len(kept.Intents) != 1 || age > time.Minute+time.Second {
			t.Errorf("on disk %s ago: %+v, %v", age, kept.Intents, m.disk.Faults())
		}
	})
}

// Both sides of a partition can set intents, and converge afterwards.
func TestIntentsConvergeAfterPartition(t *testing.T) {
	inCluster(t, 4, func(w *world, list []*member) {
		w.cut(cutAfter(2))
		w.pass(2 * time.Second)
		for i, m := range list {
			w.must(m.SetIntent(Intent{Kind: "pin", Subject: "service:atm", Arg: m.name, Who: "anna"}))
			w.pass(time.Duration(i) * time.Second)
		}
		if a, b := intentSummary(list[0]), intentSummary(list[3]); a != "pin service:atm to n1 by anna at n1" ||
			b != "pin service:atm to n3 by anna at n3" {
			t.Errorf("apart: %s | %s", a, b)
		}
		w.cut(nil)
		w.within(5*time.Second, "all agree", all(list, func(m *member) bool { return intentSummary(m) == "pin service:atm to n3 by anna at n3" }))
	})
}

func TestIntentOutOfBounds(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.start("n0")
		for _, i := range []Intent{
			{Subject: "x"},
			{Kind: "a/b", Subject: "x"},
			{Kind: strings.Repeat("k", 33)},
			{Kind: "drain", Subject: strings.Repeat("s", 300)},
			{Kind: "drain", Why: strings.Repeat("s", 2000)},
			{Kind: "drain", For: -1},
		} {
			if err := m.SetIntent(i); err == nil || !strings.Contains(err.Error(), "out of bounds") {
				t.Errorf("%.30v: %v", i, err)
			}
		}
		if n := len(m.View().Intents); n != 0 {
			t.Errorf("%d intents", n)
		}
	})
}

func TestStateDirectoryUnusable(t *testing.T) {
	for _, tt := range []struct {
		name    string
		prepare func(t *testing.T, dir string) string
		want    string // expected problem
		kept    bool   // the intents are on disk at the end
	}{
		{"not there yet", func(_ *testing.T, dir string) string { return filepath.Join(dir, "a", "b") }, "", true},
		{"a file", func(t *testing.T, dir string) string {
			name := filepath.Join(dir, "f")
			if err := os.WriteFile(name, nil, 0o600); err != nil {
				t.Fatal(err)
			}
			return name
		}, "make the state directory", false},
		{"an unreadable file", func(t *testing.T, dir string) string {
			if err := os.WriteFile(filepath.Join(dir, overrides.FileName), []byte("\x00\x01"), 0o600); err != nil {
				t.Fatal(err)
			}
			return dir
		}, "read ", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := tt.prepare(t, t.TempDir())
			inWorld(t, 2, func(w *world) {
				m, o := w.start("n0", func(s *Settings) { s.Dir = dir }), w.start("n1")
				w.ready([]*member{m, o})
				if got := m.problemSummary(); (tt.want == "") != (got == "") || !strings.Contains(got, tt.want) {
					t.Errorf("problems: %s, want %q", got, tt.want)
				}
				if err := m.SetIntent(Intent{Kind: "drain", Subject: "node:n1"}); err != nil {
					t.Errorf("SetIntent: %v", err)
				}
				if n := len(m.View().Intents); n != 1 {
					t.Errorf("%d intents", n)
				}
				w.set(o, "freeze", "cluster", 0)
				w.within(gossipTimeout, "what others ask for holds anyway", func() bool { return strings.Contains(intentSummary(m), "freeze") })
				m.cancel()
				if err := <-m.ended; tt.kept != (err == nil) {
					t.Errorf("end of Run: %v", err)
				}
				delete(w.live, "n0")
			})
		})
	}
}

// A node settles only when it has every state and intent in its peers' digests.
func TestNotSettledWithoutIntents(t *testing.T) {
	inCluster(t, 2, func(w *world, list []*member) {
		w.set(list[0], "drain", "node:n1", 0)
		w.pass(time.Second)
		c := list[0].Cluster
		b := &overrides.Body{Kind: "freeze", Subject: "cluster"}
		text := []byte("\x00" + `{"kind":"freeze","subject":"cluster"}`)
		r := record.Record{Key: overrides.Key(b.Kind, b.Subject), Ver: record.Version{Hi: 9, Origin: "n1"}, Body: text}
		now := time.Now()
		c.mu.Lock()
		m := c.replicator.Digest(0)
		if !slices.ContainsFunc(m.Stamps, func(s record.Stamp) bool { return s.Key == overrides.Key("drain", "node:n1") }) {
			t.Error("the digest does not list the intent")
		}
		p := c.replicator.Peers["n1"]
		c.replicator.Sync.Restart(now)
		m.Nonce = c.replicator.NextMessage(p, now).Nonce // of its hello
		c.mu.Unlock()
		m.Stamps = append(m.Stamps, r.Stamp)
		list[0].inject("n1", m)
		if p.Synced || settled(list[0]) {
			t.Error("settled although an intent is missing")
		}
		list[0].inject("n1", &message.Message{Kind: message.Records, Records: []record.Record{r}})
		if !p.Synced || !settled(list[0]) {
			t.Error("not settled although nothing is missing")
		}
	})
}

// A full disk must not prevent a drain.
func TestDrainSucceedsWithFullDisk(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	inWorld(t, 2, func(w *world) {
		list := []*member{w.start("n0", func(s *Settings) { s.Dir = dir }), w.start("n1")}
		w.ready(list)
		w.must(os.RemoveAll(dir))
		w.must(os.WriteFile(dir, nil, 0o600)) // a file instead of the directory makes writes fail
		w.must(list[0].SetIntent(Intent{Kind: "drain", Subject: "node:n0"}))
		w.within(gossipTimeout, "both go by it, and n0 says that it is in memory only", func() bool {
			return len(list[0].View().Intents) == 1 && len(list[1].View().Intents) == 1 &&
				strings.Contains(list[0].problemSummary(), "in memory only")
		})
		w.must(os.Remove(dir))
		w.within(time.Second, "what was in memory only is on disk, once there is room", func() bool {
			text, err := os.ReadFile(filepath.Join(dir, overrides.FileName))
			return err == nil && strings.Contains(string(text), "node:n0")
		})
	})
}
