//go:build bench

// Package peers compares rhid with ExaBGP, keepalived and HAProxy for `make bench-peers`.
// docs/reference/figures.md describes the method. In addition, TestPeers fails a service midway between two checks to time
// the removal of its route, and counts the CPU time of the nc or curl that ExaBGP and keepalived start for each check.
package peers

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/perf/figures"
)

const (
	plotName   = "peers.svg"
	fastAdvert = 100 * time.Millisecond
)

var failoverContenders = []settings{
	{Name: "rhid, defaults", Program: rhid, Pair: true},
	{Name: "rhid, keep_connections: false", Program: rhid, Pair: true, ResetsConnections: true},
	{Name: "rhid, loss time 0.4 s", Program: rhid, Pair: true, LossTime: 400 * time.Millisecond},
	{Name: "rhid, BFD 100 ms", Program: rhid, Pair: true, BFD: 100 * time.Millisecond},
	{Name: "rhid, BFD 30 ms", Program: rhid, Pair: true, BFD: 30 * time.Millisecond},
	{Name: "ExaBGP", Program: exabgp, Pair: true},
	{Name: "keepalived 1 s", Program: keepalived, Pair: true, Advert: time.Second},
	{Name: "keepalived 0.1 s", Program: keepalived, Pair: true, Advert: fastAdvert},
	{Name: "HAProxy", Program: haproxy},
}

var firewallContenders = []settings{
	{Name: "rhid, with ports", Program: rhid, Pair: true, ServiceProbes: true},
	{Name: "keepalived 0.1 s", Program: keepalived, Pair: true, Advert: fastAdvert},
}

// The programs that start a process for each probe cannot run 1,000 a second on a small machine.
var costContenders = []settings{
	{Name: "rhid", Program: rhid, Checks: 1000},
	{Name: "HAProxy", Program: haproxy, Checks: 1000},
	{Name: "keepalived", Program: keepalived, Checks: 40, Advert: fastAdvert},
	{Name: "ExaBGP", Program: exabgp, Checks: 10},
}

// countRuns returns how often each fault is repeated.
func countRuns(t *testing.T, byDefault int) int {
	t.Helper()
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("RHID_RUNS"), strconv.Itoa(byDefault)))
	if err != nil || runs < 1 {
		t.Fatalf("RHID_RUNS is %q; set it to a whole number of at least 1", os.Getenv("RHID_RUNS"))
	}
	return runs
}

func TestPeers(t *testing.T) {
	runs := countRuns(t, 3)
	environment := describeEnvironment(t)

	var failovers []failoverResult
	var firewalls []firewallResult
	var costs []costResult
	t.Run("failover", func(t *testing.T) { failovers = measureFailovers(t, failoverContenders, runs) })
	t.Run("firewall", func(t *testing.T) { firewalls = measureFirewallReloads(t, firewallContenders, runs) })
	t.Run("cost", func(t *testing.T) { costs = measureCosts(t, costContenders) })
	if t.Failed() || failovers == nil || firewalls == nil || costs == nil {
		return // a report comes from one complete run
	}

	tables := strings.Join([]string{failoverTable(failovers), faultTable(failovers), firewallTable(firewalls), costTable(costs)}, "\n")
	report := fmt.Sprintf("Times are medians, with their range (n = %d).\n\n%s\n![Times and CPU cost on logarithmic axes](%s)\n\n%s",
		runs, tables, plotName, environment)
	figures.Report(t, "peers", report)
	figures.Attach(t, plotName, plot(t, failovers, costs))
}
