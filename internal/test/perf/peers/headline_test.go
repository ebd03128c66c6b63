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

	"golang.org/x/text/language"
	"golang.org/x/text/message"

	"rhid/internal/test/lab"
	"rhid/internal/test/perf/figures"
)

// headlineRuns is large because the moment of a fault between two health checks spreads each outage over a second.
// RHID_RUNS replaces it.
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
	// terminals is the number of idle connections that the proxy holds.
	terminals int
	// countLosses replaces inject in a row that counts the connections which an event resets.
	countLosses func(*failoverBench, *testing.T) int
}

var headlineFaults = []headlineFault{
	{name: "HAProxy is killed", inject: (*failoverBench).killProxy, every: time.Millisecond, isEvent: true},
	{name: "HAProxy hangs", inject: (*failoverBench).freezeProxy, every: probeInterval},
	{name: "the host becomes unreachable", inject: (*failoverBench).silenceHost, every: probeInterval},
	{name: "the host's firewall drops the VIP", inject: (*failoverBench).dropVIP, every: probeInterval},
	{name: "connections reset by a drain", countLosses: (*failoverBench).moveConnections},
}

// TestHeadline measures the README's table.
func TestHeadline(t *testing.T) {
	compareOutages(t, "headline", headlineContenders, headlineFaults)
}

// TestBusyProxy measures the kill of a proxy whose many sockets delay the kernel's report.
// keepalived's adverts play no part in it, so one setting is enough.
func TestBusyProxy(t *testing.T) {
	terminals := terminalCount(t)
	crowded := message.NewPrinter(language.English).Sprintf("HAProxy is killed with %d long-lived connections", terminals)
	compareOutages(t, "busy-proxy", headlineContenders[:2], []headlineFault{
		{name: crowded, inject: (*failoverBench).killProxy, every: probeInterval, isEvent: true, terminals: terminals},
	})
}

// compareOutages publishes a table of outages. Each cell has its own network, and all run at once, under the same load.
// The cells that count connections follow together, and those with terminals one by one, because each keeps a core busy.
func compareOutages(t *testing.T, section string, contenders []settings, faults []headlineFault) {
	t.Helper()
	environment := describeEnvironment(t)
	runs := countRuns(t, headlineRuns)
	cells := make([][]string, len(faults))
	var running sync.WaitGroup
	var counts, crowded []func()
	for row, fault := range faults {
		cells[row] = make([]string, len(contenders))
		for column, contender := range contenders {
			measure := func() {
				t.Run(fmt.Sprintf("%d-%d", row, column), func(t *testing.T) {
					cells[row][column] = measureCell(t, contender, fault, runs)
				})
			}
			switch {
			case fault.countLosses != nil:
				counts = append(counts, measure)
			case fault.terminals > 0:
				crowded = append(crowded, measure)
			default:
				running.Go(measure)
			}
		}
	}
	running.Wait()
	for _, measure := range counts {
		running.Go(measure)
	}
	running.Wait()
	for _, measure := range crowded {
		measure()
	}
	if t.Failed() {
		return
	}
	var table strings.Builder
	fmt.Fprintf(&table, "Each time is the mean outage of %d faults, with its 95 %% confidence interval.\n\n| fault |", runs)
	for _, contender := range contenders {
		fmt.Fprintf(&table, " %s |", contender.Name)
	}
	fmt.Fprintf(&table, "\n|---|%s\n", strings.Repeat("---|", len(contenders)))
	for row, fault := range faults {
		fmt.Fprintf(&table, "| %s | %s |\n", fault.name, strings.Join(cells[row], " | "))
	}
	figures.Publish(t, section, table.String()+"\n"+environment)
}

func measureCell(t *testing.T, contender settings, fault headlineFault, runs int) string {
	t.Helper()
	if fault.countLosses != nil {
		return fmt.Sprintf("%d of %d", fault.countLosses(startFailoverBench(t, contender), t), heldConnections)
	}
	return repeatFault(t, contender, fault, runs).meanSummary()
}

func repeatFault(t *testing.T, contender settings, fault headlineFault, runs int) (outages samples) {
	t.Helper()
	b := startFailoverBench(t, contender)
	b.connectEvery = fault.every
	for len(outages) < runs && !slices.Contains(outages, math.Inf(1)) {
		disconnect := b.connectTerminals(t, fault.terminals)
		outages = append(outages, b.measureOutage(t, func() func() { return fault.inject(b) }))
		disconnect()
		if outage := outages[len(outages)-1]; fault.isEvent && outage > slowestEvent.Seconds() {
			t.Fatalf("%s: %s took %.1f s, so it has missed the event, and the comparison would be unfair", fault.name, contender.Name, outage)
		}
		time.Sleep(settleTime) // A silent VRRP master never gave up its address, so nothing shows when the standby has yielded.
	}
	return outages
}

// studentT returns the factor of a 95 % confidence interval for the mean of n samples. Beyond its table, it errs on the wide side.
func studentT(n int) float64 {
	byFreedom := []float64{
		math.Inf(1), 12.71, 4.30, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23, 2.20, 2.18, 2.16, 2.14,
		2.13, 2.12, 2.11, 2.10, 2.09, 2.09, 2.08, 2.07, 2.07, 2.06, 2.06, 2.06, 2.05, 2.05, 2.05,
	}
	return byFreedom[min(n, len(byFreedom))-1]
}

// meanSummary gives the mean of the samples, and its confidence interval.
func (s samples) meanSummary() string {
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
	margin := studentT(len(s)) * math.Sqrt(variance/n)
	if mean < 0.1 {
		return fmt.Sprintf("%.3f ± %.3f s", mean, margin)
	}
	return fmt.Sprintf("%.2f ± %.2f s", mean, margin)
}

// initConfiguration returns what `rhid init` writes, with the benchmark's secrets. It shortens the hold-down and
// turns damping off, because the faults repeat within seconds. Neither setting affects a failover.
func initConfiguration(node *lab.Node, s settings) string {
	node.Rhid(strings.Fields("init --dir /run/init --node primary=10.99.0.10,standby=10.99.0.11 --router 10.99.0.1 " +
		"--router-asn 65000 --asn 65010 --service atm --vip 10.200.0.1 --port 9100 --haproxy 10.99.0.1:9101")...)
	node.WriteFile("/etc/rhid/bgp.password", "benchmark\n")
	node.Must("chmod", "600", "/etc/rhid/bgp.password")
	additions := "    failback: {delay: 1s}\n    damping: {penalty: 0}\n"
	if s.ResetsConnections {
		additions += "    keep_connections: false\n"
	}
	return strings.NewReplacer(
		"/var/lib/rhid/gossip.keys", "/etc/rhid/gossip.keys",
		"- name: atm\n", "- name: atm\n"+additions,
	).Replace(node.Must("cat", "/run/init/rhid.yaml"))
}
