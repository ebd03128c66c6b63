//go:build bench

package peers

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/perf/figures"
)

// headlineRuns is large because the moment of a fault between two health checks spreads each outage over a second.
const headlineRuns = 30

// slowestEvent separates a failover on an event from one by the health check, which needs at least 2 s.
const slowestEvent = 1500 * time.Millisecond

// keepalived runs with the interval of init's BFD, which tolerates the same pause of a host, and with a faster one.
var headlineContenders = []settings{
	{Name: "rhid, as `rhid init` writes it", Program: rhid, Pair: true, HAProxy: true, FromInit: true, BFD: 300 * time.Millisecond},
	{Name: "keepalived, 0.3 s adverts", Program: keepalived, Pair: true, HAProxy: true, Advert: 300 * time.Millisecond},
	{Name: "keepalived, 0.1 s adverts", Program: keepalived, Pair: true, HAProxy: true, Advert: fastAdvert},
}

type headlineFault struct {
	name   string
	inject func(*failoverBench) (repair func())
	every  time.Duration // between the client's connections
	// isEvent means that the kernel tells each program of the fault. keepalived can start without getting those events, and its figure
	// would then be that of its health check.
	isEvent bool
}

var headlineFaults = []headlineFault{
	{"HAProxy is killed", (*failoverBench).killProxy, time.Millisecond, true},
	{"HAProxy hangs", (*failoverBench).freezeProxy, probeInterval, false},
	{"the host goes silent", (*failoverBench).silenceHost, probeInterval, false},
	{"the host's firewall drops the VIP", (*failoverBench).dropVIP, probeInterval, false},
}

// TestHeadline measures the README's table. Each cell has its own network, and all run at once, under the same load.
func TestHeadline(t *testing.T) {
	environment := describeEnvironment(t)
	cells := make([][]string, len(headlineFaults))
	var running sync.WaitGroup
	for row, fault := range headlineFaults {
		cells[row] = make([]string, len(headlineContenders))
		for column, contender := range headlineContenders {
			running.Go(func() {
				t.Run(fmt.Sprintf("%d-%d", row, column), func(t *testing.T) { cells[row][column] = repeatFault(t, contender, fault).meanSummary() })
			})
		}
	}
	running.Wait()
	if t.Failed() {
		return
	}
	var table strings.Builder
	fmt.Fprintf(&table, "Each cell is the mean outage of %d faults, with its 95 %% confidence interval.\n\n| fault |", headlineRuns)
	for _, contender := range headlineContenders {
		fmt.Fprintf(&table, " %s |", contender.Name)
	}
	fmt.Fprintf(&table, "\n|---|%s\n", strings.Repeat("---|", len(headlineContenders)))
	for row, fault := range headlineFaults {
		fmt.Fprintf(&table, "| %s | %s |\n", fault.name, strings.Join(cells[row], " | "))
	}
	figures.Publish(t, "headline", table.String()+"\n"+environment)
}

func repeatFault(t *testing.T, contender settings, fault headlineFault) (outages samples) {
	t.Helper()
	b := startFailoverBench(t, contender)
	b.connectEvery = fault.every
	for len(outages) < headlineRuns && !slices.Contains(outages, math.Inf(1)) {
		outages = append(outages, b.measureOutage(t, func() func() { return fault.inject(b) }))
		if outage := outages[len(outages)-1]; fault.isEvent && outage > slowestEvent.Seconds() {
			t.Fatalf("%s: %s took %.1f s, so it has missed the event, and the comparison would be unfair", fault.name, contender.Name, outage)
		}
		time.Sleep(settleTime) // A silent VRRP master never gave up its address, so nothing shows when the standby has yielded.
	}
	return outages
}

// meanSummary gives the mean of headlineRuns samples, and its confidence interval.
func (s samples) meanSummary() string {
	const studentT = 2.05 // for 95 % and 29 degrees of freedom
	if math.IsInf(s.Max(), 1) {
		return "no failover"
	}
	n := float64(len(s))
	var mean, variance float64
	for _, value := range s {
		mean += value / n
	}
	for _, value := range s {
		variance += (value - mean) * (value - mean) / (n - 1)
	}
	margin := studentT * math.Sqrt(variance/n)
	if mean < 0.1 {
		return fmt.Sprintf("%.3f ± %.3f s", mean, margin)
	}
	return fmt.Sprintf("%.2f ± %.2f s", mean, margin)
}

// initConfiguration returns what `rhid init` writes, with the benchmark's secrets. It shortens the hold-down and
// turns damping off, because the faults repeat within seconds. Neither setting affects a failover.
func initConfiguration(node *lab.Node) string {
	node.Rhid(strings.Fields("init --dir /run/init --node primary=10.99.0.10,standby=10.99.0.11 --router 10.99.0.1 " +
		"--router-asn 65000 --asn 65010 --service atm --vip 10.200.0.1 --port 9100 --haproxy 10.99.0.1:9101")...)
	node.WriteFile("/etc/rhid/bgp.password", "benchmark\n")
	node.Must("chmod", "600", "/etc/rhid/bgp.password")
	return strings.NewReplacer(
		"/var/lib/rhid/gossip.keys", "/etc/rhid/gossip.keys",
		"- name: atm\n", "- name: atm\n    failback: {delay: 1s}\n    damping: {penalty: 0}\n",
	).Replace(node.Must("cat", "/run/init/rhid.yaml"))
}
