//go:build integration

package migration

import (
	"slices"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// The terminals' VIP also has a frontend of the web servers.
const (
	downloadPort = vrrpVIP + ":80"
	downloads    = "\nfrontend downloads\n\tbind " + downloadPort + "\n\tdefault_backend web\n"
)

// The README's figures are means. Each bound is the worst phase of the timers behind that mean, and 0.2 s for FRR and the machine.
func TestFaultsAfterThePilot(t *testing.T) {
	p := startPilot(t, pilotOptions{protocol: "BGP", order: []string{"lb-1", "lb-2"}, moreHAProxy: downloads})
	clients := p.startClients()
	p.cutOver()
	clients.wantNoLoss("the cut-over")
	p.wantTerminalsToOutliveWebServers()

	master := p.Hosts["lb-1"]
	onMaster := func(script string) func() { return func() { master.Run(script) } }
	const dropVIP = "nft 'add table ip fault; add chain ip fault in { type filter hook input priority 0; }; " +
		"add rule ip fault in ip daddr " + vrrpVIP + " drop'"
	for _, fault := range []struct {
		name           string
		inject, repair func()
		longest        time.Duration
	}{
		{
			name: "HAProxy hangs", longest: 4 * time.Second,
			inject: onMaster("systemctl kill --signal STOP haproxy"), repair: onMaster("systemctl kill --signal CONT haproxy"),
		},
		{
			name: "HAProxy is killed", longest: 200 * time.Millisecond,
			inject: onMaster("systemctl kill --signal KILL haproxy"), repair: onMaster("systemctl start haproxy"),
		},
		{
			name: "the host goes silent", longest: 1100 * time.Millisecond,
			inject: func() { p.Lab.Blackhole("lb-1:eth1") }, repair: func() { p.Lab.Unblackhole("lb-1:eth1") },
		},
		{name: "the host's firewall drops the VIP", longest: 2600 * time.Millisecond, inject: onMaster(dropVIP), repair: func() {}},
	} {
		p.waitAtRest()
		outage := p.measureFailover(fault.inject)
		t.Logf("%s: %s", fault.name, outage.Round(time.Millisecond))
		if outage > fault.longest {
			t.Errorf("%s: the outage was longer than %s", fault.name, fault.longest)
		}
		fault.repair()
	}
}

func (p *pilot) wantTerminalsToOutliveWebServers() {
	p.T.Helper()
	options := lab.TerminalOptions{Held: 4, RequestEvery: 200 * time.Millisecond, TransactionEvery: 200 * time.Millisecond}
	terminals := p.Lab.Node("branch").StartTerminals(atmPort, options)
	browser := p.Lab.Node("branch").ProbeHTTP(downloadPort, 200*time.Millisecond)
	p.webServers.Pause()
	lab.Poll(20*time.Second, func() bool { return terminals.Result().Losses() > 0 })
	if result := terminals.Stop(); result.Losses() > 0 || result.Transactions["lb-2"] > 0 || browser.Stop().Failed == 0 {
		p.T.Errorf("without web servers, the terminals got: %v; and the web clients: %+v", result, browser.Stop())
	}
	p.webServers.Resume()
}

// waitAtRest waits until both nodes have seen lb-1 serve alone, without an alarm about either node, for three seconds.
func (p *pilot) waitAtRest() {
	p.T.Helper()
	isAtRest := func(node string) bool {
		s := p.Hosts[node].Status()
		if len(s.Services) == 0 || slices.ContainsFunc(s.Alarms, func(a control.Alarm) bool { return a.AffectedNode != "" }) {
			return false
		}
		atm := s.Services[0]
		return atm.Verified == control.ServiceVerified && atm.Standbys == 1 && len(atm.Holders) == 1 && atm.Holders[0].Node == "lb-1"
	}
	disturbedAt := time.Now()
	p.Hosts["lb-1"].Until("the pair is at rest", func() bool {
		if !isAtRest("lb-1") || !isAtRest("lb-2") {
			p.Hosts["lb-2"].Run("rhid failback --why test") // It ends the hold-down and the damping that the last fault has caused.
			disturbedAt = time.Now()
		}
		return time.Since(disturbedAt) > 3*time.Second
	})
}

// measureFailover returns the time from the last connection that lb-1 has served at once, to the first that lb-2 has.
func (p *pilot) measureFailover(inject func()) time.Duration {
	p.T.Helper()
	client := p.Lab.Node("branch").Probe(atmPort, 20*time.Millisecond)
	p.Lab.WaitFor("a client served by lb-1", patience, func() bool { return client.Result().Who["lb-1"] > 3 })
	inject()
	p.Lab.WaitFor("a client served by lb-2", patience, func() bool { return client.Result().Who["lb-2"] > 3 })
	client.Stop()
	var lastServed time.Time
	for _, attempt := range client.Attempts() {
		switch {
		case attempt.Resent > 0:
		case attempt.Who == "lb-1":
			lastServed = attempt.Start
		case attempt.Who == "lb-2":
			return attempt.Start.Sub(lastServed)
		}
	}
	p.T.Fatal("lb-2 has served no client at its first attempt")
	return 0
}
