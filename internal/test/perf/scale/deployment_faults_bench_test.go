//go:build integration && bench

package scale

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// trial is one fault of the main node of one service.
type trial struct {
	*banklab.Network

	t             *testing.T
	main, standby *lab.Node
	address       string // of the service
	branch        *lab.Node
	client        *lab.Prober
}

// deploymentFault measures a time, and repairs its fault.
type deploymentFault struct {
	name    string
	measure func(*trial) time.Duration
}

func deploymentFaults() []deploymentFault {
	return []deploymentFault{
		{"a dead proxy", func(r *trial) time.Duration { return r.timeTakeover(r.killProxy) }},
		{"a black hole", func(r *trial) time.Duration { return r.timeTakeover(r.dropVIP) }},
		{"a killed rhid", func(r *trial) time.Duration { return r.timeTakeover(r.killDaemon) }},
		{"a silent host", func(r *trial) time.Duration { return r.timeTakeover(r.silenceHost) }},
		{"the reset of retained connections", (*trial).timeReset},
		{"a lost site", (*trial).timeLostSite},
	}
}

// faultTable causes each fault in both deployments at once. RHID_RUNS repeats them. The headings name the deployments.
func (pair deployments) faultTable(t *testing.T, headings [2]string, faults []deploymentFault) string {
	t.Helper()
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("RHID_RUNS"), "1"))
	if err != nil {
		t.Fatalf("RHID_RUNS: %v", err)
	}
	seconds := make([][2][]float64, len(faults))
	for turn := range runs * len(faults) {
		row := turn % len(faults)
		// The sites take turns, so that a node's routes have time to rest between two of its faults.
		service := []int{0, 2, 1, 3}[turn%len(banklab.Nodes())]
		atOnce(t, func(version int) {
			seconds[row][version] = append(seconds[row][version], runTrial(t, pair[version], service, faults[row]).Seconds())
		})
		t.Logf("%s: %.2f s", faults[row].name, seconds[row])
	}
	var table strings.Builder
	fmt.Fprintf(&table, "| seconds in each run | %s | %s |\n|---|---|---|\n", headings[0], headings[1])
	for row, fault := range faults {
		fmt.Fprintf(&table, "| %s | %.2f | %.2f |\n", fault.name, seconds[row][0], seconds[row][1])
	}
	return table.String()
}

func runTrial(t *testing.T, network *banklab.Network, service int, fault deploymentFault) time.Duration {
	t.Helper()
	nodes := banklab.Nodes()
	r := &trial{
		Network: network, t: t, address: serviceAddress(service),
		main: network.Node(nodes[service]), standby: network.Node(nodes[service^1]), // the other node of the site
	}
	r.branch = network.Node("client-bj")
	if r.main.Name == "lb-sh-2" { // Its service is active in both sites, so only Shanghai's branch reaches this node.
		r.branch = network.Node("client-sh")
	}
	r.client = r.branch.Probe(r.address, 25*time.Millisecond)
	r.awaitService(r.main)
	took := fault.measure(r)
	r.client.Stop()
	network.AwaitServicesAtHome()
	return took
}

// awaitService waits until a node has served all new connections for a second, and returns when that began.
func (r *trial) awaitService(node *lab.Node) (since time.Time) {
	return r.awaitServiceAt(node.Name)
}

// awaitServiceAt is awaitService for any node whose name has a prefix.
func (r *trial) awaitServiceAt(prefix string) (since time.Time) {
	r.WaitFor("clients at "+prefix, time.Minute, func() bool {
		periods := labcluster.Periods(r.client.Attempts())
		if len(periods) == 0 {
			return false
		}
		last := periods[len(periods)-1]
		since = last.From
		return strings.HasPrefix(last.Server, prefix) && last.Length() >= time.Second
	})
	return since
}

// timeTakeover returns the time from a fault until the standby serves.
func (r *trial) timeTakeover(inject func() (repair func())) time.Duration {
	repair := inject()
	began := time.Now()
	took := r.awaitService(r.standby).Sub(began)
	repair()
	return took
}

