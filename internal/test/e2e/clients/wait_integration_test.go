//go:build integration

package clients

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

func quickFailback() design {
	return design{serviceKeys: []string{"failback: {mode: auto, delay: 1s}"}}
}

// wantCommand runs a rhid command, and checks its exit status and that its output matches a pattern.
func (p *pair) wantCommand(n *lab.Node, command, status, pattern string) {
	p.t.Helper()
	out := n.Must("sh", "-c", "rhid "+command+" 2>&1; echo exit $?")
	p.t.Logf("%s# rhid %s\n%s", n.Name, command, out)
	unwrapped := strings.Join(strings.Fields(out), " ")
	if !strings.HasSuffix(unwrapped, "exit "+status) || !regexp.MustCompile(pattern).MatchString(unwrapped) {
		p.t.Fatalf("want exit %s and %q", status, pattern)
	}
}

func TestWaitFailsIfTheMoveIsUndone(t *testing.T) {
	t.Parallel()
	p := startPair(t, quickFailback())
	p.newConnections(firstPort, 20)
	repair := filter("input", toVIP+" drop", p.lb1)
	p.awaitRoute(p.lb2)
	p.awaitAlarm(control.AlarmSteppedDown)

	for _, n := range p.hosts() { // the second command starts from what the first has left
		p.wantCommand(n, "failback --wait 45s", "1", `not done.* web: `)
		p.WaitFor("the route to lb-2", patience, func() bool { return nextHops(p.router.Kernel(vip+"/32")) == "lb-2" })
	}
	repair()
	p.wantCommand(p.lb2, "failback --wait 45s", "0", `announced by lb-1 verified: service probes`)
	p.awaitSteadyState()
}

func TestServedClientsProveADrain(t *testing.T) {
	t.Parallel()
	p := startPair(t, quickFailback())
	admitOnlyClients(p.lb2)
	p.newConnections(firstPort, 10)
	p.newConnections(secondPort, 10)
	for range 2 {
		p.wantCommand(p.lb1, "drain node:lb-1 --wait 40s", "0", `safe to stop web: announced by lb-2 verified: 1 service, by served clients`)
		p.wantCommand(p.lb1, "explain web", "0", `clients of port 443 are served at lb-2`)
		p.wantCommand(p.lb1, "undrain node:lb-1 --wait 40s", "0", `announced by lb-1 verified: `)
	}
	p.wantRouteHistory("lb-1", planned("lb-2"), planned("lb-1"), planned("lb-2"), planned("lb-1"))
}

func TestSharedFaultIsOneProblem(t *testing.T) {
	t.Parallel()
	p := startPair(t, neverFailBack())
	p.newConnections(firstPort, 20)
	p.newConnections(secondPort, 20)
	filter("input", toPorts+" drop", p.hosts()...)
	p.Await("advice about the firewall of both nodes", patience, func(status control.Status) bool {
		groups := control.GroupAlarms(status.Alarms, status.Node)
		searchHasEnded := len(groups) == 1 && groups[0].Code == control.AlarmClientsFailing
		return searchHasEnded && groups[0].Cause == alarm.CauseHostFirewall && len(groups[0].FailedNodes()) == 2
	}, p.lb1)
	const advice = `Advice: .*firewall`
	p.wantCommand(p.lb1, "status", "1", `is down; .* 1 alarm .*ALARM clients-failing .*`+advice)
	p.wantCommand(p.lb1, "explain web", "0", `web is down.*`+advice)
	p.wantCommand(p.lb1, "doctor", "1", `PROBLEM clients-failing .*`+advice+`.* 1 problem,`)
}

func TestLostAddressIsOneProblem(t *testing.T) {
	t.Parallel()
	p := startPair(t, neverFailBack())
	p.lb2.Must("ip", "-4", "address", "flush", "to", lb2Address)
	p.Await("the isolation and its cause", patience, func(s control.Status) bool {
		return slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool {
			return a.Code == control.AlarmIsolated && a.Follows == "host "+control.HostNodeAddress
		})
	}, p.lb2)
	p.wantCommand(p.lb2, "status", "1", `ALARM host node-address .*no longer has 10.1.0.12`)
	p.wantCommand(p.lb2, "doctor", "1", `PROBLEM node-address on lb-2`)
	if out := p.lb2.Must("sh", "-c", "rhid status; rhid doctor; true"); strings.Contains(out, "7946") {
		t.Errorf("the operator is sent to the gossip port:\n%s", out)
	}
}
