//go:build integration

package hosts

import (
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/test/lab"
	"rhid/services"
)

const (
	closePort  = `nft 'table inet closed { chain input { type filter hook input priority 0; tcp dport 9100 drop; }; }'`
	reopenPort = "nft delete table inet closed"

	// listKernelObjects prints what standby probes may put into the kernel.
	listKernelObjects = "nft list tables; ip rule; ip -6 rule; ip route show table all | grep 'table 7847' || true"
)

// waitReadiness waits for at most a minute until lb1 reports a verdict on the standby of atm.
func (p *pair) waitReadiness(state control.ReadinessState, reason string) {
	p.t.Helper()
	var last []control.Readiness
	if _, ok := lab.Poll(time.Minute, func() bool {
		time.Sleep(200 * time.Millisecond)
		last = p.MustStatus(p.lb1).Services[0].Readiness
		return len(last) == 1 && last[0].State == state && last[0].Reason == reason
	}); !ok {
		p.t.Fatalf("want the standby %s (%s), got %+v", state, reason, last)
	}
}

// keepReadiness requires that the standby's state does not change until a condition holds.
func (p *pair) keepReadiness(state control.ReadinessState, until func() bool) {
	p.t.Helper()
	p.WaitFor("the end of the observation", patience, func() bool {
		time.Sleep(200 * time.Millisecond)
		if got := p.MustStatus(p.lb1).Services[0].Readiness[0]; got.State != state {
			p.t.Fatalf("want the standby still %s, got %+v", state, got)
		}
		return until()
	})
}

func TestAllowListLeavesStandbyUntested(t *testing.T) {
	t.Parallel()
	p := prepare(t, "", "").start()
	p.waitReadiness(control.StandbyReady, "")
	terminals := p.Node("client").StartTerminals(service4, lab.TerminalOptions{Held: 3, RequestEvery: 200 * time.Millisecond})
	for _, n := range p.Hosts {
		shell(n, strings.Replace(closePort, "tcp dport", "ip saddr != 10.2.0.0/24 tcp dport", 1))
	}
	p.waitReadiness(control.StandbyUntested, "host-firewall")
	began := time.Now()
	p.keepReadiness(control.StandbyUntested, func() bool { return time.Since(began) > timing.StandbyComparison+5*time.Second })
	if result := terminals.Stop(); result.Losses() > 0 {
		t.Error(result)
	}
}

// A rule about local addresses would pass the probe, and drop the clients after a takeover.
func TestStandbyIsNotGuessedReady(t *testing.T) {
	t.Parallel()
	p := prepare(t, "", "").start()
	const byType = " INPUT -p tcp --dport 9100 -m addrtype --dst-type LOCAL -j DROP"
	for _, c := range []struct{ cause, undo, reason string }{
		{strings.Replace(closePort, "tcp dport", "fib daddr type local tcp dport", 1), reopenPort, "address-type"},
		{"iptables-legacy -A" + byType, "iptables-legacy -D" + byType, "address-type"},
		{"iptables-nft -A" + byType, "iptables-nft -D" + byType, "address-type"},
		{`nft 'table netdev closed { chain in { type filter hook ingress device eth1 priority 0; tcp dport 9100 drop; }; }'`,
			"nft delete table netdev closed", "lost"},
	} {
		shell(p.lb2, c.cause+"; rhid reload")
		p.waitReadiness(control.StandbyUntested, c.reason)
		shell(p.lb2, c.undo+"; rhid reload")
		p.waitReadiness(control.StandbyReady, "")
	}
	shell(p.lb1, "ip route add 10.1.0.2 via 10.1.0.254")
	p.waitReadiness(control.StandbyUntested, "no-peer")
}

