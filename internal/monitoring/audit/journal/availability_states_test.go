package journal

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

// stateRecord is recorded one second after the state began.
func stateRecord(onset int, node, found string) Record {
	r := posRecord(onset+1, node, "service", found)
	r.Code = control.CodeState
	r.Onset = second(onset)
	r.Detail = "why"
	return r
}

func nodeRecord(at int, node, kind, subject, what string) Record {
	return Record{Time: second(at), Node: node, Kind: kind, Subject: subject, What: what}
}

func probesLost(from, to int, node string) []Record {
	lost := posRecord(from+2, node, "service", control.ProbesLost)
	lost.LastGood = second(from)
	lost.Detail = "no answer"
	return []Record{lost, posRecord(to, node, "service", control.ProbesAnswered)}
}

// describe lists the outages and the unknown time in seconds.
func describe(a Availability) (lines []string) {
	span := func(p Period) string {
		return fmt.Sprintf("%.0f-%.0f", p.From.Sub(second(0)).Seconds(), p.To.Sub(second(0)).Seconds())
	}
	for _, p := range a.Outages {
		lines = append(lines, fmt.Sprintf("outage %s at %s: %s", span(p), p.Node, p.Cause))
	}
	for _, p := range a.Unknown {
		lines = append(lines, fmt.Sprintf("unknown %s: %s", span(p), p.Cause))
	}
	return lines
}

