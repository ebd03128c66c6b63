//go:build integration

package clients

import (
	"regexp"
	"strconv"
	"testing"
	"time"

	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// query returns the seconds that Prometheus gives for an expression.
func (p *pair) query(expression string) time.Duration {
	p.t.Helper()
	result := p.lb2.Must("promtool", "query", "instant", "http://127.0.0.1:9090", expression)
	match := regexp.MustCompile(`=> ([0-9.]+)`).FindStringSubmatch(result)
	if match == nil {
		p.t.Fatalf("%s has no result: %q", expression, result)
	}
	seconds, _ := strconv.ParseFloat(match[1], 64) // The pattern admits only numbers.
	return time.Duration(seconds * float64(time.Second))
}

// failedBeforePage returns for how long a client had failed when a critical alert first fired.
func (p *pair) failedBeforePage(client *lab.Prober) (failed time.Duration) {
	p.t.Helper()
	pagedAt := time.Unix(0, 0).Add(p.query(`min(min_over_time(timestamp(ALERTS{alertstate="firing",severity="critical"})[5m:1s]))`))
	for _, outage := range labcluster.Outages(client.Attempts()) {
		failed += max(0, times.MinNonZero(outage.To, pagedAt).Sub(outage.From))
	}
	return failed
}

// Clients fail for 1.5 s in every 3.5 s, at every node.
func TestBriefOutagesAddUpToAPage(t *testing.T) {
	for name, fault := range map[string]func(*pair) (undo func()){
		"HAProxy crashes in a loop": func(p *pair) func() {
			forEach := func(do func(*lab.Node)) {
				for _, n := range p.hosts() {
					do(n)
				}
			}
			forEach(func(n *lab.Node) { n.KillAll("haproxy") })
			return func() { forEach(func(n *lab.Node) { p.startHAProxy(n, "::") }) }
		},
		"the firewalls flap": func(p *pair) func() { return filter("input", toPorts+" drop", p.hosts()...) },
	} {
		t.Run(name, func(t *testing.T) {
			p := startPair(t, design{scraped: true})
			paging := p.startPrometheus()
			client := p.newConnections(firstPort, 20)
			began := time.Now()
			var faulty time.Duration
			for paging() == "" {
				if faulty > 2*timing.DowntimeBudget {
					t.Fatalf("the fault has been there for %v in all, and nobody is paged", faulty)
				}
				since := time.Now()
				undo := fault(p)
				time.Sleep(1500 * time.Millisecond)
				undo()
				faulty += time.Since(since)
				time.Sleep(2 * time.Second)
			}
			t.Logf("Prometheus pages: %s", paging())
			p.observe(aftermath)
			client.Stop()
			seen := failedFor(client)
			report := p.availability(began)
			reported := time.Duration(report.OutageSeconds * float64(time.Second))
			counted := p.query("min(rhid_service_failed_seconds_total)")
			unpaged := p.failedBeforePage(client)
			t.Logf("the client has failed for %v before the page, and %v in all; the report has %d outages of %v, the counter %v; routes: %v",
				unpaged, seen, len(report.Outages), reported, counted, p.routeHistory())
			if unpaged > timing.DowntimeBudget {
				t.Error("the page has come too late")
			}
			if (seen-reported).Abs() > seen/5 || (seen-counted).Abs() > seen/5 {
				t.Errorf("they differ by more than a fifth: %+v", report)
			}
		})
	}
}
