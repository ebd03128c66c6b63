//go:build integration

package banklab_test

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	atmVIP = "10.255.0.10"
	// lsaRest lets the routers' LSA timers run out, so that one case does not delay the next.
	lsaRest = 6 * time.Second
	// steadyService is how long a node must have served the clients before an outage counts as over.
	steadyService = time.Second
)

// timersLab measures the outages of the service atm, whose order is lb-bj-1, lb-bj-2 and lb-sh-1.
type timersLab struct {
	*banklab.Network

	t       *testing.T
	clients []*lab.Prober
	since   time.Time // The measurement covers what happens after this.
	repairs []func()
}

// timersCase is a series of changes. It returns when the clients have reached their last node.
type timersCase struct {
	name string
	run  func(*timersLab)
}

func timersCases() []timersCase {
	return []timersCase{
		{"a host that is silent for 1.2 s", func(l *timersLab) {
			l.dropPackets("lb-bj-1:eth1", "lb-bj-1:eth2")
			time.Sleep(1200 * time.Millisecond)
			l.repair()
			time.Sleep(lsaRest)
		}},
		{"a cut uplink just after the standby has withdrawn", func(l *timersLab) {
			l.drainAndReturn()
			l.awaitWithdrawal("lb-bj-2")
			l.since = time.Now()
			l.Cut("lb-bj-1:eth1")
			l.repairs = append(l.repairs, func() {
				l.Heal("lb-bj-1:eth1")
				l.Node("lb-bj-1").Must("ip", "route", "replace", "default", "via", "10.1.0.1")
			})
			l.awaitService("lb-bj-2", 0)
		}},
		{"a dead proxy while the branches remember the standby's withdrawal", func(l *timersLab) {
			// The hosts' timers start before those of the branches, as after any earlier flush.
			l.RestartFlushTimer(banklab.FlushTimer, banklab.Nodes()...)
			hostsExpireAt := time.Now().Add(banklab.FlushTimer)
			time.Sleep(banklab.FlushTimer / 4)
			l.drainAndReturn()
			l.awaitWithdrawal("lb-bj-2")
			l.RestartFlushTimer(banklab.FlushTimer, "branch-bj", "branch-sh")
			time.Sleep(time.Until(hostsExpireAt) + time.Second)
			l.ForgetFlushedLSAs(banklab.SiteRouters()...)
			l.killProxy("lb-bj-1", "lb-bj-2")
			time.Sleep(banklab.RejectedLSAWait)
		}},
		{"a drain and its return", (*timersLab).drainAndReturn},
		{"a dead proxy", func(l *timersLab) { l.killProxy("lb-bj-1", "lb-bj-2") }},
		{"a silent host", func(l *timersLab) { l.silence("lb-bj-1", "lb-bj-2") }},
		{"a lost site", func(l *timersLab) {
			l.repairs = append(l.repairs, func() { l.AwaitWAN("tor-bj") }, func() { l.AwaitWAN("tor-bj2") })
			l.dropPackets("tor-bj:near", "tor-bj2:near", "tor-bj:far", "tor-bj2:far", "tor-bj:sites", "tor-bj2:sites",
				"lb-bj-1:eth2", "lb-bj-2:eth2")
			l.awaitService("lb-sh-1", 0)
		}},
		{"a dead proxy just after an undrain", func(l *timersLab) {
			l.drainAndReturn()
			l.killProxy("lb-bj-1", "lb-bj-2")
		}},
		{"a silent host just after its takeover", func(l *timersLab) {
			l.silence("lb-bj-1", "lb-bj-2")
			l.silence("lb-bj-2", "lb-sh-1")
		}},
	}
}

// TestWhatFasterTimersBuy measures the clients' outages with FRR's default SPF and LSA timers on every router, and with
// the faster ones of the manual. Of two faults it measures the second. RHID_RUNS repeats it, and the regular expression
// RHID_CASES selects cases.
func TestWhatFasterTimersBuy(t *testing.T) {
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("RHID_RUNS"), "1"))
	if err != nil {
		t.Fatalf("RHID_RUNS: %v", err)
	}
	selected, err := regexp.Compile(os.Getenv("RHID_CASES"))
	if err != nil {
		t.Fatalf("RHID_CASES: %v", err)
	}
	cases := slices.DeleteFunc(timersCases(), func(c timersCase) bool { return !selected.MatchString(c.name) })
	l := startTimersLab(t)
	timers := []struct{ name, commands string }{
		{"default", "no timers throttle spf\nno timers throttle lsa all\nno timers lsa min-arrival"},
		{"faster", "timers throttle spf 0 50 1000\ntimers throttle lsa all 0\ntimers lsa min-arrival 0"},
	}
	for range runs {
		for _, c := range cases {
			for _, set := range timers {
				for _, router := range append(banklab.SiteRouters(), "branch-bj", "branch-sh") {
					l.Node(router).Must("vtysh", "-c", "configure\nrouter ospf\n"+set.commands)
				}
				pauses := lab.WatchPauses()
				outage := l.measure(c)
				t.Logf("%s, %s timers: %.2f s (the machine stalled for at most %v)",
					c.name, set.name, outage.Seconds(), pauses.Stop().Round(time.Millisecond))
			}
		}
	}
}