// Nodes a and b start at second 0, and a announces. The period is from second 0 to 100.
func TestAvailabilityNeedsEvidence(t *testing.T) {
	served := []Record{stateRecord(0, "a", control.FoundServed), stateRecord(0, "b", control.FoundServed)}
	drained := posRecord(20, "a", "service", "withdraw")
	drained.Code = "drained"
	failsAtB := stateRecord(30, "a", control.FoundPartlyFailing)
	failsAtB.Subject = "pos@b"
	for name, c := range map[string]struct {
		records []Record
		want    []string
	}{
		"served": {served, nil},
		"unverified, beside an older peer": {
			[]Record{stateRecord(0, "a", control.FoundUnverified)}, []string{"unknown 0-100: unverified (why)"},
		},
		"one node has evidence": {[]Record{stateRecord(0, "a", control.FoundUnverified), served[1]}, nil},
		"only the clients show a failure": {
			[]Record{stateRecord(0, "a", control.FoundUnverified), stateRecord(30, "a", control.FoundFailing)},
			[]string{"outage 30-100 at a: clients were not served by a (why)", "unknown 0-30: unverified (why)"},
		},
		"one node sees some clients fail": {
			append(served, stateRecord(30, "b", control.FoundPartlyFailing), stateRecord(40, "b", control.FoundServed)),
			[]string{"outage 30-40 at a: clients were not served by a (why)"},
		},
		"one of two active nodes fails": {
			append(served, posRecord(2, "b", "route", "announced"), failsAtB), []string{"outage 30-100 at b: clients were not served by b (why)"},
		},
		"the first route spreads": {slices.Concat(served, probesLost(0, 3, "b")), nil},
		"a fault soon after the first route": {
			slices.Concat(served, probesLost(2, 4, "b")), []string{"outage 2-4 at a: clients were not served by a (no answer)"},
		},
		"the successor fails too": {
			slices.Concat(served, probesLost(27, 31, "b"), []Record{nodeRecord(29, "a", "service", "pos", "attempt failed"), failsAtB}),
			[]string{"outage 27-100 at a: the service did not answer on a; it also failed on b"},
		},
		"the state lags behind the probes": {
			slices.Concat(served[1:], probesLost(30, 40, "b"),
				[]Record{stateRecord(33, "b", control.FoundFailing), stateRecord(42, "b", control.FoundServed)}),
			[]string{"outage 30-40 at a: clients were not served by a (no answer)"},
		},
		"outages a few seconds apart": {
			slices.Concat(probesLost(30, 33, "b"), probesLost(35, 40, "b"), []Record{nodeRecord(32, "a", "service", "pos", "attempt failed")}),
			[]string{"outage 30-33 at a: the service did not answer on a", "outage 35-40 at a: clients were not served by a (no answer)"},
		},
		"drained everywhere": {
			append(served, drained, posRecord(21, "a", "route", "withdrawn"), posRecord(30, "a", "route", "announced")),
			[]string{"outage 20-30 at : an operator drained the service"},
		},
		"removed": {
			[]Record{served[0], posRecord(50, "a", "route", "withdrawn"), stateRecord(50, "a", control.FoundRemoved)},
			[]string{"unknown 50-100: not configured"},
		},
		"only b returns from a power failure": {
			append(served, nodeRecord(60, "b", "daemon", "b", control.Started), stateRecord(62, "b", control.FoundServed)),
			[]string{"unknown 1-60: no node is known to have run", "unknown 60-62: no node has recorded its state"},
		},
		"b restarts beside a": {
			append(served, nodeRecord(60, "b", "daemon", "b", control.Started), nodeRecord(61, "b", "node", "a", "alive")), nil,
		},
	} {
		start := []Record{
			nodeRecord(0, "a", "daemon", "a", control.Started), nodeRecord(0, "b", "daemon", "b", control.Started),
			posRecord(0, "a", "route", "announced"),
		}
		a := AvailabilityOf(append(start, c.records...), second(0), second(100))[0]
		if diff := cmp.Diff(c.want, describe(a)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func writeRecords(t testing.TB, records []Record) string {
	t.Helper()
	f := files{dir: t.TempDir(), keep: plenty}
	defer f.close()
	if _, err := f.open(); err != nil {
		t.Fatal(err)
	}
	for chunk := range slices.Chunk(records, batch) {
		if err := f.append(chunk, nil); err != nil {
			t.Fatal(err)
		}
	}
	return f.dir
}

func readAvailability(t testing.TB, dir string, q Query, configured ...string) []Availability {
	t.Helper()
	q.History = true
	reader, err := NewReader(dir, q)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	all, err := reader.Availability(q.To, configured...)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// Retention has removed everything before second 10, and with it the announcement of pos by a.
func TestAvailabilityListsServicesWithoutRouteRecords(t *testing.T) {
	repeated := stateRecord(19, "a", control.FoundServed)
	repeated.Onset = second(-1000)
	route := posRecord(20, "a", "route", control.StillAnnounced)
	route.Onset = second(-1000)
	dead := nodeRecord(52, "b", "node", "a", "dead")
	dead.LastGood = second(50)
	dead.Detail = "stopped responding"
	old := Record{Time: second(30), Node: "b", Kind: "service", Service: "old", What: control.StandbyFailed}
	dir := writeRecords(t, []Record{
		nodeRecord(10, "a", "neighbour", "r1", "up"), repeated, route, stateRecord(20, "b", control.FoundServed), old, dead,
		posRecord(53, "b", "route", "announced"),
	})
	want := map[string][]string{
		"pos":  {"outage 50-53 at a: a stopped responding", "unknown 0-10: no node is known to have run"},
		"old":  {"unknown 0-10: no node is known to have run", "unknown 10-100: no node has recorded its state"},
		"idle": {"unknown 0-10: no node is known to have run", "unknown 10-100: no node has recorded its state"},
	}
	q := Query{From: second(0), To: second(100)}
	got := map[string][]string{}
	for _, a := range readAvailability(t, dir, q, "idle", "pos") {
		got[a.Service] = describe(a)
		q.Service = a.Service
		if diff := cmp.Diff([]Availability{a}, readAvailability(t, dir, q, "idle", "pos")); diff != "" {
			t.Errorf("the report of one service differs from its part of the whole:\n%s", diff)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestAvailabilityLeavesOutRetiredServices(t *testing.T) {
	retired := []Record{stateRecord(10, "a", control.FoundServed), stateRecord(20, "a", control.FoundRemoved)}
	returned := append(slices.Clone(retired), stateRecord(25, "a", control.FoundServed))
	for name, test := range map[string]struct {
		records    []Record
		from       int
		service    string
		configured []string
		wantListed bool
	}{
		"retired before the period": {records: retired, from: 30},
		"retired in the period":     {records: retired, from: 15, wantListed: true},
		"asked for":                 {records: retired, from: 30, service: "pos", wantListed: true},
		"configured again":          {records: retired, from: 30, configured: []string{"pos"}, wantListed: true},
		"served again":              {records: returned, from: 30, wantListed: true},
	} {
		q := Query{From: second(test.from), To: second(100), Service: test.service}
		got := readAvailability(t, writeRecords(t, test.records), q, test.configured...)
		if isListed := len(got) == 1; isListed != test.wantListed {
			t.Errorf("%s: the service is listed: %t, want %t", name, isListed, test.wantListed)
		}
	}
}

func TestAvailabilityOfReleasedJournals(t *testing.T) {
	dirs, err := filepath.Glob("../../../test/compat/testdata/*/*/state/journal")
	if err != nil || len(dirs) == 0 {
		t.Fatalf("no recorded journals: %v", err)
	}
	for _, dir := range dirs {
		checked, err := Verify(dir)
		if err != nil {
			t.Fatal(err)
		}
		all := readAvailability(t, dir, Query{From: checked.From.Add(-time.Hour), To: checked.To})
		// The nodes of these journals ran for a few seconds without probes, and recorded all of them as unverified.
		wantsPercent := !strings.Contains(dir, "/recovered/") && !strings.Contains(dir, "/other-cluster/")
		isReported := func(a Availability) bool { return (a.Percent != nil) == wantsPercent && a.UnknownSeconds >= 3599 }
		if !slices.ContainsFunc(all, isReported) {
			t.Errorf("%s: want an unknown hour before the journal, and a percentage: %t; got %+v", dir, wantsPercent, all)
		}
	}
}
