//go:build integration

package clients

import (
	"errors"
	"net/netip"
	"os/exec"
	"regexp"
	"slices"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// aftermath is long enough for a second move: it exceeds the default cluster.loss_time.
const aftermath = 3 * time.Second

// runLabs runs a parallel subtest for each variant.
func runLabs[V any](t *testing.T, variants map[string]V, run func(*testing.T, V)) {
	t.Helper()
	for name, v := range variants {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run(t, v)
		})
	}
}

// awaitServed returns the time from an event until a node has served a new connection, after which no outage came.
// It stops the prober.
func (p *pair) awaitServed(prober *lab.Prober, by *lab.Node, event time.Time) time.Duration {
	p.t.Helper()
	served := func(a lab.Attempt) bool { return a.Who == by.Name && a.Start.After(event) }
	p.WaitFor("a new connection through "+by.Name, patience, func() bool { return slices.ContainsFunc(prober.Attempts(), served) })
	time.Sleep(aftermath)
	prober.Stop()
	periods := labcluster.Periods(prober.Attempts())
	last := periods[len(periods)-1]
	first := slices.IndexFunc(last.Attempts, served)
	if last.IsOutage() || first < 0 {
		p.t.Fatalf("new connections fail again: %+v; the route led to %q", prober.Result(), p.routeHistory())
	}
	return last.Attempts[first].Start.Add(last.Attempts[first].Took).Sub(event)
}

// wantFailover requires that lb2 serves new connections after a fault, with one move. It returns how long that took.
func (p *pair) wantFailover(address string, fault func(*pair)) time.Duration {
	p.t.Helper()
	prober := p.newConnections(address, 20)
	p.wantNoMove()
	fault(p)
	took := p.awaitServed(prober, p.lb2, time.Now())
	p.wantRouteHistory("lb-1", "lb-2")
	return took
}

func TestFailingClientsAreReportedWhereNoMoveHelps(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{})
	defer busy(p)()
	defer p.unharmedTerminals(p.busyTerminals(secondPort))()
	p.newConnections(secondPort, 20)
	closeSecondPort(p.lb2, p.lb1)

	alarm := p.awaitAlarm("clients-failing")
	t.Logf("alarm: %s", alarm.Detail)
	if severity := control.Severity(alarm.Code); severity != "critical" {
		t.Errorf("the alarm's severity is %s, want critical", severity)
	}
	time.Sleep(aftermath)
	evidence := regexp.MustCompile(`port 8583[^:]*: 0 of \d+ new connections completed in [\d.]+ ?s; \d+ old ones work`)
	lineBreaks := regexp.MustCompile(`\n[ |]*`)
	status, _ := p.lb1.Run("rhid", "status") // exits 1 with an alarm
	for source, text := range map[string]string{
		"the alarm":    alarm.Detail,
		"rhid status":  status,
		"rhid explain": p.lb1.Rhid("explain", "web"),
		"the journal":  p.lb1.Rhid("audit", "show"),
	} {
		if !evidence.MatchString(lineBreaks.ReplaceAllString(text, " ")) {
			t.Errorf("%s does not match %q:\n%s", source, evidence, text)
		}
	}
	p.wantNoMove()
}

func TestTerminalsReconnectAfterBlackHole(t *testing.T) {
	t.Parallel()
	runLabs(t, map[string]func(*pair){"host": hostDropsVIP, "router": routerDropsVIP}, func(t *testing.T, fault func(*pair)) {
		p := startPair(t, design{})
		terminals := p.busyTerminals(firstPort)
		p.WaitFor("answered requests", patience, func() bool { return terminals.Result().Requests >= 5*terminalCount })
		fault(p)
		p.awaitRoute(p.lb2) // an earlier attempt would give rhid a failed handshake to see
		if got := p.client.CountNewConnections(firstPort, terminalCount); got[p.lb2.Name] != terminalCount {
			t.Errorf("the terminals reconnected to %v, want lb-2", got)
		}
		time.Sleep(aftermath)
		p.wantRouteHistory("lb-1", "lb-2")
	})
}

