package journal

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func second(n int) time.Time { return time.Unix(1_700_000_000+int64(n), 0).UTC() }

func posRecord(at int, node, kind, what string) Record {
	return Record{Time: second(at), Node: node, Kind: kind, Subject: "pos", Service: "pos", What: what}
}

// writeOverlappingFiles writes a route of atm that stays, then many moves of pos. The records
// of b arrive several files late, and the clock of c is ahead.
func writeOverlappingFiles(t *testing.T) string {
	f := files{dir: t.TempDir(), keep: plenty}
	defer f.close()
	random := rand.New(rand.NewPCG(1, 2))
	skew := map[string]int{"b": -500, "c": 700}
	records := []Record{posRecord(0, "a", "route", "announced")}
	records[0].Service = "atm-1"
	announced := map[string]bool{}
	for at := range 2001 {
		node := []string{"a", "b", "c"}[random.IntN(3)]
		what := "withdrawn"
		if announced[node] = !announced[node]; announced[node] {
			what = "announced"
		}
		if records = append(records, posRecord(at+skew[node], node, "route", what)); at%200 == 0 {
			_, err := f.open()
			must(t, err)
			must(t, f.append(records, nil))
			records = nil
		}
	}
	return f.dir
}

func TestReaderAgreesWithFullRead(t *testing.T) {
	dir := writeOverlappingFiles(t)
	for name, q := range map[string]Query{
		"everything":     {},
		"window":         {From: second(900), To: second(1200), Node: "c", Kinds: []string{"route"}},
		"busy service":   {From: second(1400), Service: "pos", History: true},
		"very old route": {From: second(1900), Service: "atm", History: true},
	} {
		t.Run(name, func(t *testing.T) {
			reader, err := NewReader(dir, q)
			must(t, err)
			defer reader.Close()
			all, err := Read(dir, func(r *Record) bool { return q.concerns(&r.Event) })
			must(t, err)
			var got, want []uint64
			for _, r := range all {
				if inWindow := !r.Time.Before(q.From) && (q.To.IsZero() || r.Time.Before(q.To)); inWindow && q.selects(&r.Event) {
					want = append(want, r.N)
				}
			}
			must(t, reader.Each(func(r *Record) error { got = append(got, r.N); return nil }))
			if diff := cmp.Diff(want, got); diff != "" {
				t.Error(diff)
			}
			if q.Service == "" {
				return
			}
			history, err := reader.History(second(3000))
			must(t, err)
			held := slices.Collect(history.Held())
			if diff := cmp.Diff(Holders(all, q.From, nil), held); diff != "" || len(held) == 0 {
				t.Errorf("%d periods: %s", len(held), diff)
			}
		})
	}
}

// No text in a record may hide it from a query, or pass for its time or topic.
func FuzzScanAgreesWithJSON(f *testing.F) {
	for _, seed := range []string{"", "what", `","what":"x`, `\`, `{"time":"2020-01-01T00:00:00Z","what":"\`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		cutTime([]byte(text))
		cutTopic([]byte(text))
		line, err := json.Marshal(posRecord(1, text, text, text))
		must(t, err)
		var got, want control.Event
		must(t, json.Unmarshal(line, &want))
		when, fields := cutTime(line)
		must(t, json.Unmarshal([]byte("{"+string(cutTopic(fields))+"}"), &got))
		got.Time = when
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	})
}
