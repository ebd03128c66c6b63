package journal

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

// pastRecords returns records of nodes a, b and c, spread over a time that ended a minute ago.
func pastRecords(count int, over time.Duration) []Record {
	records := make([]Record, count)
	for i := range records {
		at := time.Now().Add(-time.Minute - over + over/time.Duration(count)*time.Duration(i)).UTC()
		records[i] = Record{ID: idAt(at), Event: control.Event{
			Time: at, Node: string(rune('a' + i%3)), Kind: "alarm", What: "begins", Detail: strings.Repeat("x", 2000),
		}}
	}
	return records
}

func valueOf[T any](t *testing.T, f func() (T, error)) T {
	t.Helper()
	value, err := f()
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func openLoaded(t *testing.T, dir, node string, keep Keep) *Journal {
	t.Helper()
	j := Open(dir, node, keep, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { close(j.stop); <-j.ended })
	<-j.loaded
	return j
}

func sharedKeys(t *testing.T, dir string) (ids []uint64) {
	t.Helper()
	reader := valueOf(t, func() (*Reader, error) { return NewReader(dir, Query{Kinds: []string{"alarm"}}) })
	defer reader.Close()
	if err := reader.Each(func(r *Record) error { ids = append(ids, r.ID); return nil }); err != nil {
		t.Fatal(err)
	}
	return ids
}

// Node a was restored from a backup, and has since copied the latest records. A day has several files and pages.
func TestRecoverFillsAGap(t *testing.T) {
	keep := Keep{Age: 30 * 24 * time.Hour, Bytes: 1 << 30}
	all := pastRecords(2000, 30*time.Hour)
	whole := writeRecords(t, all)
	restored := writeRecords(t, append(all[:100:100], all[1900:]...))
	a := openLoaded(t, restored, "a", keep)
	b := openLoaded(t, whole, "b", keep)
	inMemory := len(a.Recent())

	if count := valueOf(t, func() (int, error) { return a.Backfill("b", b.Answer) }); count != 1800 {
		t.Errorf("%d records were backfilled, want 1800", count)
	}
	if len(a.Recent()) != inMemory {
		t.Error("old records are among the recent ones, and would be notified again")
	}
	_, err := a.Backfill("b", func(request ArchiveRequest) (ArchiveAnswer, error) {
		if request.Cursor != nil {
			t.Errorf("equal journals exchange records: %+v", request.Cursor)
		}
		return b.Answer(request)
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := (&backfill{journal: a, peer: "c"}).store(all[1990:]); err != nil { // these arrive both ways
		t.Fatal(err)
	}
	if diff := cmp.Diff(sharedKeys(t, whole), sharedKeys(t, restored)); diff != "" {
		t.Errorf("(-peer +restored):\n%s", diff)
	}
	if c := valueOf(t, func() (*Checked, error) { return Verify(restored) }); len(c.Problems) > 0 {
		t.Error(c.Problems)
	}
}

func TestRecoveredRecordsKeepTheLimits(t *testing.T) {
	const day = 24 * time.Hour
	all := pastRecords(100, 10*day)
	b := openLoaded(t, writeRecords(t, all), "b", plenty)
	dir := writeRecords(t, all[99:])
	a := openLoaded(t, dir, "a", Keep{Age: 5*day + time.Hour, Bytes: 1 << 30})
	if count := valueOf(t, func() (int, error) { return a.Backfill("b", b.Answer) }); count != 49 {
		t.Errorf("%d records were backfilled, want the 49 of the last five days", count)
	}
	prune := func(keep Keep) {
		a.files.keep = keep
		a.files.began = time.Time{}
		must(t, a.files.append([]Record{{Event: control.Event{Time: time.Now(), Node: "a", Kind: "daemon"}}}, nil))
		wantIntact(t, dir)
	}
	prune(Keep{Age: 2 * day, Bytes: 1 << 30})
	if left := len(sharedKeys(t, dir)); left < 19 || left > 30 {
		t.Errorf("%d records are left, want those of two days and a part of the third", left)
	}
	prune(Keep{Age: 2 * day, Bytes: fileBytes + sizeOf(pathsIn(t, dir))})
	if left := len(sharedKeys(t, dir)); left != 1 {
		t.Errorf("%d records are left without any room, want the node's own", left)
	}
}

func TestVerifyChecksRecoveredRecords(t *testing.T) {
	for want, damage := range map[string]func([]byte) []byte{
		"was changed": func(text []byte) []byte { return bytes.Replace(text, []byte("begins"), []byte("ends"), 1) },
		"last record": func(text []byte) []byte { return text[:bytes.LastIndexByte(text[:len(text)-1], '\n')+1] },
	} {
		all := pastRecords(10, time.Hour)
		dir := writeRecords(t, all[9:])
		must(t, (&backfill{journal: openLoaded(t, dir, "a", plenty), peer: "b"}).store(all[:9]))
		name := valueOf(t, func() ([]string, error) { return list(filepath.Join(dir, backfillDir)) })[0]
		if err := os.WriteFile(name, damage(valueOf(t, func() ([]byte, error) { return os.ReadFile(name) })), 0o600); err != nil {
			t.Fatal(err)
		}
		if c := valueOf(t, func() (*Checked, error) { return Verify(dir) }); len(c.Problems) != 1 || !strings.Contains(c.Problems[0], want) {
			t.Errorf("the problems are %q, want %q", c.Problems, want)
		}
	}
}
