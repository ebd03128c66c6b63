package record

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// randomRecords draws from few keys, versions and bodies, so that every kind of collision occurs.
func randomRecords(pick func(n int) int, n int) []Record {
	list := make([]Record, n)
	for i := range list {
		k := Key{Kind(1 + pick(3)), fmt.Sprint("n", pick(2))}
		origin := k.Name
		if k.Kind == Intent {
			origin = fmt.Sprint("n", pick(3))
		}
		list[i] = Record{
			Key: k, Ver: Version{Hi: uint64(pick(3)), Lo: uint64(pick(3)), Origin: origin},
			Body: []byte{byte(pick(3))},
		}
	}
	return list
}

// content returns a store's contents in comparable form.
func content(s *Store) map[string]string {
	m := map[string]string{}
	for k, e := range s.Entries {
		m[fmt.Sprint(k)] = fmt.Sprint(e.Ver, e.Body)
	}
	return m
}

func merged(lists ...[]Record) *Store {
	s := NewStore("n0")
	for _, l := range lists {
		for _, r := range l {
			s.Merge(r, nil, "n0", time.Time{})
		}
	}
	return s
}

// recordsOf returns a store's records in map order.
func recordsOf(s *Store) []Record {
	var list []Record
	for _, e := range s.Entries {
		list = append(list, e.Record)
	}
	return list
}

// checkMerge checks the algebraic properties of merge.
func checkMerge(t *testing.T, a, b, c []Record, shuffle func(n int, swap func(i, j int))) {
	t.Helper()
	ab := content(merged(a, b))
	if d := cmp.Diff(ab, content(merged(b, a))); d != "" {
		t.Errorf("not commutative:\n%s", d)
	}
	if d := cmp.Diff(ab, content(merged(a, b, b, a, recordsOf(merged(a, b))))); d != "" {
		t.Errorf("not idempotent:\n%s", d)
	}
	left := merged(recordsOf(merged(a, b)), c)
	right := merged(a, recordsOf(merged(b, c)))
	if d := cmp.Diff(content(left), content(right)); d != "" {
		t.Errorf("not associative:\n%s", d)
	}
	mixed := append(append(append([]Record(nil), a...), b...), c...)
	shuffle(len(mixed), func(i, j int) { mixed[i], mixed[j] = mixed[j], mixed[i] })
	if d := cmp.Diff(content(left), content(merged(mixed))); d != "" {
		t.Errorf("the order of arrival matters:\n%s", d)
	}
	for _, r := range mixed {
		if e := left.Entries[r.Key]; e == nil || r.Newer(e.Record) {
			t.Errorf("%v is newer than what was kept", r.Stamp)
		}
	}
	if miss := left.Missing(left.Stamps()); len(miss) > 0 {
		t.Errorf("a store lacks what it has: %v", miss)
	}
}

// TestMerge merges random stores; FuzzMerge searches for edge cases.
func TestMerge(t *testing.T) {
	for _, b := range someBytes(1000) {
		mergeRandom(t, b)
	}
}

func FuzzMerge(f *testing.F) {
	for _, b := range someBytes(20) {
		f.Add(b)
	}
	f.Fuzz(mergeRandom)
}

func someBytes(n int) [][]byte {
	rng := rand.New(rand.NewPCG(1, 1))
	out := make([][]byte, n)
	for i := range out {
		for range 100 {
			out[i] = append(out[i], byte(rng.Uint32()))
		}
	}
	return out
}

func mergeRandom(t *testing.T, b []byte) {
	i := 0
	pick := func(n int) int {
		if i >= len(b) {
			return 0
		}
		i++
		return int(b[i-1]) % n
	}
	size := 1 + pick(6)
	x := randomRecords(pick, size)
	y := randomRecords(pick, size)
	z := randomRecords(pick, size)
	checkMerge(t, x, y, z, func(n int, swap func(i, j int)) {
		for j := n - 1; j > 0; j-- {
			swap(j, pick(j+1))
		}
	})
}

// A measured TTL replaces an estimate, and an estimate never replaces a measured TTL.
func TestMergeTTL(t *testing.T) {
	now := time.Unix(1000, 0)
	at := Stamp{Key: Intent.Of("drain/x"), Ver: Version{Hi: 3, Origin: "n1"}}
	with := func(guessed bool, left time.Duration) Record {
		return Record{Stamp: at, TTL: TTL{Bounded: true, Estimated: guessed, Left: left}}
	}
	for _, tt := range []struct {
		name       string
		have, come Record
		want       time.Duration
		changed    bool
	}{
		{"knowledge for a guess", with(true, time.Minute), with(false, time.Hour), time.Hour, true},
		{"guess for a guess, which is over for nobody to know better", with(true, time.Minute), with(true, 0), 0, true},
		{"guess for a guess", with(true, time.Minute), with(true, time.Hour), time.Minute, false},
		{"guess for knowledge", with(false, time.Minute), with(true, time.Hour), time.Minute, false},
		{"a word that was late", with(false, time.Minute), with(false, time.Hour), time.Minute, false},
		{"a word that was earlier", with(false, time.Hour), with(false, time.Minute), time.Minute, true},
		{"over", with(false, time.Hour), with(false, 0), 0, true},
		{"over stays over", with(false, 0), with(false, time.Hour), 0, false},
	} {
		s := NewStore("n0")
		s.Merge(tt.have, nil, "n0", now)
		changed := s.MergeTTL(tt.come, "n1", now)
		e := s.Entries[at.Key]
		if left := e.WithTTL(e.Expires, now).TTL.Left; left != tt.want || changed != tt.changed {
			t.Errorf("%s: %s left, changed %t", tt.name, left, changed)
		}
	}
}
