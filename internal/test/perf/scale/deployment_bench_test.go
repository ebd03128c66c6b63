//go:build integration && bench

package scale

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/perf/figures"
)

const (
	// deploymentWindow is a multiple of the intervals of gossip's exchanges, of the standby probes and of the count of connections.
	deploymentWindow = 30 * time.Second
	// settlingTime outlasts the fast probes that follow a start or a move.
	settlingTime = 15 * time.Second
	// idleTerminals are spread over the four services.
	idleTerminals = 4000
	manyNodes     = 16

	costHeader = "| a node | latest release | rhid | ratio | the host's FRR |\n|---|---|---|---|---|\n"
)

// TestDeployment compares the latest release with this tree in the reference deployment, which runs twice at the same time.
// RHID_CASES is a regular expression that selects from ospf/rest, ospf/terminals, ospf/faults/NAME, bgp/rest, bgp/terminals and 16-nodes.
// docs/reference/figures.md describes the method.
func TestDeployment(t *testing.T) {
	cases, err := regexp.Compile(os.Getenv("RHID_CASES"))
	if err != nil {
		t.Fatalf("RHID_CASES: %v", err)
	}
	binaries := [2]string{lab.BuildRelease(t, lab.LatestRelease), lab.BuildRhid(t, false)}
	for _, protocol := range []banklab.Protocol{banklab.OSPF, banklab.BGP} {
		name := string(protocol)
		rest := cases.MatchString(name + "/rest")
		terminals := cases.MatchString(name + "/terminals")
		faults := slices.DeleteFunc(deploymentFaults(), func(f deploymentFault) bool {
			return protocol != banklab.OSPF || !cases.MatchString(name+"/faults/"+f.name)
		})
		if !rest && !terminals && len(faults) == 0 {
			continue
		}
		t.Run(name, func(t *testing.T) {
			pair := startDeployments(t, protocol, [2]variant{{rhid: binaries[0]}, {rhid: binaries[1]}})
			if rest {
				figures.Report(t, "deployment-"+name+"-rest", pair.costTable(t))
			}
			if terminals {
				figures.Report(t, "deployment-"+name+"-terminals", pair.costTableWithTerminals(t))
			}
			if len(faults) > 0 {
				figures.Report(t, "deployment-"+name+"-faults", pair.faultTable(t, [2]string{"latest release", "rhid"}, faults))
			}
		})
	}
	if cases.MatchString("16-nodes") {
		t.Run("16-nodes", func(t *testing.T) { figures.Report(t, "deployment-16-nodes", manyNodesTable(t, binaries)) })
	}
}

// variant is what differs between two deployments that are compared.
type variant struct {
	rhid      string // the binary
	largeBank bool   // The nodes have 40 services instead of four.
}

// deployments are two variants of the reference deployment. The second is compared with the first.
type deployments [2]*banklab.Network

// atOnce does the same work for both versions at the same time, so that the machine's load affects them alike.
func atOnce(t *testing.T, work func(version int)) {
	t.Helper()
	var running sync.WaitGroup
	for version := range 2 {
		running.Go(func() { work(version) })
	}
	running.Wait()
	if t.Failed() {
		t.FailNow()
	}
}

func startDeployments(t *testing.T, protocol banklab.Protocol, variants [2]variant) (pair deployments) {
	t.Helper()
	atOnce(t, func(version int) {
		v := variants[version]
		pair[version] = banklab.StartDeployment(t, banklab.Deployment{
			Protocol: protocol, Rhid: v.rhid, LargeBank: v.largeBank, NoMonitor: true, EditFiles: func(dir string) { adaptFile(t, dir) },
		})
		pair[version].Node("srv-bj").ServeBackend(9000)
		pair[version].Node("srv-sh").ServeBackend(9000)
	})
	<-time.After(settlingTime)
	return pair
}

// adaptFile shortens the hold-down and turns damping off in rhid.yaml, so that the faults can be repeated.
func adaptFile(t *testing.T, dir string) {
	t.Helper()
	path := filepath.Join(dir, "rhid.yaml")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	edited := strings.ReplaceAll(string(text), "    order:", "    failback: {delay: 2s}\n    damping: {penalty: 0}\n    order:")
	if err := os.WriteFile(path, []byte(edited), 0o600); err != nil {
		t.Fatal(err)
	}
}

// serviceAddress returns the VIP and port of the service whose main node has that index in banklab.Nodes.
func serviceAddress(index int) string {
	return fmt.Sprintf("10.255.0.%d:%d", 10*(index+1), 8001+index)
}

func (pair deployments) costTable(t *testing.T) string {
	t.Helper()
	return formatCosts(pair.measureCosts(t))
}

func (pair deployments) measureCosts(t *testing.T) (costs [2]cost) {
	t.Helper()
	atOnce(t, func(version int) {
		var nodes []*lab.Node
		for _, name := range banklab.Nodes() {
			nodes = append(nodes, pair[version].Node(name))
		}
		costs[version] = measureCost(t, nodes)
	})
	return costs
}