// timeLostSite returns the time from the silence of both routers of the main node's site until the other site serves.
func (r *trial) timeLostSite() time.Duration {
	routers, otherSite := []string{"tor-bj", "tor-bj2"}, "lb-sh-"
	if strings.HasPrefix(r.main.Name, otherSite) {
		routers, otherSite = []string{"tor-sh", "tor-sh2"}, "lb-bj-"
	}
	for _, router := range routers {
		r.Node(router).Must("nft", `table inet lost { chain in { type filter hook prerouting priority 0; policy drop; }
			chain out { type filter hook postrouting priority 0; policy drop; }; }`)
	}
	began := time.Now()
	took := r.awaitServiceAt(otherSite).Sub(began)
	for _, router := range routers {
		r.Node(router).Must("nft", "delete table inet lost")
	}
	for _, router := range routers {
		r.AwaitWAN(router)
	}
	return took
}

// timeRefusingServers returns the time from the refusal of all servers in the main node's site until the other site serves.
func (r *trial) timeRefusingServers() time.Duration {
	servers, otherSite := r.Node("srv-bj"), "lb-sh-"
	if strings.HasPrefix(r.main.Name, otherSite) {
		servers, otherSite = r.Node("srv-sh"), "lb-bj-"
	}
	servers.Must("nft", "table ip fault { chain refuses { type filter hook input priority 0; tcp dport 9000 reject with tcp reset; }; }")
	began := time.Now()
	took := r.awaitServiceAt(otherSite).Sub(began)
	servers.Must("nft", "delete table ip fault")
	return took
}

// timeBackupServers returns how long the clients get no answer when all servers in the main node's site refuse.
func (r *trial) timeBackupServers() (longest time.Duration) {
	answers := []time.Time{time.Now()}
	r.timeRefusingServers()
	for _, attempt := range r.client.Attempts() {
		if end := attempt.Start.Add(attempt.Took); attempt.Error == "" && end.After(answers[0]) {
			answers = append(answers, end)
		}
	}
	slices.SortFunc(answers, time.Time.Compare)
	for i := 1; i < len(answers); i++ {
		longest = max(longest, answers[i].Sub(answers[i-1]))
	}
	return longest
}

// timeReset returns the time from the silence of a node that retains connections until the first terminal is reset.
// The terminals send in turn, one every 50 ms, because a reset is the answer to a packet.
func (r *trial) timeReset() time.Duration {
	terminals := r.branch.StartTerminals(r.address, lab.TerminalOptions{Held: 20})
	r.standby.Rhid("drain", "node:"+r.main.Name)
	r.awaitService(r.standby)
	<-time.After(settlingTime / 3)
	if result := terminals.Result(); result.Losses() > 0 {
		r.t.Fatalf("the drain has not retained the connections: %v", result)
	}
	repair := r.silenceHost()
	began := time.Now()
	r.WaitFor("a reset", time.Minute, func() bool { return terminals.Result().Losses() > 0 })
	first := terminals.Result().Lost[0]
	if first.Kind != lab.ConnReset {
		r.t.Errorf("a retained connection has ended with %q, want a reset", first.Kind)
	}
	repair()
	terminals.Stop()
	r.standby.Rhid("undrain", "node:"+r.main.Name)
	return first.At.Sub(began)
}

func (r *trial) killProxy() (repair func()) {
	r.main.KillAll("haproxy")
	return func() { r.main.Must("haproxy", "-D", "-f", "/etc/haproxy/haproxy.cfg") }
}

func (r *trial) dropVIP() (repair func()) {
	vip, _, _ := strings.Cut(r.address, ":")
	r.main.Must("nft", "table ip fault { chain drops { type filter hook input priority 0; ip daddr "+vip+" drop; }; }")
	return func() {
		r.main.Must("nft", "delete table ip fault")
		r.WaitFor("an accepted fail-back", time.Minute, func() bool {
			_, err := r.standby.Run("rhid", "failback")
			return err == nil
		})
	}
}

// killDaemon spares the lease guard, which has to remove the routes.
func (r *trial) killDaemon() (repair func()) {
	pids := r.main.Pids("rhid")
	daemon := slices.IndexFunc(pids, func(pid int) bool {
		arguments, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		return err == nil && string(arguments) == "rhid\x00run\x00"
	})
	if daemon < 0 {
		r.t.Fatalf("%s runs no daemon", r.main.Name)
	}
	if err := syscall.Kill(pids[daemon], syscall.SIGKILL); err != nil {
		r.t.Fatal(err)
	}
	return func() { r.main.Must("sh", "-c", "setsid --fork rhid run </dev/null >>/var/log/rhid.log 2>&1") }
}

func (r *trial) silenceHost() (repair func()) {
	r.Blackhole(r.main.Name + ":eth1")
	return func() { r.Unblackhole(r.main.Name + ":eth1") }
}
