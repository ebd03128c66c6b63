//go:build integration

package wan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/services"
)

// startServing returns a network at rest, in which a1 serves the branch.
func startServing(t *testing.T, d *design) *network {
	t.Helper()
	n := startNetwork(t, d)
	n.startCluster()
	n.awaitSteadyState()
	return n
}

// startCluster starts rhid and the branch clients.
func (n *network) startCluster() {
	n.t.Helper()
	key := n.Node("a1").Rhid("keys", "generate")
	for _, host := range hosts() {
		node := n.Node(host)
		node.WriteFile("/tmp/rhid.yaml", render(n.t, "rhid.yaml", device{n.design, host}))
		node.WriteFile("/tmp/gossip.keys", key)
		node.Must("chmod", "600", "/tmp/gossip.keys")
	}
	for _, host := range hosts() {
		n.daemons[host] = n.Node(host).Start("rhid", "/usr/bin/rhid", "run", "--config", "/tmp/rhid.yaml")
	}
	n.startClients()
}

// awaitSteadyState waits for the end of the cold start, and forgets what was observed during it.
func (n *network) awaitSteadyState() {
	n.t.Helper()
	rest := 3 * time.Second // until then, a node that loses a peer listens as after its boot
	if n.design.UsesOSPF() {
		rest = 6 * time.Second // MinLSInterval would delay the next change
	}
	n.awaitRoute("router-b", vip4)
	n.awaitRoute("router-b", vip6)
	var since time.Time
	n.WaitFor("a1 active, all nodes ready and no alarm", waitLimit(), func() bool {
		ready := n.monitor.nodesWhere(func(s *control.Status) bool { return s.Services[0].Fitness == services.Ready && len(s.Alarms) == 0 })
		steady := len(ready) == len(hosts()) && n.announcesAlone("a1")
		if !steady || since.IsZero() {
			since = time.Now()
		}
		return time.Since(since) > rest
	})
	n.awaitServedBy("a1")
	n.startMeasurement("a1")
	n.monitor.reset()
}

// startMeasurement forgets the earlier requests. It begins with an answer from a host.
func (n *network) startMeasurement(host string) {
	n.t.Helper()
	n.measuredFrom = time.Now()
	n.awaitServedBy(host)
}

func (n *network) announcesAlone(host string) bool {
	return slices.Equal(n.monitor.nodesWhere(isAnnouncing), []string{host})
}

// awaitActive waits until a host serves the branch and all others have withdrawn.
func (n *network) awaitActive(host string) {
	n.t.Helper()
	n.WaitFor(host+" as the only announcer", waitLimit(), func() bool { return n.announcesAlone(host) })
	n.awaitServedBy(host)
}

// command runs an operator's rhid command on b2.
func (n *network) command(args ...string) error {
	n.monitor.record("operator", strings.Join(args, " "))
	out, err := n.Node("b2").RunContext(n.t.Context(), append([]string{"rhid"}, args...)...)
	n.monitor.record("operator", fmt.Sprintf("output %q, error %v", out, err))
	return err
}

func (n *network) mustCommand(args ...string) {
	n.t.Helper()
	if err := n.command(args...); err != nil {
		n.t.Fatal(err)
	}
}

// drain returns when rhid says that the target is safe to stop.
func (n *network) drain(target string) {
	n.t.Helper()
	began := time.Now()
	n.mustCommand("drain", target, "--wait", waitLimit().String())
	n.t.Logf("drain of %s: %.1f s", target, time.Since(began).Seconds())
}

// observe lets the clients and the monitor run through a time in which nothing may happen.
func (n *network) observe(window time.Duration) { <-time.After(window) }

// hasAlarm reports whether any node has an alarm with one of the codes now.
func (n *network) hasAlarm(codes ...string) bool {
	matches := func(a control.Alarm) bool { return slices.Contains(codes, a.Code) }
	return len(n.monitor.nodesWhere(func(s *control.Status) bool { return slices.ContainsFunc(s.Alarms, matches) })) > 0
}

func (n *network) awaitAlarm(codes ...string) {
	n.t.Helper()
	n.WaitFor("the alarm "+strings.Join(codes, " or "), waitLimit(), func() bool { return n.hasAlarm(codes...) })
}

// expectLastingAlarm waits for one of the alarms and checks that one stays raised throughout a window.
func (n *network) expectLastingAlarm(window time.Duration, codes ...string) {
	n.t.Helper()
	n.awaitAlarm(codes...)
	if after, cleared := lab.Poll(window, func() bool { return !n.hasAlarm(codes...) }); cleared {
		n.t.Errorf("the alarm %v cleared after %v, although the fault remains", codes, after)
	}
}

func (n *network) awaitAlarmsCleared() {
	n.t.Helper()
	n.WaitFor("all alarms cleared", waitLimit(), func() bool {
		return len(n.monitor.nodesWhere(func(s *control.Status) bool { return len(s.Alarms) > 0 })) == 0
	})
}

// expectUndisturbed checks that since the steady state the service has moved along exactly
// this sequence of hosts, with no outage, no alarm and no other announcement.
func (n *network) expectUndisturbed(sequence ...string) {
	n.t.Helper()
	n.expectOutage(0)
	n.expectServers(sequence...)
	announcers, alarms := n.monitor.history()
	if !slices.Equal(announcers, sequence[1:]) {
		n.t.Errorf("new announcements came from %v, want %v", announcers, sequence[1:])
	}
	if len(alarms) > 0 {
		n.t.Errorf("false alarms: %v", alarms)
	}
}
