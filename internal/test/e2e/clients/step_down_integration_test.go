//go:build integration

package clients

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// awaitStandbyWithoutAlarm waits until the hosts, by default both, see a standby and have no alarm.
func (p *pair) awaitStandbyWithoutAlarm(hosts ...*lab.Node) {
	p.t.Helper()
	p.Await("a standby and no alarm", patience, func(s control.Status) bool {
		return s.Services[0].Standbys == 1 && len(s.Alarms) == 0
	}, hosts...)
}

func TestPortClosedEverywhereCountsAgainstNoNode(t *testing.T) {
	t.Parallel()
	type closure struct {
		begin  func(*pair) (reopen func())
		length time.Duration
		design design
	}
	atRouter := func(match string) func(*pair) func() {
		return func(p *pair) func() { return filter("forward", match+" drop", p.router) }
	}
	hostsDropSYNs := func(p *pair) func() {
		return filter("input", toVIP+" tcp dport { 443, 8583 } tcp flags & (syn | ack) == syn drop", p.hosts()...)
	}
	runLabs(t, map[string]closure{
		"one port": {atRouter(toVIP + " tcp dport 8583"), 15 * time.Second, design{}},
		// Standby probes would show that every host drops the SYNs, and no node would step down.
		"SYNs for a moment": {hostsDropSYNs, 3500 * time.Millisecond, design{noStandbyProbes: true}},
	}, func(t *testing.T, c closure) {
		p := startPair(t, c.design)
		p.busyTerminals(firstPort)
		p.busyTerminals(secondPort)
		prober := p.newConnections(secondPort, 20)
		reopen := c.begin(p)
		if alarms := p.observe(c.length); !slices.Contains(alarms, control.AlarmSteppedDown) {
			t.Fatalf("no node has stepped down, so the lab shows nothing; the alarms were %q", alarms)
		}
		reopen()
		served := prober.Result().OK
		p.WaitFor("a served connection", patience, func() bool { return prober.Result().OK > served })
		history := p.routeHistory()
		t.Logf("the route led to %q", history)
		p.awaitStandbyWithoutAlarm()
		p.observe(aftermath)
		p.wantRouteHistory(history...) // the fail-back delay has not passed
	})
}

// useCheck replaces the service's health check on both nodes.
func (p *pair) useCheck(check string) {
	p.t.Helper()
	line := regexp.MustCompile(`(?m)^    check: .*$`)
	for _, n := range p.hosts() {
		config := n.Must("cat", configFile)
		if !line.MatchString(config) {
			p.t.Fatalf("the service has no check:\n%s", config)
		}
		n.WriteFile(configFile, line.ReplaceAllString(config, "    check: "+check))
		n.Rhid("reload")
	}
	p.awaitSteadyState()
}

func TestProxyRestartLeavesNoStepDown(t *testing.T) {
	t.Parallel()
	const check = "type: haproxy, socket: /run/haproxy.sock, backend: servers, min_servers: 1, watch_maxconn: true"
	type restart struct {
		check  string
		length time.Duration
	}
	runLabs(t, map[string]restart{
		"production check": {"{" + check + "}", 2600 * time.Millisecond},
		"slow check":       {"{" + check + ", interval: 10s}", 8 * time.Second},
	}, func(t *testing.T, r restart) {
		p := startPair(t, design{serviceKeys: []string{"failback: {mode: manual}"}})
		p.useCheck(r.check)
		p.newConnections(firstPort, 20)
		history := []string{"lb-1"}
		for range 2 {
			p.lb1.Must("sh", "-c", "kill $(cat /run/haproxy.pid) && rm /run/haproxy.pid")
			t.Logf("alarms during the restart: %q", p.observe(r.length))
			p.startHAProxy(p.lb1, "::")
			p.awaitStandbyWithoutAlarm()
			p.observe(aftermath)
			history = append(history, "lb-2")
			p.wantRouteHistory(history...)

			p.lb1.Rhid("failback", "web", "--wait", "30s")
			p.awaitSteadyState()
			history = append(history, planned("lb-1"))
		}
		p.wantRouteHistory(history...)
	})
}
