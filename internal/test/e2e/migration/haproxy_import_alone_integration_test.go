//go:build integration

package migration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// weightedKillall is keepalived's usual way to watch HAProxy. It takes the priority.
const weightedKillall = `vrrp_script haproxy {
  script "/usr/bin/killall -0 haproxy"
  interval 2
  weight 2
}
vrrp_instance bank {
  interface eth1
  priority %d
  nopreempt
  virtual_ipaddress {
    ` + routedVIP + `
  }
  track_script {
    haproxy
  }
}
`

// webAndTerminals follows Debian's haproxy.cfg. Each frontend has its backend's name, and the checks have HAProxy's default timers.
const webAndTerminals = `
frontend web
  bind :80
  default_backend web
frontend terminals
  mode tcp
  bind ` + routedVIP + `:8583 transparent
  default_backend terminals
backend web
  server web-1 10.1.0.1:8080 check
backend terminals
  mode tcp
  server switch-1 10.1.0.1:9000 check
`

func TestImportedHAProxyChecks(t *testing.T) {
	p := newPair(t)
	servers := p.Node("router")
	servers.ServeBackend(9000)
	web := servers.ServeHTTP(":8080")
	p.startWithImportedHAProxy()
	client := p.Node("client").Probe(routedVIP+":8583", 50*time.Millisecond)
	p.waitServed(client, p.lb1)
	p.awaitBothBackends()
	terminals := p.Node("client").StartTerminals(routedVIP+":8583", lab.TerminalOptions{Held: 5, RequestEvery: 200 * time.Millisecond})
	client.Reset()
	browser := p.Node("client").ProbeHTTP(routedVIP+":80", 200*time.Millisecond) // A backend without clients only raises a warning.
	defer browser.Stop()
	p.WaitFor("a served page", patience, func() bool { return browser.Result().OK > 0 })

	web.Pause()
	p.Await("a page for the web servers", patience, func(s control.Status) bool {
		pages := func(a control.Alarm) bool {
			return a.Code == control.AlarmClientsFailing && strings.Contains(a.Detail, "no server for the clients of port 80:")
		}
		return s.Services[0].State == control.StateDegraded && slices.ContainsFunc(s.Alarms, pages)
	})
	client.Reset()
	p.WaitFor("clients for longer than a node waits to give way", patience, func() bool { return client.Result().OK > 120 })
	if result := client.Result(); result.Who[p.lb2.Name] > 0 {
		t.Errorf("a backend that is dead on both nodes has moved the service: %+v", result)
	}
	web.Resume()
	p.awaitBothBackends()

	p.lb1.DropTCP(8080)
	p.waitServed(client, p.lb2)
	p.lb1.AcceptTCP(8080)
	p.awaitBothBackends()
	if held, arriving := terminals.Stop(), client.Result(); held.Losses() > 0 || arriving.Failed > 0 {
		t.Errorf("dead web servers have cost the terminals: %v; new connections: %+v", held, arriving)
	}

	p.wantProxyReplaced(client, "hung", p.lb2.Freeze, p.lb1, 4500*time.Millisecond)
	p.lb2.Thaw("haproxy")
	p.awaitBothBackends()
	p.wantProxyReplaced(client, "killed", p.lb1.KillAll, p.lb2, 500*time.Millisecond)
}

// startWithImportedHAProxy appends the import's lines to HAProxy's file, and starts HAProxy and rhid with the unedited results.
func (p *pair) startWithImportedHAProxy() {
	p.t.Helper()
	original := p.lb1.Must("cat", "/etc/haproxy/haproxy.cfg") + webAndTerminals
	p.lb1.WriteFile("/tmp/haproxy.cfg", original)
	p.translate("keepalived", [2]string{fmt.Sprintf(weightedKillall, 101), fmt.Sprintf(weightedKillall, 100)},
		"--router", "10.1.0.1", "--router-asn", "65000", "--asn", "65010", "--haproxy-config", "/tmp/haproxy.cfg", "--dir", "/tmp/new")
	p.install(p.lb1.Must("cat", "/tmp/new/rhid.yaml"))
	p.addRhidToRouter()
	for _, n := range p.Hosts {
		n.WriteFile("/etc/haproxy/haproxy.cfg", original+p.lb1.Must("cat", "/tmp/new/add-to-haproxy.cfg")+"\n")
		n.Must("sh", "-ec", "id rhid || useradd --system rhid; mkdir -p /run/haproxy /var/lib/haproxy; haproxy -f /etc/haproxy/haproxy.cfg")
		n.Must("chown", "rhid", configFile, keyFile, passwordFile)
		p.wantOutput(n, "setpriv --reuid rhid --regid rhid --clear-groups rhid checks test haproxy-bank -c "+configFile+" --node "+n.Name, true)
	}
	for _, n := range p.Hosts {
		n.StartRhid(configFile, "--node", n.Name)
	}
}

// awaitBothBackends waits until the service is up, and has a standby that lacks nothing.
func (p *pair) awaitBothBackends() {
	p.t.Helper()
	lacksServers := func(a control.Alarm) bool {
		return a.Code == control.AlarmServerDown || a.Code == control.AlarmClientsFailing
	}
	p.Await("a service with all its servers", patience, func(s control.Status) bool {
		return s.Services[0].State == control.StateUp && s.Services[0].Standbys == 1 && !slices.ContainsFunc(s.Alarms, lacksServers)
	})
}

func (p *pair) wantProxyReplaced(client *lab.Prober, what string, fault func(process string), by *lab.Node, limit time.Duration) {
	p.t.Helper()
	client.Reset()
	began := time.Now()
	fault("haproxy")
	p.waitServed(client, by)
	attempts := client.Attempts()
	first := attempts[slices.IndexFunc(attempts, func(a lab.Attempt) bool { return a.Who == by.Name })]
	took := first.Start.Add(first.Took).Sub(began)
	p.t.Logf("%s served %s after HAProxy was %s", by.Name, took, what)
	if took > limit {
		p.t.Errorf("that is longer than %s", limit)
	}
}
