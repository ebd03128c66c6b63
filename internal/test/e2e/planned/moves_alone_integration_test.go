//go:build integration

// Package planned_test counts the connections that planned moves cost, behind two routers in each site.
package planned_test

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

	"rhid/internal/api/control"
	"rhid/internal/test/banklab"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	service  = "atm"
	prefix   = "10.255.0.10/32"
	address  = "10.255.0.10:8001"
	mainNode = "lb-bj-1"
	// moveLimit allows for a handover that gets no proof, and ends after convergence_time.
	moveLimit = time.Minute
)

// TestPlannedMovesLoseNoConnection makes each kind of planned move and its return, while each branch opens
// 100 connections a second. RHID_RUNS is the number of drains of a node, and of a site.
func TestPlannedMovesLoseNoConnection(t *testing.T) {
	runs, err := strconv.Atoi(cmp.Or(os.Getenv("RHID_RUNS"), "2"))
	if err != nil || runs < 1 {
		t.Fatalf("RHID_RUNS is %q; set it to a whole number of at least 1", os.Getenv("RHID_RUNS"))
	}
	for _, protocol := range []banklab.Protocol{banklab.BGP, banklab.OSPF} {
		t.Run(string(protocol), func(t *testing.T) {
			b := startBank(t, protocol)
			t.Run("node", func(t *testing.T) { b.drain(t, "node:"+mainNode, "lb-bj-2", runs) })
			t.Run("site", func(t *testing.T) { b.drain(t, "site:beijing", "lb-sh-1", runs) })
			t.Run("switch", b.switchSites)
			t.Run("restart", b.restartDaemon)
			t.Run("drill", b.drill)
		})
	}
}

type bank struct {
	*banklab.Network

	operator *lab.Node // takes the commands
	fibs     map[string]*lab.FIBWatch
}

func startBank(t *testing.T, protocol banklab.Protocol) *bank {
	t.Helper()
	network := banklab.StartDeployment(t, banklab.Deployment{Protocol: protocol, NoMonitor: true})
	b := &bank{Network: network, operator: network.Node("lb-sh-2"), fibs: map[string]*lab.FIBWatch{}}
	for _, router := range append(banklab.SiteRouters(), "branch-bj", "branch-sh") {
		b.fibs[router] = b.Node(router).WatchFIB(prefix)
	}
	return b
}

func (b *bank) drain(t *testing.T, subject, successor string, runs int) {
	t.Helper()
	for range runs {
		b.expectNoLoss(t, successor, b.command("drain", subject))
		b.expectNoLoss(t, mainNode, b.command("undrain", subject))
	}
}

func (b *bank) switchSites(t *testing.T) {
	b.expectNoLoss(t, "lb-sh-1", b.command("switch", service, "--to", "lb-sh-1"))
	b.expectNoLoss(t, mainNode, b.command("switch", service, "--auto"))
}

// restartDaemon stops the daemon without a drain, once with a successor in its own site, and once with one in the other.
func (b *bank) restartDaemon(t *testing.T) {
	node := b.Node(mainNode)
	restart := func(successor string) {
		b.expectNoLoss(t, successor, func() {
			node.SignalAll("rhid", syscall.SIGTERM)
			b.WaitFor("the daemon's exit", moveLimit, func() bool { return len(node.Pids("rhid")) == 0 })
		})
		b.expectNoLoss(t, mainNode, func() {
			node.Must("sh", "-c", "setsid --fork rhid run </dev/null >>/var/log/rhid.log 2>&1")
			b.WaitFor("the fail-back", moveLimit, func() bool {
				_, err := node.Run("rhid", "failback", "--wait", "10s") // It is refused until the daemon is ready.
				return err == nil && b.runsOn(mainNode)
			})
		})
	}
	restart("lb-bj-2")
	b.command("drain", "node:lb-bj-2")()
	restart("lb-sh-1")
	b.command("undrain", "node:lb-bj-2")()
}

// drill judges only the return. A drill begins with a simulated failure, which costs what a real one would.
func (b *bank) drill(t *testing.T) {
	b.measure(t, "lb-sh-1", func() {
		b.operator.Start("drill", "rhid", "drill", "site:beijing", "--why", "test")
	})
	b.expectNoLoss(t, mainNode, func() { b.operator.Rhid("drill", "stop") })
}

func (b *bank) command(args ...string) func() {
	return func() { b.operator.Rhid(append(args, "--wait", moveLimit.String())...) }
}

func (b *bank) expectNoLoss(t *testing.T, successor string, move func()) {
	t.Helper()
	if harmed := b.measure(t, successor, move); len(harmed) > 0 {
		t.Errorf("the move to %s harmed %d connections:\n%s", successor, len(harmed), b.timeline(harmed))
	}
}

// measure makes a move, and returns the connections that failed or had to repeat their SYN.
// A router limits its ICMP errors, so a loop may only show as such a repetition.
func (b *bank) measure(t *testing.T, successor string, move func()) (harmed []lab.Attempt) {
	t.Helper()
	for _, fib := range b.fibs {
		fib.Reset()
	}
	var probers []*lab.Prober
	for _, client := range []string{"client-bj", "client-sh"} {
		probers = append(probers, b.Node(client).ProbeHTTP(address, 10*time.Millisecond))
	}
	began := time.Now()
	move()
	b.WaitFor(service+" on "+successor, moveLimit, func() bool { return b.runsOn(successor) })
	for _, prober := range probers {
		b.WaitFor("an answer through "+successor, moveLimit, func() bool {
			attempts := prober.Attempts()
			return len(attempts) > 0 && strings.HasSuffix(attempts[len(attempts)-1].Who, successor)
		})
	}
	took := time.Since(began)
	var served, lost int
	for _, prober := range probers {
		result := prober.Stop()
		served += result.OK
		lost += result.Failed
		for _, a := range prober.Attempts() {
			if a.Error != "" || (a.Resent > 0 && a.Took >= time.Second) {
				harmed = append(harmed, a)
			}
		}
	}
	t.Logf("to %s in %.1f s: %d connections, %d lost, %d delayed", successor, took.Seconds(), served+lost, lost, len(harmed)-lost)
	return harmed
}

// runsOn reports that one node alone announces the service, and that no service is being handed over.
func (b *bank) runsOn(node string) bool {
	status, answered := labcluster.TryStatus(b.operator)
	return answered && !slices.ContainsFunc(status.Services, func(s control.Service) bool {
		isElsewhere := len(s.Holders) != 1 || s.Holders[0].Node != node
		return len(s.Handovers) > 0 || (s.Name == service && isElsewhere)
	})
}

// timeline lists the harmed connections among the changes of the routers' next hops, which shows a loop.
func (b *bank) timeline(harmed []lab.Attempt) string {
	const clock = "15:04:05.000"
	var lines []string
	for _, a := range harmed {
		lines = append(lines, fmt.Sprintf("%s a connection: %s", a.Start.Format(clock), cmp.Or(string(a.Error), "delayed")))
	}
	for router, fib := range b.fibs {
		for _, event := range fib.Events() {
			line := fmt.Sprintf("%s %s: %s", event.At.Format(clock), router, event.Kind)
			for _, hop := range event.Hops {
				line += fmt.Sprintf(" %s (%s)", hop.Via, hop.Dev)
			}
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}
