//go:build integration

package clients

import (
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

// onlyFacts is a file as an operator writes it by hand, who knows none of the keys that make rhid safer.
const onlyFacts = `cluster: {key_file: /var/lib/rhid/gossip.keys}
bgp: {asn: 65010}
sites:
  - name: main
    routers: [{address: 10.1.0.1, asn: 65000, bfd: {interval: 300ms, multiplier: 3}}]
nodes:
  - {name: lb-1, site: main, address: 10.1.0.11}
  - {name: lb-2, site: main, address: 10.1.0.12}
services:
  - name: web
    vips: [10.255.0.10/32]
    ports: [443]
    main: lb-1
    check: {type: haproxy, socket: /run/haproxy.sock, backend: web}
`

const onlyFactsHAProxy = `global
  nbthread 1
  stats socket /run/haproxy.sock level user
defaults
  mode tcp
  timeout connect 5s
  timeout client 1h
  timeout server 1h
listen web
  bind :443
  maxconn 40
  server app 10.9.1.1:8443
`

func startPairWithOnlyFacts(t *testing.T) *pair {
	t.Helper()
	return startPairWithFiles(t, onlyFacts, onlyFactsHAProxy)
}

func startPairWithFiles(t *testing.T, rhidFile, proxyFile string, proxyFlags ...string) *pair {
	t.Helper()
	p := newPair(t, labcluster.Start(t, "testdata/clients.clab.yml", "lb-1", "lb-2"), "router")
	gossipKey := p.lb1.Must("sh", "-c", "head -c 32 /dev/urandom | base64")
	for _, n := range p.hosts() {
		n.WriteFile(configFile, rhidFile)
		n.WriteFile("/var/lib/rhid/gossip.keys", gossipKey)
		n.Must("chmod", "600", "/var/lib/rhid/gossip.keys")
		n.WriteFile("/etc/haproxy/haproxy.cfg", proxyFile)
		n.Must(append([]string{"haproxy", "-D", "-f", "/etc/haproxy/haproxy.cfg"}, proxyFlags...)...)
	}
	p.router.WriteFile("/tmp/router.conf", p.lb1.Rhid("config", "router", configFile))
	p.router.Must("vtysh", "-f", "/tmp/router.conf")
	for _, n := range p.hosts() {
		p.daemons[n] = n.StartRhid(configFile)
	}
	t.Cleanup(p.explainFailure)
	p.awaitSteadyState()
	p.route = p.router.WatchFIB(vip + "/32")
	return p
}

// TestFileWithOnlyFactsFailsOver has the four faults of the README's figures.
func TestFileWithOnlyFactsFailsOver(t *testing.T) {
	t.Parallel()
	runLabs(t, map[string]func(*pair){
		"killed proxy": func(p *pair) { p.lb1.KillAll("haproxy") },
		"hung proxy":   func(p *pair) { p.lb1.Freeze("haproxy") },
		"silent host":  func(p *pair) { p.Blackhole("lb-1:eth1") },
		"firewall":     hostDropsVIP,
	}, func(t *testing.T, fault func(*pair)) {
		p := startPairWithOnlyFacts(t)
		client := p.newConnections(firstPort, 50)
		fault(p)
		p.awaitServed(client, p.lb2, time.Now())
		p.wantRouteHistory("lb-1", "lb-2")
		t.Logf("clients failed for %v", failedFor(client).Round(time.Millisecond))
	})
}

// TestFileWithOnlyFactsReportsAndStays has the faults that no move can cure. A terminal must notice none of them.
func TestFileWithOnlyFactsReportsAndStays(t *testing.T) {
	t.Parallel()
	type fault struct {
		play           func(*pair)
		locksOutClient bool
	}
	runLabs(t, map[string]fault{
		"full proxy":      {play: (*pair).fillProxy, locksOutClient: true},
		"blocked standby": {play: (*pair).blockStandby},
		"mistyped VIP":    {play: (*pair).reloadMistypedVIP},
	}, func(t *testing.T, f fault) {
		p := startPairWithOnlyFacts(t)
		wantUnharmed := p.unharmedTerminals(p.busyTerminals(firstPort))
		client := p.newConnections(firstPort, 5)
		f.play(p)
		p.awaitServed(client, p.lb1, time.Now())
		p.wantNoMove()
		wantUnharmed()
		failed := failedFor(client)
		t.Logf("new clients failed for %v", failed.Round(time.Millisecond))
		if (failed > 0) != f.locksOutClient {
			t.Errorf("new clients failed for %v: %+v", failed, client.Result())
		}
	})
}

// fillProxy keeps the active node's HAProxy at its maxconn, for long enough that a failing health check would move the service.
func (p *pair) fillProxy() {
	began := time.Now()
	release := p.hold(firstPort, smallMaxconn, "")
	p.awaitAlarm(control.AlarmProxyFull)
	p.t.Logf("proxy-full after %v", time.Since(began).Round(10*time.Millisecond))
	p.Await("a service that is down", patience, func(s control.Status) bool { return s.Services[0].State == control.StateDown }, p.lb1)
	p.observe(2 * aftermath)
	release()
	p.t.Logf("the proxy was full for %v", time.Since(began).Round(10*time.Millisecond))
	p.awaitSteadyState()
}

// blockStandby takes the service's port out of the standby's firewall.
func (p *pair) blockStandby() {
	loadFirewall(p.lb2, "8583")
	took := p.WaitFor("a blocked standby", time.Minute, func() bool {
		return p.Status(p.lb1).Services[0].State == control.StateDegraded
	})
	p.t.Logf("%s after %v", p.awaitAlarm(control.AlarmStandbyBlocked).Code, took.Round(10*time.Millisecond))
}

// reloadMistypedVIP reloads a file with a wrong digit in the VIP on each node, as a script would.
func (p *pair) reloadMistypedVIP() {
	for _, n := range []*lab.Node{p.lb2, p.lb1} {
		n.WriteFile(configFile, replaceOnce(p.t, onlyFacts, vip, vip+"0"))
		output, exitStatus := p.command(n, "reload")
		if exitStatus == 0 || !strings.Contains(output, vip+"/32") || !strings.Contains(output, "--yes") {
			p.t.Errorf("%s: want a refusal that names the VIP, got exit status %d and:\n%s", n.Name, exitStatus, output)
		}
	}
}
