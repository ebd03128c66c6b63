package cluster

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster/internal/message"
	"rhid/cluster/internal/overrides"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/wire"
)

// Every node reports who issued a drain on another node.
func TestRemoteDrainIsReported(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		var mu sync.Mutex
		heard := map[string][]string{}
		list := w.startAll(func(s *Settings) {
			name := s.Self
			s.OnIntent = func(h RemoteIntent) {
				mu.Lock()
				defer mu.Unlock()
				heard[name] = append(heard[name], fmt.Sprintf("%s %s cleared=%t by %s at %s: %s", h.Kind, h.Subject, h.Cleared, h.Who, h.Node, h.Why))
			}
		})
		w.ready(list)
		w.set(list[0], "drain", "node:n1", time.Hour)
		w.pass(time.Second)
		w.must(list[2].ClearIntent("drain", "node:n1", "bert", "done"))
		w.pass(time.Second)
		mu.Lock()
		defer mu.Unlock()
		set := "drain node:n1 cleared=false by anna at n0: disk"
		cleared := "drain node:n1 cleared=true by bert at n2: done"
		want := map[string][]string{"n0": {cleared}, "n1": {set, cleared}, "n2": {set}}
		if d := cmp.Diff(want, heard); d != "" {
			t.Errorf("heard (-want +got):\n%s", d)
		}
	})
}

// Oversized intents must not exhaust memory or make the state file unreadable, which would lose the operator's drain.
func TestDrainSurvivesOversizedIntents(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		dir := t.TempDir()
		keep := func(s *Settings) { s.Dir = dir }
		m, o := w.start("n0", keep), w.start("n1")
		w.ready([]*member{m, o})
		w.set(m, "drain", "node:n1", 0)
		send := func(n, size int) {
			more := strings.Repeat("x", size)
			for i := range n {
				b := &overrides.Body{Kind: "drain", Subject: "node:x" + strconv.Itoa(i)}
				text := `{"kind":"drain","subject":"` + b.Subject + `","set":"2026-01-01T00:00:00Z","more":"` + more + `"}`
				r := record.Record{Stamp: stampOf(overrides.Key(b.Kind, b.Subject), 9, 0, "n1"), Body: append([]byte{wire.BodyPlain}, text...)}
				m.inject("n1", &message.Message{Kind: message.Records, Records: []record.Record{r}})
			}
		}
		send(3, 300_000)
		if n := len(m.View().Intents); n != 1 {
			t.Errorf("%d intents", n)
		}
		if p := m.problemSummary(); !strings.Contains(p, "bad-message n1") {
			t.Errorf("problems: %s", p)
		}
		send(270, overrides.MaxSize-200) // more than maxAllBytes
		w.pass(2 * time.Second)
		fi, err := os.Stat(filepath.Join(dir, overrides.FileName))
		if err != nil || fi.Size() > 8<<20 {
			t.Errorf("a file of %d bytes: %v", fi.Size(), err)
		}
		m.kill()
		m = w.start("n0", keep)
		if got := intentSummary(m); !strings.Contains(got, "drain node:n1 by anna") {
			t.Error("the operator's drain is lost")
		}
	})
}

// After a quick restart, the new incarnation's state may arrive before memberlist reports the node. It must not be reported dead.
func TestRestartedNodeIsNotReportedDead(t *testing.T) {
	inCluster(t, 3, func(w *world, list []*member) {
		began := list[0].see("n1").Started
		w.must(list[1].Leave(w.t.Context(), "upgrade"))
		list[1].kill()
		w.within(gossipTimeout, "n1 has left", func() bool { return list[0].see("n1").Liveness == Left })
		next := record.Record{Stamp: stampOf(record.State.Of("n1"), 5<<record.StartCountShift, 1, "n1"),
			Body: append([]byte{wire.BodyPlain}, "{}"...)}
		list[0].inject("n2", &message.Message{Kind: message.Records, Records: []record.Record{next}})
		if v := list[0].see("n1"); v.Liveness != Left || list[0].version("n1").Lo != 1 {
			t.Errorf("n1 is %s, its state is %v", v.Liveness, list[0].version("n1"))
		}
		again := w.start("n1")
		w.within(gossipTimeout, "n1 is back", func() bool { return list[0].see("n1").Liveness == Alive && settled(again) })
		if v := list[0].see("n1"); !v.Started.After(began) {
			t.Error("nothing shows that it is another life")
		}
		w.within(gossipTimeout, "n1 has raised its incarnation above the injected one", func() bool {
			list[0].mu.Lock()
			defer list[0].mu.Unlock()
			return list[0].replicator.Peers["n1"].Meta.Incarnation > next.Ver.Hi
		})
		w.cut(func(from, _ netip.Addr) bool { return from == w.nodes[1].Address })
		began = list[0].see("n1").Started
		w.within(gossipTimeout, "n1 is silent", func() bool { return list[0].see("n1").Liveness == Dead })
		w.cut(nil)
		w.within(gossipTimeout, "n1 is heard again", func() bool { return list[0].see("n1").Liveness == Alive })
		if v := list[0].see("n1"); !v.Started.Equal(began) {
			t.Error("a cut looks like a restart")
		}
	})
}

// An unreadable state file stays reported until an operator deals with it.
func TestUnreadableStateFileStaysReported(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, overrides.FileName), []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
		m := w.start("n0", func(s *Settings) { s.Dir = dir })
		w.pass(time.Hour)
		if p := m.problemSummary(); !strings.Contains(p, "disk") {
			t.Errorf("problems: %s", p)
		}
	})
}
