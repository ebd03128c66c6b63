//go:build integration

// Package hosts tests rhid beside what else runs on a real load balancer, and `rhid doctor`.
package hosts

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	configFile = "/tmp/rhid.yaml"
	service4   = "10.255.0.10:9100"
	service6   = "[fd00:255::10]:9100"
	patience   = time.Minute

	keepConnections  = "keep_connections: true"
	resetConnections = "keep_connections: false"
)

// pair is the lab, in which lb1 is active and lb2 its standby.
type pair struct {
	*labcluster.Cluster
	t        *testing.T
	lb1, lb2 *lab.Node
	servers  map[string]*lab.Server
	daemons  map[string]*lab.Proc
}

// prepare does all but start rhid. service has more keys of the service, and sections more of the file.
func prepare(t *testing.T, service, sections string) *pair {
	t.Helper()
	c := labcluster.Start(t, "testdata/hosts.clab.yml", "lb1", "lb2")
	p := &pair{c, t, c.Node("lb1"), c.Node("lb2"), map[string]*lab.Server{}, map[string]*lab.Proc{}}
	const node = `{name: lbN, site: a, address: 10.9.9.N, routers: [
    {name: r4, address: 10.1.0.254, asn: 65000, source: 10.1.0.N, families: [ipv4]},
    {name: r6, address: "fd00:1::fe", asn: 65000, source: "fd00:1::N", families: [ipv6]}]}`
	config := fmt.Sprintf(`cluster: {name: hosts, key_file: /tmp/gossip.key}
bgp: {asn: 65010}
sites: [{name: a}]
nodes: [%s, %s]
services:
  - {name: atm, vips: [10.255.0.10/32, "fd00:255::10/128"], ports: [9100], order: [lb1, lb2], failback: {delay: 1s},
     check: {type: interface, device: lo}, %s}
%s
`, strings.ReplaceAll(node, "N", "1"), strings.ReplaceAll(node, "N", "2"), service, sections)
	key := p.lb1.Rhid("keys", "generate")
	for _, n := range p.Hosts {
		p.servers[n.Name] = n.Serve(":9100")
		n.WriteFile(configFile, config)
		n.WriteFile("/tmp/gossip.key", key)
		n.Must("chmod", "600", "/tmp/gossip.key")
	}
	p.loadRouterText()
	router := p.Node("router")
	router.Sysctl("net.ipv4.conf.all.send_redirects", "0")
	router.Sysctl("net.ipv4.conf.br0.send_redirects", "0")
	router.Must("nft", "table ip6 redirects { chain output { type filter hook output priority 0; icmpv6 type nd-redirect drop; }; }")
	return p
}

func (p *pair) loadRouterText() {
	router := p.Node("router")
	router.WriteFile("/tmp/rhid.conf", p.lb1.Rhid("config", "router", configFile, "--for", "frr", "--router-wide", "--secrets"))
	router.Must("vtysh", "-f", "/tmp/rhid.conf")
}

// editConfig replaces a text in the file of both nodes.
func (p *pair) editConfig(old, replacement string) {
	p.t.Helper()
	for _, n := range p.Hosts {
		config := n.Must("cat", configFile)
		if !strings.Contains(config, old) {
			p.t.Fatalf("the configuration has no %q", old)
		}
		n.WriteFile(configFile, strings.ReplaceAll(config, old, replacement))
	}
}

// start waits until lb1 serves, and doctor has nothing to say about the cluster.
func (p *pair) start() *pair {
	p.t.Helper()
	for _, n := range p.Hosts {
		p.daemons[n.Name] = n.StartRhid(configFile, "--node", n.Name)
	}
	if _, ok := lab.Poll(patience, func() bool {
		atm := p.MustStatus(p.lb2).Services[0]
		return atm.Verified == control.ServiceVerified && atm.Standbys == 1 && len(atm.Holders) == 1 && atm.Holders[0].Node == "lb1"
	}); !ok {
		explanation, _ := output(p.lb2, "rhid explain atm; rhid status paths; rhid doctor")
		p.t.Fatalf("no verified service with a standby:\n%s", explanation)
	}
	return p
}

func (p *pair) wantNoAlarm() {
	p.t.Helper()
	for _, n := range p.Hosts {
		if alarms := p.MustStatus(n).Alarms; len(alarms) > 0 {
			p.t.Errorf("%s has alarms: %+v", n.Name, alarms)
		}
	}
}

func (p *pair) waitAlarm(n *lab.Node, code, text string) {
	p.t.Helper()
	p.WaitFor(fmt.Sprintf("the alarm %s about %q", code, text), patience, func() bool {
		return slices.ContainsFunc(p.MustStatus(n).Alarms, func(a control.Alarm) bool {
			return a.Code == code && strings.Contains(a.Detail, text)
		})
	})
}