func TestFirstIgnoredClientDecides(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{})
	p.client.StartTerminals(firstPort, lab.TerminalOptions{Held: terminalCount, Idle: terminalCount})
	hostDropsVIP(p)
	p.awaitAlarm(control.AlarmProbesFiltered)
	p.wantNoMove()

	const beforeRetransmission = 100 * time.Millisecond
	began := time.Now()
	if conn, err := p.client.Dial(netip.MustParseAddrPort(firstPort), beforeRetransmission); err == nil {
		conn.Close()
		t.Fatal("the black hole has accepted a connection")
	}
	t.Logf("moved %v after the only SYN", p.awaitRoute(p.lb2).Sub(began).Round(10*time.Millisecond))
	time.Sleep(aftermath)
	p.wantRouteHistory("lb-1", "lb-2")
}

func TestActiveMemberWithdrawsFromBlackHole(t *testing.T) {
	t.Parallel()
	faults := map[string]func(*pair){"port": hostDropsPorts, "router": routerDropsVIP}
	runLabs(t, faults, func(t *testing.T, fault func(*pair)) {
		p := startPair(t, design{activeBoth: true})
		terminals := p.busyTerminals(firstPort)
		prober := p.newConnections(firstPort, 20)
		p.WaitFor("connections through both nodes", patience, func() bool { return len(prober.Result().Who) == 2 })
		fault(p)
		p.wantUnverifiedUntilWithdrawal()
		p.awaitServed(prober, p.lb2, time.Now())
		p.wantRouteHistory("lb-1+lb-2", "lb-2")
		if result := terminals.Result(); slices.ContainsFunc(result.Lost, func(b lab.Break) bool { return b.Who == p.lb2.Name }) {
			t.Errorf("the healthy member lost terminals: %s", result)
		}
	})
}

// wantUnverifiedUntilWithdrawal requires that neither node calls the service verified by the time that the route changes.
func (p *pair) wantUnverifiedUntilWithdrawal() {
	p.t.Helper()
	var last, current [2]control.Verification
	_, withdrawn := lab.Poll(8*time.Second, func() bool {
		last = current
		for i, n := range p.hosts() {
			current[i] = p.Status(n).Services[0].Verified
		}
		return len(p.routeHistory()) > 1
	})
	if slices.Contains(last[:], control.ServiceVerified) {
		p.t.Errorf("with a black hole in the route, the nodes report the verification %q", last)
	}
	if !withdrawn {
		p.t.Fatal("the member does not withdraw")
	}
}

func TestSYNProxyOnGatewayHidesNoBlackHole(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{synProxy: func(p *pair) { installSYNProxy("forward", p.router) }})
	p.busyTerminals(firstPort)
	p.wantFailover(firstPort, hostDropsVIP)
}

func TestDrainBehindSYNProxyToNodeWithoutListenerFails(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{synProxy: func(p *pair) { installSYNProxy("input", p.hosts()...) }})
	p.startHAProxy(p.lb2, lb2Address) // its health check still passes
	prober := p.newConnections(firstPort, 20)
	began := time.Now()
	out, err := p.lb1.Run("rhid", "drain", "node:lb-1", "--wait", "10s")
	if exit := new(exec.ExitError); !errors.As(err, &exit) || exit.ExitCode() != 1 {
		t.Fatalf("want the drain to exit with status 1, got %v:\n%s", err, out)
	}
	t.Logf("the drain failed after %v: %v", time.Since(began).Round(10*time.Millisecond), err)
	p.awaitServed(prober, p.lb1, time.Now())
	t.Logf("outage of %v", failedFor(prober).Round(10*time.Millisecond))

	// The move ends as soon as lb-2 notices that it has no listener, which may be before lb-1 has lowered its route.
	stages := [][]string{
		{"lb-1"},
		{"lb-1", "lb-1+lb-2", "lb-1"},
		{"lb-1", "lb-1+lb-2", "lb-2", "lb-1"},
		{"lb-1", "lb-2", "lb-1"},
	}
	got := p.routeHistory()
	if !slices.ContainsFunc(stages, func(stage []string) bool { return slices.Equal(got, stage) }) {
		t.Errorf("the route led to %q, want one of %q", got, stages)
	}
}
