package journal

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
)

// Node a announces from second 1. The period is from second 0 to 100.
func TestAvailability(t *testing.T) {
	event := func(at int, node, what, code string, lastGood int) Record {
		r := posRecord(at, node, "service", what)
		if r.Code, r.Detail = code, "why"; lastGood > 0 {
			r.LastGood = second(lastGood)
		}
		return r
	}
	route := func(at int, node, what string) Record { return posRecord(at, node, "route", what) }
	dead := Record{Time: second(12), Node: "b", Kind: "node", Subject: "a", What: "dead", LastGood: second(10)}
	alive := Record{Time: second(14), Node: "b", Kind: "node", Subject: "a", What: "alive"}
	lost := event(12, "b", control.ProbesLost, "", 10)
	since := func(onset int, r Record) Record {
		r.Onset = second(onset)
		return r
	}
	for name, c := range map[string]struct {
		records []Record
		want    string // outages, unknown time after the first second, and moves
	}{
		"at rest":      {nil, "[] [] []"},
		"failed check": {[]Record{event(12, "a", "withdraw", "", 10), route(12, "a", "withdrawn"), route(13, "b", "announced")}, "[10-13] [] []"},
		"crash":        {[]Record{posRecord(2, "b", "daemon", control.Started), dead, route(13, "b", "announced")}, "[10-13] [] []"},
		"black hole":   {[]Record{lost, event(14, "b", control.ProbesAnswered, "", 0)}, "[10-14] [] []"},
		"not over":     {[]Record{lost}, "[10-100] [] []"},
		"only probes":  {[]Record{lost, event(14, "b", control.ProbesFiltered, "", 0)}, "[] [] []"},
		"short loss":   {[]Record{event(11, "b", control.ProbesAnswered, "", 10)}, "[10-11] [] []"},
		"brief outage": {[]Record{since(10, event(11, "b", control.Outage, "", 0))}, "[10-11] [] []"},
		"only a doubt": {[]Record{since(10, event(11, "b", control.PossibleOutage, "", 0))}, "[] [10-11] []"},
		"proxy is back": {
			[]Record{event(12, "a", "announce", "", 10), lost, event(17, "b", control.ProbesAnswered, "", 0), route(19, "b", "announced")},
			"[10-17] [] []",
		},
		"short pause": {
			[]Record{posRecord(2, "b", "daemon", control.Started), dead, event(13, "b", control.ProbesAnswered, "", 10), alive},
			"[10-13] [] []",
		},
		"sole observer": {
			[]Record{lost, event(14, "b", control.ProbesUnverified, "", 0), event(42, "c", control.ProbesLost, "", 40),
				event(50, "c", control.ProbesAnswered, "", 0), event(60, "b", control.ProbesAnswered, "", 0)},
			"[40-50] [10-40 50-60] []",
		},
		"… and then its router": {
			[]Record{lost, event(14, "b", control.ProbesUnverified, "", 0), event(42, "b", control.ProbesLost, "", 40),
				event(50, "b", control.ProbesAnswered, "", 0)},
			"[40-50] [10-40] []",
		},
		"handover": {
			[]Record{event(9, "a", "hold", "handover", 0), route(10, "b", "announced"),
				event(12, "a", "withdraw", "", 0), route(12, "a", "withdrawn")},
			"[] [] [a>[b]]",
		},
		"drained everywhere": {[]Record{event(20, "a", "withdraw", "", 0), route(21, "a", "withdrawn"), route(30, "a", "announced")},
			"[20-30] [] []"},
		"removed":       {[]Record{route(50, "a", "withdrawn")}, "[] [50-100] []"},
		"power failure": {[]Record{posRecord(60, "a", "daemon", control.Started), route(62, "a", "announced")}, "[60-62] [0-60] []"},
	} {
		records := slices.Insert(c.records, 0, posRecord(0, "a", "daemon", control.Started), route(1, "a", "announced"))
		a := AvailabilityOf(records, second(0), second(100))[0]
		text := func(all []Period) (spans []string) {
			for _, p := range all {
				if p.To.After(second(1)) {
					spans = append(spans, fmt.Sprintf("%.0f-%.0f", p.From.Sub(second(0)).Seconds(), p.To.Sub(second(0)).Seconds()))
				}
			}
			return spans
		}
		var moves []string
		for _, m := range a.Moves {
			moves = append(moves, fmt.Sprint(m.From, ">", m.To))
		}
		if diff := cmp.Diff(c.want, fmt.Sprint(text(a.Outages), text(a.Unknown), moves)); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
		if want := 100 * (1 - a.OutageSeconds/(100-a.UnknownSeconds)); *a.Percent != want {
			t.Errorf("%s: %v %%, want %v", name, *a.Percent, want)
		}
	}
}

// A distant router may drop a route a second after the successor has announced it, and restore it a second later.
func TestServedTimeBeforeABriefLossIsNotDown(t *testing.T) {
	dead := Record{Time: second(11), Node: "b", Kind: "node", Subject: "a", What: "dead", LastGood: second(10)}
	answered := posRecord(15, "b", "service", control.ProbesAnswered)
	answered.LastGood = second(14)
	a := AvailabilityOf([]Record{
		posRecord(0, "a", "daemon", control.Started), posRecord(0, "b", "daemon", control.Started),
		posRecord(1, "a", "route", "announced"), dead, posRecord(12, "b", "route", "announced"), answered,
	}, second(0), second(100))[0]
	if len(a.Outages) != 2 || a.Outages[0].Node != "a" || a.Outages[0].Seconds != 2 || a.OutageSeconds != 3 {
		t.Errorf("want an outage of a for 2 s, and another for 1 s, got %+v", a)
	}
}
