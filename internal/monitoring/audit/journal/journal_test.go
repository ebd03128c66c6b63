package journal

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

var plenty = Keep{Age: 1000 * time.Hour, Bytes: 1 << 30}

// written writes a journal of several daemon runs, each with its own file.
func written(t *testing.T, dir string, keep Keep, lives, events int) {
	t.Helper()
	for life := range lives {
		j := Open(dir, "a", keep, quiet())
		for i := range events {
			j.Add(control.Event{Time: time.Now(), Kind: "service", Subject: "pos", Service: "pos", What: "announce",
				Detail: fmt.Sprintf("%d of life %d", i, life)})
		}
		if err := j.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// Verify locates each kind of tampering.
func TestVerifyLocatesTampering(t *testing.T) {
	const second = "000000000007.jsonl" // records 7 to 12
	lines := func(f func([][]byte) [][]byte) func([]byte) []byte {
		return func(b []byte) []byte { return bytes.Join(f(bytes.SplitAfter(b, []byte("\n"))), nil) }
	}
	for _, tt := range []struct {
		name, file string
		change     func([]byte) []byte // nil removes the file
		want       []string
	}{
		{"nothing", second, func(b []byte) []byte { return b }, []string{}},
		{"one byte", second, func(b []byte) []byte { return bytes.Replace(b, []byte("2 of life 1"), []byte("2 of life 9"), 1) },
			[]string{second + ":4: record 10 was changed"}},
		{"a number", second, func(b []byte) []byte { return bytes.Replace(b, []byte(`"n":10`), []byte(`"n":11`), 1) },
			[]string{second + ":4: record 10 was changed"}},
		{"a line removed", second, lines(func(l [][]byte) [][]byte { return slices.Delete(l, 2, 3) }),
			[]string{second + ":3: record 9 before it is missing"}},
		{"the last line of a file removed", second, lines(func(l [][]byte) [][]byte { return slices.Delete(l, 5, 6) }),
			[]string{"000000000013.jsonl:1: record 12 before it is missing"}},
		{"two lines exchanged", second, lines(func(l [][]byte) [][]byte { l[2], l[3] = l[3], l[2]; return l }), []string{
			second + ":3: record 9 before it is missing", second + ":4: record 9 stands after record 10",
			second + ":5: record 10 before it is missing"}},
		{"a line written anew", second, lines(func(l [][]byte) [][]byte {
			body := bytes.ReplaceAll(l[2][:len(l[2])-1-hashTail], []byte("pos"), []byte("atm"))
			l[2] = fmt.Appendf(nil, "%s%s%s\"}\n", body, hashField, hashOf(body))
			return l
		}), []string{second + ":4: record 10 was written after another record 9 than the one before it"}},
		{"a file removed", second, nil, []string{"000000000013.jsonl:1: records 7 to 12 before it are missing"}},
		{"the first file removed", "000000000001.jsonl", nil, []string{"the first file: records 1 to 6 before it are missing"}},
		{"the last file removed", "000000000013.jsonl", nil, []string{"head: records 13 to 18 before it are missing"}},
		{"the last line removed", "000000000013.jsonl", lines(func(l [][]byte) [][]byte { return slices.Delete(l, 5, 6) }),
			[]string{"head: record 18 before it is missing"}},
		{"the head removed", headFile, nil,
			[]string{"head: it is missing or unreadable, so a loss of the last records cannot be detected"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "journal")
			written(t, dir, plenty, 3, 5)
			name := filepath.Join(dir, tt.file)
			b, err := os.ReadFile(name)
			if err == nil && tt.change != nil {
				err = os.WriteFile(name, tt.change(b), 0o600)
			} else if err == nil {
				err = os.Remove(name)
			}
			if err != nil {
				t.Fatal(err)
			}
			c, err := Verify(dir)
			if err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(tt.want, c.Problems); d != "" {
				t.Error(d)
			}
			// Further writes do not hide the damage.
			written(t, dir, plenty, 1, 5)
			if c, err = Verify(dir); err != nil || (len(tt.want) > 0 && tt.file != headFile && len(c.Problems) == 0) {
				t.Errorf("after the next life: %q, %v", c.Problems, err)
			}
		})
	}
}

// Files removed by retention do not count as tampering.
func TestRetentionIsNotTampering(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "journal")
	written(t, dir, plenty, 3, 5)
	old := time.Now().Add(-48 * time.Hour)
	for _, name := range []string{"000000000001.jsonl", "000000000007.jsonl"} {
		if err := os.Chtimes(filepath.Join(dir, name), old, old); err != nil {
			t.Fatal(err)
		}
	}
	written(t, dir, Keep{Age: 24 * time.Hour, Bytes: 1 << 30}, 1, 5)
	c, err := Verify(dir)
	if err != nil || len(c.Problems) > 0 || c.Files != 2 || c.Records != 12 {
		t.Errorf("%+v, %v", c, err)
	}
	written(t, dir, Keep{Age: 24 * time.Hour, Bytes: fileBytes}, 1, 5)
	if c, err = Verify(dir); err != nil || len(c.Problems) > 0 || c.Files != 1 || c.Records != 6 {
		t.Errorf("%+v, %v", c, err)
	}
}