// doctor also checks the exit status, and that each finding is complete. Only an effect has no correction.
func (p *pair) doctor(n *lab.Node) (d control.Diagnosis) {
	p.t.Helper()
	out, err := n.Run("rhid", "doctor", "--config", configFile, "--node", n.Name, "-o", "json")
	if decodeErr := json.NewDecoder(strings.NewReader(out)).Decode(&d); decodeErr != nil || d.OK != (err == nil) {
		p.t.Fatalf("rhid doctor: %v\n%s", cmp.Or(decodeErr, err), out)
	}
	for _, f := range d.Findings {
		if f.Evidence == "" || (f.Correction == "") != (f.Follows != "") || f.Node == "" {
			p.t.Errorf("incomplete finding: %+v", f)
		}
	}
	return d
}

// waitFinding asks doctor on one node until it reports a finding about another, or the same.
func (p *pair) waitFinding(on, about *lab.Node, severity control.FindingSeverity, code string) (found control.Finding) {
	p.t.Helper()
	var last control.Diagnosis
	_, ok := lab.Poll(patience/2, func() bool {
		last = p.doctor(on)
		return slices.ContainsFunc(last.Findings, func(f control.Finding) bool {
			found = f
			return (f.Node == about.Name || slices.Contains(f.Nodes, about.Name)) && f.Severity == severity && f.Code == code
		})
	})
	if !ok || (severity == control.SeverityProblem && last.OK) {
		p.t.Fatalf("want a %s %s about %s, got %+v", severity, code, about.Name, last)
	}
	p.t.Logf("%+v", found)
	return found
}

// waitHealthy allows only findings that depend on the machine that runs the lab, or on no fault.
func (p *pair) waitHealthy(on *lab.Node) {
	p.t.Helper()
	var last control.Diagnosis
	if _, ok := lab.Poll(patience/2, func() bool {
		last = p.doctor(on)
		return last.OK && !slices.ContainsFunc(last.Findings, func(f control.Finding) bool {
			harmless := []string{"clock", "kernel", "memory-lock", "firewall-reload", "recovery-time", "standby-untested"}
			return !slices.Contains(harmless, f.Code)
		})
	}); !ok {
		p.t.Fatalf("doctor on %s still reports %+v", on.Name, last.Findings)
	}
}

func shell(n *lab.Node, script string) { n.Must("sh", "-ec", script) }

// onBoth runs a script on each node, in which $N is its number.
func (p *pair) onBoth(script string) {
	for _, n := range p.Hosts {
		shell(n, "N="+strings.TrimPrefix(n.Name, "lb")+"\n"+script)
	}
}

// startOSPF loads the generated text. The lab's link has three routers.
func (p *pair) startOSPF(n *lab.Node, flags ...string) {
	text := p.lb1.Rhid(append([]string{"config", "router", configFile, "--for", "frr", "--via", "kernel", "--router-wide"}, flags...)...)
	n.WriteFile("/tmp/ospf.conf", text)
	shell(n, `[ -e /run/frr/zebra.vty ] || /usr/lib/frr/zebra -d; /usr/lib/frr/ospfd -d; /usr/lib/frr/ospf6d -d; vtysh -f /tmp/ospf.conf`)
}

// waitServed waits until new connections of a client end at a node.
func (p *pair) waitServed(client, address string, by *lab.Node) {
	p.t.Helper()
	probe := p.Node(client).Probe(address, 50*time.Millisecond)
	defer probe.Stop()
	p.WaitFor(client+" served by "+by.Name, patience, func() bool { return probe.Result().Who[by.Name] > 0 })
}

// drainKeepingConnections moves the service to lb2, and wants every connection of both families to go on.
func (p *pair) drainKeepingConnections() {
	p.t.Helper()
	const held = 10
	var clients []*lab.Terminals
	for _, address := range []string{service4, service6} {
		clients = append(clients, p.Node("client").StartTerminals(address, lab.TerminalOptions{Held: held, RequestEvery: 100 * time.Millisecond}))
	}
	p.lb1.Rhid("drain", "node:lb1", "--wait", "30s")
	p.waitServed("client", service6, p.lb2)
	for _, terminals := range clients {
		before := terminals.Result().Requests
		p.WaitFor("requests after the move", patience, func() bool {
			now := terminals.Result()
			return now.Requests > before+10*held || now.Losses() > 0
		})
		if result := terminals.Stop(); result.Losses() > 0 || result.Held["lb1"] != held {
			p.t.Errorf("want %d connections at lb1, and none lost: %s", held, result)
		}
	}
}

// output returns both streams of a command, and whether it succeeded.
func output(n *lab.Node, command string) (text string, ok bool) {
	text, err := n.Run("sh", "-c", command+" 2>&1")
	return text, err == nil
}
