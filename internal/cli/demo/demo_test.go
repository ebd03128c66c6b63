package demo

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"rhid/announce/bgp"
	"rhid/internal/monitoring/audit/journal"
)

func at(milliseconds int) time.Time { return time.UnixMilli(1e12 + int64(milliseconds)) }

func TestClientMeasuresFromTheFirstFailureToTheNextAnswer(t *testing.T) {
	answered := func(start, end int) attempt { return attempt{start: at(start), end: at(end), node: mainNode} }
	failed := func(start int) attempt { return attempt{start: at(start), end: at(start + 950)} }
	reset := attempt{start: at(20), end: at(21), wasReset: true}
	for _, c := range []struct {
		name     string
		attempts measurement
		want     string
	}{
		{"no failure", measurement{answered(0, 1), answered(20, 21)}, "0 of 2 connections failed"},
		{"the timeout does not count", measurement{answered(0, 1), failed(20), failed(40), answered(60, 70)}, "cut off for 0.05 s"},
		{"outages add up", measurement{failed(0), answered(20, 30), failed(100), answered(120, 130)}, "cut off for 0.06 s"},
		{"an overlap counts once", measurement{failed(0), answered(20, 500), failed(40), answered(60, 600)}, "cut off for 0.60 s"},
		{"a reset alone", measurement{answered(0, 1), reset, answered(40, 41)}, "the move reset 1 of 3 connections"},
		{"a reset begins an outage", measurement{reset, failed(40), answered(60, 70)}, "cut off for 0.05 s"},
	} {
		if got := describe(c.attempts); !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRouterSelectsTheBestRoute(t *testing.T) {
	short := []uint32{nodeASN}
	long := []uint32{nodeASN, nodeASN}
	for name, c := range map[string]struct{ better, worse bgp.Sighting }{
		"not shutting down": {bgp.Sighting{ASPath: long}, bgp.Sighting{ASPath: short, Communities: []uint32{gracefulShutdown}}},
		"shorter path":      {bgp.Sighting{ASPath: short, MED: 500}, bgp.Sighting{ASPath: long, MED: 100}},
		"lower MED":         {bgp.Sighting{MED: 100, At: at(1)}, bgp.Sighting{MED: 200, At: at(0)}},
		"older":             {bgp.Sighting{At: at(0)}, bgp.Sighting{At: at(1)}},
	} {
		c.better.Neighbour = "10.1.0.12"
		c.worse.Neighbour = "10.1.0.11"
		if got := bestNextHop([]bgp.Sighting{c.worse, c.better}); got != netip.MustParseAddr(c.better.Neighbour) {
			t.Errorf("%s: the router selects %v", name, got)
		}
	}
	if got := bestNextHop(nil); got.IsValid() {
		t.Errorf("without a route, the router selects %v", got)
	}
}

func TestReportMustAgreeWithTheClient(t *testing.T) {
	results := []result{
		{scene: "dead node", began: at(0), end: at(5000), outage: 2 * time.Second},
		{scene: "drain", began: at(5000), end: at(9000)},
	}
	outage := journal.Period{From: at(1000), To: at(3250), Seconds: 2.25, Cause: "bj-1 stopped responding"}
	text, err := compare(results, []journal.Period{outage})
	const want = `SCENE      CLIENT  REPORT  CAUSE IN THE REPORT
dead node  2.00 s  2.25 s  bj-1 stopped responding
drain      0.00 s  0.00 s  -

The report differs from the client by at most 0.25 s.`
	if err != nil || text != want {
		t.Errorf("got %v and:\n%s", err, text)
	}
	if _, err := compare(results, nil); err == nil || !strings.Contains(err.Error(), "dead node") {
		t.Errorf("a missing outage gives %v", err)
	}
	invented := journal.Period{From: at(6000), To: at(7000), Seconds: 1}
	if _, err := compare(results, []journal.Period{outage, invented}); err == nil || !strings.Contains(err.Error(), "drain") {
		t.Errorf("an invented outage gives %v", err)
	}
}