// A partial line after a power loss does not count as tampering.
func TestPartialLineIsTruncated(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "journal")
	written(t, dir, plenty, 1, 5)
	f, err := os.OpenFile(filepath.Join(dir, "000000000001.jsonl"), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString(`{"n":7,"prev":"`); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	written(t, dir, plenty, 1, 5)
	if c, err := Verify(dir); err != nil || len(c.Problems) > 0 || c.Records != 12 {
		t.Errorf("%+v, %v", c, err)
	}
}

// The disk is unwritable and the backlog overflows. Add never blocks, an alarm counts the lost records, and the journal
// records the loss once the disk is back.
func TestUnwritableDisk(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state")
	synctest.Test(t, func(t *testing.T) {
		j := Open(filepath.Join(dir, "journal"), "a", plenty, quiet()) // its parent does not exist
		for i := range Size + 100 {
			j.Add(control.Event{Time: time.Now(), Kind: "service", Detail: fmt.Sprint(i)})
		}
		<-time.After(slowWrite + retry)
		if a := j.Alarms(time.Now()); len(a) != 1 || !strings.Contains(a[0].Detail, "no such file") ||
			!strings.Contains(a[0].Detail, "16384 records wait, 100 were lost") {
			t.Errorf("alarms: %+v", a)
		}
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		if a := j.Alarms(time.Now()); len(a) != 1 ||
			!strings.HasPrefix(a[0].Detail, "the disk was slower than the events; 0 records wait, 100 were lost") {
			t.Errorf("alarms once the disk is back: %+v", a)
		}
		if err := j.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
	all, err := Read(filepath.Join(dir, "journal"), func(*Record) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	lost := 0
	next := 100
	for _, r := range all {
		switch {
		case r.What == "lost" && r.Detail == "100 records":
			lost++
		case r.Kind == "service" && r.Detail == fmt.Sprint(next):
			next++
		}
	}
	if lost != 1 || next != Size+100 {
		t.Errorf("%d gaps told, events up to %d", lost, next)
	}
}

func TestEvictedRecordsAreFreed(t *testing.T) {
	j := Open(t.TempDir(), "a", plenty, quiet())
	if err := j.Close(t.Context()); err != nil { // so that no writer holds a record
		t.Fatal(err)
	}
	add := func() { j.Add(control.Event{Time: time.Now(), Kind: "service"}) }
	for range Size {
		add()
	}
	oldest := weak.Make(j.kept[0])
	add()
	runtime.GC()
	if oldest.Value() != nil {
		t.Error("the evicted record is still in memory")
	}
	if got := len(j.Recent()); got != Size {
		t.Errorf("%d records in memory, want %d", got, Size)
	}
}

func TestCopyingResumesAfterRestart(t *testing.T) {
	const last = 2000 // enough that reading the files takes a while
	dir := t.TempDir()
	j := Open(dir, "b", plenty, quiet())
	for id := range uint64(last) {
		j.Copy("a", []Record{{ID: id + 1, Time: time.Now(), Node: "a", Kind: "service"}})
	}
	if err := j.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	j = Open(dir, "b", plenty, quiet())
	if id, err := j.ResumeID(t.Context(), "a"); id != last || err != nil {
		t.Errorf("ResumeID = %d, %v; want %d", id, err, last)
	}
	if err := j.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

// While the files cannot be read, a node copies from the start. What the files have is not stored again.
func TestLateReadStoresNoRecordTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var records []Record
		for id := range uint64(3) {
			records = append(records, Record{ID: id + 1, Time: time.Now(), Node: "a", Kind: "service"})
		}
		closeJournal := func(j *Journal) {
			if err := j.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		check := func(where string, j *Journal) {
			var ids []uint64
			for _, r := range j.Recent() {
				if r.Kind == "service" {
					ids = append(ids, r.ID)
				}
			}
			if diff := cmp.Diff([]uint64{1, 2, 3}, ids); diff != "" {
				t.Errorf("%s (-want +got):\n%s", where, diff)
			}
		}
		previous := Open(dir, "b", plenty, quiet())
		previous.Copy("a", records[:2])
		synctest.Wait()
		j := Open(dir, "b", plenty, quiet()) // the previous one still has the lock
		if id, err := j.ResumeID(t.Context(), "a"); id != 0 || err != nil {
			t.Fatalf("ResumeID = %d, %v; want 0", id, err)
		}
		j.Copy("a", records)
		closeJournal(previous)
		<-time.After(2 * retry)
		check("in memory", j)
		closeJournal(j)

		j = Open(dir, "b", plenty, quiet())
		synctest.Wait()
		check("in the files", j)
		closeJournal(j)
	})
}

// A peer gets each record it missed exactly once, also across a restart.
func TestCopies(t *testing.T) {
	dir := t.TempDir()
	a := Open(filepath.Join(dir, "a"), "a", plenty, quiet())
	b := Open(filepath.Join(dir, "b"), "b", plenty, quiet())
	b.Add(control.Event{Kind: "daemon", What: "of b"})
	copyAll := func() { b.Copy("a", a.After(b.Copied("a"), Size)) }
	count := func() (n int) {
		for _, r := range b.Recent() {
			if r.Node == "a" && r.Kind == "service" {
				n++
			}
		}
		return n
	}
	for i := range 3 {
		a.Add(control.Event{Kind: "service"})
		copyAll()
		copyAll()
		if got := count(); got != i+1 {
			t.Errorf("%d copies of %d", got, i+1)
		}
	}
	if err := b.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	b = Open(filepath.Join(dir, "b"), "b", plenty, quiet())
	for b.Copied("a") == 0 { // the files are read in the background
		<-time.After(time.Millisecond)
	}
	a.Add(control.Event{Kind: "service"})
	copyAll()
	if got := count(); got != 4 {
		t.Errorf("%d copies of 4 after a restart", got)
	}
	b.Copy("a", []Record{{ID: 1 << 62, Node: "c", Kind: "service"}}) // a forges a record of c
	if len(b.After(0, Size)) != 1 || slices.ContainsFunc(b.Recent(), func(r Record) bool { return r.Node == "c" }) {
		t.Errorf("a node speaks for another: %+v", b.Recent())
	}
	for _, j := range []*Journal{a, b} {
		if err := j.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

func TestHolders(t *testing.T) {
	night := time.Date(2026, 3, 1, 2, 0, 0, 0, time.UTC)
	at := func(s int) time.Time { return night.Add(time.Duration(s) * time.Second) }
	event := func(s int, node, kind, subject, what string, rank int) Record {
		r := Record{Time: at(s), Node: node, Kind: kind, Subject: subject, What: what, Rank: rank}
		if kind == "service" || kind == "route" {
			r.Service = "pos"
		}
		return r
	}
	held := func(node string, rank, from, to int) control.Held {
		h := control.Held{Service: "pos", Node: node, Rank: rank, From: at(from)}
		if to > 0 {
			h.To = at(to)
		}
		return h
	}
	for _, tt := range []struct {
		name    string
		records []Record
		want    []control.Held
	}{
		{"moved with a gap", []Record{
			event(1, "a", "route", "pos bgp", "announced", 0), event(10, "a", "route", "pos bgp", "withdrawn", 0),
			event(12, "b", "route", "pos bgp", "announced", 0),
		}, []control.Held{held("a", 0, 1, 10), held("", 0, 10, 12), held("b", 0, 12, 0)}},
		{"its withdraw is read back late", []Record{
			event(1, "a", "route", "pos bgp", "announced", 0), event(10, "a", "service", "pos", "withdraw", 0),
			event(12, "b", "route", "pos bgp", "announced", 0),
			event(13, "a", "route", "pos bgp", "withdrawn", 0),
		}, []control.Held{held("a", 0, 1, 10), held("", 0, 10, 12), held("b", 0, 12, 0)}},
		{"make before break", []Record{
			event(1, "a", "route", "pos bgp", "announced", 0), event(10, "b", "route", "pos bgp", "announced", 0),
			event(12, "a", "route", "pos bgp", "withdrawn", 0),
		}, []control.Held{held("a", 0, 1, 12), held("b", 0, 10, 0)}},
		{"two backends, one of them ends", []Record{
			event(1, "a", "route", "pos bgp", "announced", 0), event(2, "a", "route", "pos kernel", "announced", 0),
			event(3, "a", "route", "pos bgp", "withdrawn", 0),
		}, []control.Held{held("a", 0, 1, 0)}},
		{"another rank", []Record{
			event(1, "a", "route", "pos bgp", "announced", 0), event(5, "a", "service", "pos", "announce", 1),
		}, []control.Held{held("a", 0, 1, 5), held("a", 1, 5, 0)}},
		{"a host lost power", []Record{
			event(1, "a", "route", "pos bgp", "announced", 0), event(7, "b", "node", "a", "dead", 0),
			event(8, "b", "route", "pos bgp", "announced", 0),
			event(60, "a", "daemon", "a", control.Started, 0),
		}, []control.Held{held("a", 0, 1, 7), held("", 0, 7, 8), held("b", 0, 8, 0)}},
		{"only the gossip was lost", []Record{
			event(1, "a", "route", "pos bgp", "announced", 0), event(7, "b", "node", "a", "dead", 0), event(9, "a", "alarm", "a", "begins", 0),
		}, []control.Held{held("a", 0, 1, 0)}},
		{"held since before the journal begins", []Record{event(9, "a", "route", "pos bgp", "withdrawn", 0)},
			[]control.Held{{Service: "pos", Node: "a", To: at(9)}, held("", 0, 9, 0)}},
	} {
		if d := cmp.Diff(tt.want, Holders(tt.records, time.Time{}, nil)); d != "" {
			t.Errorf("%s:\n%s", tt.name, d)
		}
	}
	present := []control.Held{{Service: "pos", Node: "a"}}
	if d := cmp.Diff(present, Holders(nil, night, present)); d != "" {
		t.Errorf("nothing happened for long:\n%s", d)
	}
	died := []Record{event(1, "a", "route", "pos bgp", "announced", 0), event(7, "b", "node", "a", "dead", 0)}
	if d := cmp.Diff([]control.Held{held("a", 0, 1, 7), held("", 0, 7, 0)}, Holders(died, time.Time{}, present)); d != "" {
		t.Errorf("it died while somebody asked:\n%s", d)
	}
}

func TestDirectoryIsNoPattern(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "state[1]")
	written(t, dir, plenty, 2, 3)
	if names, err := list(dir); err != nil || len(names) != 2 {
		t.Errorf("got the files %q and the error %v, want one file for each run", names, err)
	}
}
