//go:build integration

package clients

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// removePorts reloads every node with a file that lists no port, and waits until the service is unverified for that reason.
func (p *pair) removePorts() {
	p.t.Helper()
	for _, n := range p.hosts() {
		n.WriteFile(configFile, regexp.MustCompile(`(?m)^ +ports: .*\n`).ReplaceAllString(n.Must("cat", configFile), ""))
		n.Rhid("reload")
	}
	p.awaitOnlyRoute()
}

func (p *pair) awaitOnlyRoute() {
	p.t.Helper()
	for _, n := range p.hosts() {
		p.Await("a service that is unverified for lack of ports, and no alarm", patience, func(s control.Status) bool {
			web := s.Services[0]
			return web.State == control.StateUnverified && strings.Contains(web.Summary, "udp_ports") && len(s.Alarms) == 0
		}, n)
	}
}

// HAProxy listens on all addresses here, so only the served clients show which of its ports belong to the service.
func TestDroppedPortPagesWithoutListedPorts(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{scraped: true})
	p.removePorts()
	for _, command := range []string{"rhid config check", "rhid doctor", "rhid plan --fail node:lb-1"} {
		if out, _ := p.lb1.Run("sh", "-c", command+" 2>&1"); !strings.Contains(out, "udp_ports") { // Only the text matters.
			t.Errorf("%s does not name the key:\n%s", command, out)
		}
	}
	client := p.newConnections(firstPort, 20)
	undo := filter("input", toVIP+" tcp dport 8583 drop", p.lb1)
	stranger := p.client.Probe(secondPort, 200*time.Millisecond)
	paging := p.startPrometheus()
	p.observe(8 * time.Second)
	p.awaitOnlyRoute()
	if alarms := p.Status(p.lb1).Alarms; len(alarms) > 0 || paging() != "" {
		t.Fatalf("a stranger at a port that has never served raises %+v", alarms)
	}
	stranger.Stop()
	undo()

	began := time.Now()
	undo = filter("input", toPorts+" drop", p.lb1)
	detail := p.awaitAlarm(control.AlarmClientsFailing).Detail
	t.Logf("alarm after %v: %s", time.Since(began), detail)
	p.WaitFor("a page from Prometheus", patience, func() bool { return strings.Contains(paging(), "RhidClientsFailing") })
	t.Logf("Prometheus paged after %v", time.Since(began))
	if state := p.Status(p.lb2).Services[0].State; state != control.StateDown {
		t.Errorf("the service is %s, want down", state)
	}
	undo()
	p.awaitOnlyRoute()
	p.observe(aftermath)
	client.Stop()
	seen := failedFor(client)
	reported := time.Duration(p.availability(began).OutageSeconds * float64(time.Second))
	t.Logf("the client failed for %v, the report says %v", seen, reported)
	if (seen - reported).Abs() > seen/5 {
		t.Errorf("they differ by more than a fifth: %+v", p.availability(began))
	}
	p.wantRouteHistory("lb-1")

	out := p.lb1.Rhid("drain", "node:lb-1", "--wait", "30s")
	if !strings.Contains(out, "unverified: web: no standby; the route leads to lb-2") {
		t.Errorf("the drain does not say what it has proved:\n%s", out)
	}
}

func TestLinkThatLosesLargePacketsIsOneWarning(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{withSpare: true, notified: true, serviceKeys: []string{"keep_connections: true"}})
	// The length of an outgoing packet includes Ethernet's header.
	p.router.Must("nft", `table netdev narrow {
		chain in { type filter hook ingress device eth1 priority 0; meta length > 1450 drop; }
		chain out { type filter hook egress device eth1 priority 0; meta length > 1464 drop; }; }`)
	for _, n := range p.hosts() {
		p.Await("every node's alarm", 2*patience, func(s control.Status) bool { return len(s.Alarms) >= len(p.hosts()) }, n)
		groups := control.GroupAlarms(p.Status(n).Alarms, n.Name)
		if len(groups) != 1 || groups[0].AffectedNode != "lb-1" || !strings.Contains(groups[0].Details(), "the clients of lb-1 may fail") {
			t.Errorf("%s: want one warning about the clients of lb-1, got %+v", n.Name, groups)
		}
	}
	out, _ := p.lb2.Run("sh", "-c", "rhid status; rhid doctor") // Both exit with 1.
	t.Log(out)
	p.WaitFor("a notification", 2*patience, func() bool { return len(p.warnings()) > 0 })
	p.observe(aftermath)
	t.Log(listNotifications(p.notifications()))
	if len(p.warnings()) != 1 || len(p.pages()) > 0 {
		t.Error("want one warning, and no page")
	}
	p.router.Must("nft", "delete table netdev narrow")
	p.Await("the alarm's end", patience, func(s control.Status) bool {
		return !slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool { return a.Code == "mtu" })
	}, p.lb2)
	p.WaitFor("the notification of its end", patience, func() bool { return len(p.notifications()) == 2 })
	p.wantRouteHistory("lb-1")
}