// The standby is tested beside keep_connections and firewalld. Where the host prevents that, doctor says why, and its advice helps.
func TestUntestedStandbyGivesItsReason(t *testing.T) {
	t.Parallel()
	p := prepare(t, keepConnections, "").start()
	p.waitReadiness(control.StandbyReady, "")
	change := func(script string) { shell(p.lb2, script+"; rhid reload") } // A reload starts the next test.
	wantWarning := func(reason, text string) control.Finding {
		p.waitReadiness(control.StandbyUntested, reason)
		finding := p.waitFinding(p.lb1, p.lb2, control.SeverityWarning, "standby-untested")
		if !strings.Contains(finding.Evidence, text) {
			t.Errorf("%q lacks %q", finding.Evidence, text)
		}
		return finding
	}

	change(`iptables -N ufw-not-local; iptables -A ufw-not-local -m addrtype --dst-type LOCAL -j RETURN
		iptables -A ufw-not-local -j DROP; iptables -A INPUT -j ufw-not-local`)
	finding := wantWarning("address-type", "whether the destination is local")
	if dropped := p.lb2.Must("iptables", "-vS", "ufw-not-local"); !strings.Contains(dropped, "-c 0 0 -j DROP") {
		t.Errorf("a standby probe was sent, although its result is of no use:\n%s", dropped)
	}
	change(strings.Replace(finding.Correction, "VIPS", "10.255.0.0/24", 1) + "\ntrue")
	p.waitReadiness(control.StandbyReady, "")

	change("ip route add default via 10.1.0.254 table 100; ip rule add from 10.1.0.0/24 lookup 100 priority 100")
	wantWarning("routing-rule", "a routing rule before priority 900")
	p.startFirewalld(p.lb2, 0, `<port port="4151" protocol="udp"/>`)
	change("ip rule add from 10.1.0.0/24 lookup 100 priority 901; ip rule del priority 100")
	p.waitReadiness(control.StandbyReady, "")
}

func TestStandbyProbesLeaveTheHostAlone(t *testing.T) {
	t.Parallel()
	p := prepare(t, resetConnections, "") // The tunnel's objects would hide whether those of the standby probes have gone.
	objects := func() string { return p.lb2.Must("sh", "-c", listKernelObjects) }
	clean := objects()
	wantClean := func(when string) {
		p.WaitFor("no rules "+when, 10*time.Second, func() bool { return objects() == clean })
	}
	p.lb2.Sysctl("net.ipv4.conf.all.rp_filter", "1")
	p.editConfig("cluster: {", "cluster: {standby_probes: false, ")
	p.start()
	wantClean("while they are off")
	p.editConfig("standby_probes: false", "standby_probes: true")
	for _, n := range p.Hosts {
		n.Rhid("reload")
	}
	p.waitReadiness(control.StandbyReady, "")
	p.waitHealthy(p.lb2)
	p.waitServed("lb2", service4, p.lb1)
	p.waitServed("lb2", service6, p.lb1)

	rules := func() string { return objects() + p.lb2.Must("nft", "list", "ruleset") }
	installed := rules()
	for _, damage := range []string{"nft list ruleset >/tmp/saved; nft -f /tmp/saved", "nft flush ruleset; ip rule del table 7847"} {
		shell(p.lb2, damage)
		p.keepReadiness(control.StandbyReady, func() bool { return rules() == installed })
	}
	p.wantNoAlarm()

	restart := func() {
		p.daemons["lb2"] = p.lb2.StartRhid(configFile, "--node", "lb2")
		p.WaitFor("the rules", patience, func() bool { return rules() == installed })
	}
	p.daemons["lb2"].Kill()
	p.lb2.Rhid("cleanup", "--config", configFile)
	wantClean("after rhid cleanup")
	shell(p.lb2, "nft -f /tmp/saved") // as at a boot
	restart()
	p.lb2.StopRhid(p.daemons["lb2"], patience)
	wantClean("after a stop")
	restart()
	p.editConfig("standby_probes: true", "standby_probes: false")
	p.lb2.Rhid("reload")
	wantClean("after they are turned off")
	p.waitReadiness(control.StandbyUntested, "off")
}

// The node takes the service back by itself after one step-down. After a second, flap damping keeps it a standby.
func TestOpenedFirewallEndsStepDown(t *testing.T) {
	t.Parallel()
	p := prepare(t, "", "").start()
	closeAndReopenPort := func() {
		p.waitReadiness(control.StandbyReady, "")
		shell(p.lb1, closePort)
		p.waitServed("client", service4, p.lb2)
		p.waitReadiness(control.StandbyBlocked, "host-firewall")
		shell(p.lb1, reopenPort)
	}

	closeAndReopenPort()
	p.waitServed("client", service4, p.lb1)
	p.waitHealthy(p.lb1)

	closeAndReopenPort()
	p.WaitFor("lb1 as a damped standby", patience, func() bool {
		time.Sleep(200 * time.Millisecond)
		return p.MustStatus(p.lb1).Services[0].Reason.Code == services.CodeDamped
	})
	p.waitReadiness(control.StandbyReady, "")
	p.waitServed("client", service4, p.lb2)
	p.lb1.Rhid("failback")
	p.waitServed("client", service4, p.lb1)
	p.waitHealthy(p.lb1)
}