// startTimersLab shortens the hold-down and turns damping off, so that the faults can be repeated.
func startTimersLab(t *testing.T) *timersLab {
	t.Helper()
	network := banklab.StartDeployment(t, banklab.Deployment{Protocol: banklab.OSPF, NoMonitor: true, EditFiles: func(dir string) {
		path := filepath.Join(dir, "rhid.yaml")
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		edited := strings.ReplaceAll(string(text), "    order:", "    failback: {delay: 2s}\n    damping: {penalty: 0}\n    order:")
		if err := os.WriteFile(path, []byte(edited), 0o600); err != nil {
			t.Fatal(err)
		}
	}})
	network.Node("srv-bj").ServeBackend(9000)
	network.Node("srv-sh").ServeBackend(9000)
	return &timersLab{Network: network, t: t}
}

// measure runs a case and repairs its faults. It returns the sum of the outages at the branch that suffered more.
func (l *timersLab) measure(c timersCase) (longest time.Duration) {
	l.t.Helper()
	time.Sleep(lsaRest - steadyService)
	l.clients = nil
	for _, client := range []string{"client-bj", "client-sh"} {
		l.clients = append(l.clients, l.Node(client).Probe(atmVIP+":8001", 25*time.Millisecond))
	}
	l.awaitService("lb-bj-1", steadyService)
	l.since = time.Now()
	c.run(l)
	time.Sleep(steadyService)
	for _, client := range l.clients {
		client.Stop()
		var sum time.Duration
		for _, outage := range labcluster.Outages(attemptsSince(client, l.since)) {
			sum += outage.Length()
		}
		longest = max(longest, sum)
	}
	l.repair()
	l.Node("lb-sh-2").Rhid("failback") // Repeated faults would rule the node out.
	l.AwaitServicesAtHome()
	return longest
}

func (l *timersLab) repair() {
	for _, undo := range slices.Backward(l.repairs) {
		undo()
	}
	l.repairs = nil
}

func attemptsSince(client *lab.Prober, since time.Time) []lab.Attempt {
	return slices.DeleteFunc(client.Attempts(), func(a lab.Attempt) bool { return a.Start.Before(since) })
}

// awaitService waits until a node has served the new connections of both branches for some time.
func (l *timersLab) awaitService(node string, length time.Duration) {
	l.t.Helper()
	began := time.Now()
	for _, client := range l.clients {
		l.WaitFor("clients at "+node, time.Minute, func() bool {
			periods := labcluster.Periods(attemptsSince(client, began))
			return len(periods) > 0 && periods[len(periods)-1].Server == node && periods[len(periods)-1].Length() >= length
		})
	}
}

func (l *timersLab) drainAndReturn() {
	l.Node("lb-sh-2").Rhid("drain", "node:lb-bj-1")
	l.awaitService("lb-bj-2", lsaRest)
	l.Node("lb-sh-2").Rhid("undrain", "node:lb-bj-1")
	l.awaitService("lb-bj-1", 0)
}

func (l *timersLab) awaitWithdrawal(node string) {
	l.t.Helper()
	l.WaitFor("the withdrawal of "+node, time.Minute, func() bool {
		return l.Node(node).Must("ip", "route", "show", atmVIP, "proto", "151") == ""
	})
}

func (l *timersLab) killProxy(node, successor string) {
	l.since = time.Now()
	l.Node(node).KillAll("haproxy")
	l.repairs = append(l.repairs, func() { l.Node(node).Must("haproxy", "-D", "-f", "/etc/haproxy/haproxy.cfg") })
	l.awaitService(successor, 0)
}

func (l *timersLab) silence(node, successor string) {
	l.dropPackets(node+":eth1", node+":eth2")
	l.awaitService(successor, 0)
}

// dropPackets silences links, which keep their carrier.
func (l *timersLab) dropPackets(links ...string) {
	l.since = time.Now()
	for _, link := range links {
		l.Blackhole(link)
		l.repairs = append(l.repairs, func() { l.Unblackhole(link) })
	}
}