func (pair deployments) costTableWithTerminals(t *testing.T) string {
	t.Helper()
	var all []*lab.Terminals
	each := idleTerminals / len(banklab.Nodes())
	for _, network := range pair {
		for service := range banklab.Nodes() {
			all = append(all, network.Node("client-bj").StartTerminals(serviceAddress(service), lab.TerminalOptions{Held: each, Idle: each}))
		}
	}
	table := pair.costTable(t)
	for _, terminals := range all {
		if result := terminals.Stop(); result.Losses() > 0 {
			t.Errorf("idle terminals have lost their connections: %v", result)
		}
	}
	return table
}

// manyNodesTable measures 16 nodes with 16 services behind one BGP router. The versions take turns, because two cores cannot carry both.
func manyNodesTable(t *testing.T, binaries [2]string) string {
	t.Helper()
	spec := clusterSpec{nodes: manyNodes, services: manyNodes, ownChecks: manyNodes, tcpChecks: true}
	spec.options = []string{"standby_probes: true"}
	var costs [2]cost
	for version, name := range []string{"release", "current"} {
		t.Run(name, func(t *testing.T) {
			c := startWithPort(t, binaries[version], spec)
			c.warmUp()
			var nodes []*lab.Node
			for i := range c.nodes {
				nodes = append(nodes, c.Node(c.nodeName(i)))
			}
			costs[version] = measureCost(t, nodes)
		})
	}
	return formatCosts(costs)
}

// cost is what an average node uses. CPU time, wake-ups and packets are for one second.
type cost struct {
	rhid, frr, haproxy usage
	packets            float64 // sent and received on the uplink, by all programs
}

func measureCost(t *testing.T, nodes []*lab.Node) cost {
	t.Helper()
	var rhid, frr, haproxy []int
	for _, node := range nodes {
		rhid = slices.Concat(rhid, node.Pids("rhid"), node.Pids("exe")) // The lease guard is started as /proc/self/exe.
		haproxy = append(haproxy, node.Pids("haproxy")...)
		for _, name := range []string{"watchfrr", "zebra", "staticd", "ospfd", "bfdd"} {
			frr = append(frr, node.Pids(name)...)
		}
	}
	if len(rhid) < len(nodes) {
		t.Fatalf("%d nodes have only %d processes of rhid", len(nodes), len(rhid))
	}
	t.Logf("%d nodes have %d processes of rhid, and %d of FRR", len(nodes), len(rhid), len(frr))
	read := func() cost {
		return cost{
			rhid:    readUsage(t, len(nodes), rhid...),
			frr:     readUsage(t, len(nodes), frr...),
			haproxy: readUsage(t, len(nodes), haproxy...),
			packets: uplinkPackets(t, nodes),
		}
	}
	began := time.Now()
	before := read()
	<-time.After(time.Until(began.Add(deploymentWindow)))
	seconds := time.Since(began).Seconds()
	after := read()
	return cost{
		rhid:    after.rhid.ratesSince(before.rhid, seconds),
		frr:     after.frr.ratesSince(before.frr, seconds),
		haproxy: after.haproxy.ratesSince(before.haproxy, seconds),
		packets: (after.packets - before.packets) / seconds,
	}
}

// uplinkPackets returns how many packets have passed eth1 of an average node.
func uplinkPackets(t *testing.T, nodes []*lab.Node) (average float64) {
	t.Helper()
	counters := regexp.MustCompile(`(?m)^\s*eth1:\s*\d+\s+(\d+)(?:\s+\d+){7}\s+(\d+)`)
	for _, node := range nodes {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", node.Pid()))
		match := counters.FindStringSubmatch(string(text))
		if match == nil {
			t.Fatalf("%s has no counters for eth1: %v", node.Name, err)
		}
		var received, sent float64
		if _, err := fmt.Sscan(match[1]+" "+match[2], &received, &sent); err != nil {
			t.Fatal(err)
		}
		average += (received + sent) / float64(len(nodes))
	}
	return average
}

func formatCosts(costs [2]cost) string {
	var table strings.Builder
	table.WriteString(costHeader)
	row := func(measure, format string, release, current, frr float64) {
		frrCell := "–"
		if frr > 0 {
			frrCell = fmt.Sprintf(format, frr)
		}
		fmt.Fprintf(&table, "| %s | %s | %s | %.2f × | %s |\n",
			measure, fmt.Sprintf(format, release), fmt.Sprintf(format, current), current/release, frrCell)
	}
	old, now := costs[0], costs[1]
	row("CPU time, of one core", "%.2f %%", 100*old.rhid.cpu, 100*now.rhid.cpu, 100*now.frr.cpu)
	row("wake-ups a second", "%.0f", old.rhid.wakeUps, now.rhid.wakeUps, now.frr.wakeUps)
	row("packets a second on the uplink", "%.0f", old.packets, now.packets, 0)
	row("resident memory", "%.1f MiB", old.rhid.residentMiB, now.rhid.residentMiB, now.frr.residentMiB)
	row("of that, not mapped from files", "%.1f MiB", old.rhid.anonymousMiB, now.rhid.anonymousMiB, now.frr.anonymousMiB)
	return table.String()
}
