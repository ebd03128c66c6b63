//go:build integration

package workloads

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	prometheusURL = "http://127.0.0.1:9090"
	pagingAlerts  = `ALERTS{alertstate="firing",severity="critical"}`

	// reportSlack is how far a reported outage may reach beyond the failures of clients. rhid reads HAProxy's counters at intervals.
	reportSlack = 3 * time.Second
)

// outcome is what has become of a service in a run.
type outcome struct {
	*service

	moves   []move
	pages   []page // including those of the whole cluster
	outages []journal.Period
}

// move is a node's becoming the next hop at its router.
type move struct {
	node string
	at   time.Duration
}

func (m move) String() string { return fmt.Sprintf("to %s at %v", m.node, m.at) }

// page is a critical alert, from its first firing to its last.
type page struct {
	alert    string
	from, to time.Duration
}

func (p page) String() string { return fmt.Sprintf("%s from %v to %v", p.alert, p.from, p.to) }

// series is an element of the result of a range query. Each value is a Unix time and a text.
type series struct {
	Metric map[string]string
	Values [][2]any
}

func (l *workloadLab) query(expression string) (result []series) {
	l.t.Helper()
	l.decode(l.Node("client").Must("promtool", "query", "instant", "-o", "json", prometheusURL, expression), &result)
	return result
}

func (l *workloadLab) decode(text string, into any) {
	l.t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		l.t.Fatalf("%v:\n%s", err, text)
	}
}

// judge passes the outcome of each service to a subtest.
func (l *workloadLab) judge(check func(*testing.T, outcome)) {
	l.t.Helper()
	pages := l.pagesByService()
	var report struct{ Services []journal.Availability }
	l.decode(l.Node("b2").Rhid("audit", "availability", "--since", l.began.Format(time.RFC3339Nano), "-o", "json"), &report)
	for _, s := range l.services {
		l.t.Run(s.name, func(t *testing.T) {
			i := slices.IndexFunc(report.Services, func(a journal.Availability) bool { return a.Service == s.name })
			if i < 0 {
				t.Fatal("the availability report lacks the service")
			}
			o := outcome{service: s, moves: s.moves(), pages: slices.Concat(pages[s.name], pages[""]), outages: report.Services[i].Outages}
			t.Logf("moves %v, pages %v; clients failed for %v, and the report says %.1fs",
				o.moves, o.pages, s.failedTime(), report.Services[i].OutageSeconds)
			check(t, o)
		})
	}
}

func (l *workloadLab) pagesByService() map[string][]page {
	offset := func(value [2]any) time.Duration { return l.offset(time.UnixMilli(int64(1000 * value[0].(float64)))) }
	pages := map[string][]page{}
	for _, alert := range l.query(fmt.Sprintf("%s[%dms]", pagingAlerts, time.Since(l.began).Milliseconds())) {
		name := alert.Metric["service"]
		pages[name] = append(pages[name], page{alert.Metric["alertname"], offset(alert.Values[0]), offset(alert.Values[len(alert.Values)-1])})
	}
	return pages
}

// moves returns each change of the active node, as the routers have seen it.
func (s *service) moves() (moves []move) {
	var events []lab.FIBEvent
	for _, route := range s.routes {
		events = append(events, route.Events()...)
	}
	slices.SortFunc(events, func(a, b lab.FIBEvent) int { return a.At.Compare(b.At) })
	active := "a1"
	for _, e := range events {
		// During a handover a router may briefly use both nodes, and a router whose next hop is the other router names no node.
		if e.Kind == lab.FIBDelete || len(e.Hops) != 1 {
			continue
		}
		if node := nodesByAddress[e.Hops[0].Via.String()]; node != "" && node != active {
			active = node
			moves = append(moves, move{node, s.lab.offset(e.At)})
		}
	}
	return moves
}

// failedTime returns for how long the servers have failed the crowd that has suffered most.
func (s *service) failedTime() (longest time.Duration) {
	for _, v := range s.visits {
		var total time.Duration
		for _, outage := range labcluster.Outages(v.sorted()) {
			total += outage.Length()
		}
		if v.expects != allMisfire && !v.isRare() {
			longest = max(longest, total)
		}
	}
	return longest.Round(100 * time.Millisecond)
}

// wantNoMove requires a route that has neither changed nor been withdrawn, and a terminal that is still connected.
func (o outcome) wantNoMove(t *testing.T) {
	t.Helper()
	if len(o.moves) > 0 {
		t.Errorf("the service has moved: %v", o.moves)
	}
	for _, route := range o.routes {
		if i := slices.IndexFunc(route.Events(), func(e lab.FIBEvent) bool { return e.Kind == lab.FIBDelete }); i >= 0 {
			t.Errorf("a router has lost the route at %v", o.lab.offset(route.Events()[i].At))
		}
	}
	if err := o.useTerminal(); err != nil {
		t.Errorf("the terminal has lost its connection: %v", err)
	}
}

// wantPage requires the workload's page, and no other.
func (o outcome) wantPage(t *testing.T) {
	t.Helper()
	isOther := func(p page) bool { return p.alert != o.page }
	if slices.ContainsFunc(o.pages, isOther) || (o.page != "" && len(o.pages) == 0) {
		t.Errorf("the pages were %v, want [%s]", o.pages, o.page)
	}
}

// wantFates requires what each crowd expects. That also proves that the workload has had its effect.
func (o outcome) wantFates(t *testing.T) {
	t.Helper()
	for i, v := range o.visits {
		failures := v.failures()
		switch all := len(v.sorted()); {
		case v.expects == allServed && len(failures) > 0:
			t.Errorf("crowd %d: %d of %d clients have failed, the first at %v: %s",
				i, len(failures), all, o.lab.offset(failures[0].Start), failures[0].Error)
		case v.expects == someFail && len(failures) == 0, v.expects == allMisfire && len(failures) < all:
			t.Errorf("crowd %d: only %d of %d clients have failed", i, len(failures), all)
		}
	}
}

// wantTrueReport requires that the servers have failed clients throughout each reported outage.
func (o outcome) wantTrueReport(t *testing.T) {
	t.Helper()
	var failures []lab.Attempt
	for _, v := range o.visits {
		if v.expects != allMisfire {
			failures = append(failures, v.failures()...)
		}
	}
	for _, outage := range o.outages {
		end := outage.From.Add(time.Duration(outage.Seconds * float64(time.Second)))
		for moment := outage.From; !moment.After(end); moment = moment.Add(100 * time.Millisecond) {
			isNear := func(a lab.Attempt) bool {
				return moment.After(a.Start.Add(-reportSlack)) && moment.Before(a.Start.Add(a.Took+reportSlack))
			}
			if !slices.ContainsFunc(failures, isNear) {
				t.Errorf("the report has an outage from %v to %v (%s), but no client failed at %v",
					o.lab.offset(outage.From), o.lab.offset(end), outage.Cause, o.lab.offset(moment))
				break
			}
		}
	}
}
