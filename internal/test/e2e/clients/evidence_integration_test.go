//go:build integration

package clients

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// These labs hold what rhid reports against what its clients experience, where probes alone would mislead it.

const (
	alarmLimit = 15 * time.Second // from the first failing client to the critical alarm
	dnsVIP     = "10.255.0.53"
)

// view is what one node says about one service.
type view struct {
	control.Service

	critical []control.Alarm // of the whole cluster
}

func (v view) String() string {
	return fmt.Sprintf("%s (%s), evidence %+v, critical alarms %+v", v.State, v.Summary, v.Evidence, v.critical)
}

func (v view) advises(words string) bool {
	return slices.ContainsFunc(v.critical, func(a control.Alarm) bool { return strings.Contains(a.Advice, words) })
}

func viewOf(status control.Status, service string) (v view) {
	for _, s := range status.Services {
		if s.Name == service {
			v.Service = s
		}
	}
	v.critical = slices.DeleteFunc(status.Alarms, func(a control.Alarm) bool { return a.Severity != "critical" })
	return v
}

// awaitView waits until each of the nodes says what is wanted, and logs how long that took.
func (p *pair) awaitView(what, service string, limit time.Duration, nodes []*lab.Node, wanted func(view) bool) {
	p.t.Helper()
	began := time.Now()
	p.Await(service+": "+what, limit, func(s control.Status) bool { return wanted(viewOf(s, service)) }, nodes...)
	p.t.Logf("%s: %s after %v", service, what, time.Since(began).Round(100*time.Millisecond))
}

// holdView requires that the nodes say what is wanted throughout a time.
func (p *pair) holdView(what, service string, length time.Duration, nodes []*lab.Node, wanted func(view) bool) {
	p.t.Helper()
	for began := time.Now(); time.Since(began) < length; time.Sleep(250 * time.Millisecond) {
		for _, n := range nodes {
			if v := viewOf(p.Status(n), service); !wanted(v) {
				p.t.Fatalf("%s: want %s throughout, got after %v: %s", n.Name, what, time.Since(began), v)
			}
		}
	}
}

func isOutage(v view) bool   { return v.State == control.StateDown && len(v.critical) > 0 }
func isNoOutage(v view) bool { return !v.Delivered().Fails() && len(v.critical) == 0 }
func isServed(v view) bool   { return v.Delivered() == control.DeliveryServed && len(v.critical) == 0 }
func isUp(v view) bool       { return isServed(v) && v.State == control.StateUp }

// wantOutage requires the state, the critical alarm and its advice in time, and that the commands say so and fail.
func (p *pair) wantOutage(service, advice string, nodes ...*lab.Node) {
	p.t.Helper()
	p.awaitView("down with advice on "+advice, service, alarmLimit, nodes, func(v view) bool { return isOutage(v) && v.advises(advice) })
	for _, n := range nodes {
		for _, command := range []string{"status", "doctor"} {
			if out, code := p.command(n, command); code != 1 || !strings.Contains(strings.Join(strings.Fields(out), " "), advice) {
				p.t.Errorf("%s: rhid %s: want exit status 1 and advice on %s, got %d:\n%s", n.Name, command, advice, code, out)
			}
		}
	}
}

// wantRepaired requires that both nodes return to up, and that the commands succeed again.
func (p *pair) wantRepaired(service string) {
	p.t.Helper()
	p.awaitView("up", service, patience, p.hosts(), isUp)
	for _, command := range []string{"status", "doctor"} {
		var out string
		var code int
		if _, ok := lab.Poll(patience, func() bool { out, code = p.command(p.lb1, command); return code == 0 }); !ok {
			p.t.Fatalf("rhid %s: want exit status 0, got %d:\n%s", command, code, out)
		}
	}
}

func (p *pair) command(n *lab.Node, command string) (output string, exitStatus int) {
	p.t.Helper()
	output, err := n.Run("sh", "-c", "exec rhid "+command+" 2>&1")
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return output, exit.ExitCode()
	}
	if err != nil {
		p.t.Fatal(err)
	}
	return output, 0
}

// addService adds a service with one VIP and some keys, and waits until lb-1 is active.
// It returns the function that requires that its route has not moved since.
func (p *pair) addService(name, address, keys string) (wantNoMove func()) {
	p.t.Helper()
	entry := fmt.Sprintf("{name: %s, vips: [%s/32], order: [lb-1, lb-2], %s}", name, address, keys)
	for _, n := range p.hosts() {
		n.WriteFile(configFile, strings.Replace(n.Must("cat", configFile), "\nservices:\n", "\nservices:\n  - "+entry+"\n", 1))
		n.Rhid("reload")
	}
	p.WaitFor("the new route", patience, func() bool { return nextHops(p.router.Kernel(address+"/32")) == "lb-1" })
	p.awaitView("a route", name, patience, p.hosts(), func(v view) bool { return len(v.Holders) == 1 && isNoOutage(v) })
	route := p.router.WatchFIB(address + "/32")
	return func() {
		p.t.Helper()
		for _, e := range route.Events() {
			if e.Kind == lab.FIBDelete || nextHops(e.Hops) != "lb-1" {
				p.t.Fatalf("the route to %s has moved: %+v", address, route.Events())
			}
		}
	}
}

// loadProductionFirewall loads the file of the manual's production page, with the pair's first port and more rules at its end.
func (p *pair) loadProductionFirewall(rules ...string) {
	p.t.Helper()
	page, err := os.ReadFile("../../../../docs/getting-started/production.md")
	if err != nil {
		p.t.Fatal(err)
	}
	_, file, found := strings.Cut(string(page), "# ~/nftables.conf\n")
	if !found {
		p.t.Fatal("the production page has no firewall")
	}
	file, _, _ = strings.Cut(file, "```")
	for _, rule := range append([]string{toVIP + " tcp dport 443 accept"}, rules...) {
		file += "add rule inet filter input " + rule + "\n"
	}
	for _, n := range p.hosts() {
		n.WriteFile("/etc/nftables.conf", file)
		n.Must("nft", "-f", "/etc/nftables.conf")
	}
}

func TestServiceAddedBehindTheFirewallIsDown(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{})
	rules := []string{toVIP + " tcp dport 8583 accept"}
	p.loadProductionFirewall(rules...)
	for _, added := range []struct{ name, vip string }{{"pos", "10.255.0.20"}, {"atm", "10.255.0.21"}} {
		wantNoMove := p.addService(added.name, added.vip, `ports: [8583], check: {type: tcp, address: "self:8583"}`)
		p.holdView("no verdict without clients", added.name, 5*time.Second, p.hosts(), func(v view) bool {
			return v.State != control.StateUp && len(v.critical) == 0
		})
		clients := p.client.Probe(added.vip+":8583", 500*time.Millisecond)
		p.wantOutage(added.name, "firewall", p.hosts()...)
		if result := clients.Result(); result.OK > 0 || result.Failed == 0 {
			t.Fatalf("want only failing clients, got %+v", result)
		}
		rules = append(rules, "ip daddr "+added.vip+" tcp dport 8583 accept")
		p.loadProductionFirewall(rules...)
		p.wantRepaired(added.name)
		if result := clients.Stop(); result.OK == 0 {
			t.Fatalf("want served clients, got %+v", result)
		}
		wantNoMove()
	}
	p.wantNoMove()
}

// The nodes may take turns at first, because they cannot tell this fault from one on the path to a single node.
func TestPortClosedAtTheRoutersStaysAnOutage(t *testing.T) {
	t.Parallel()
	const search = 30 * time.Second // Both nodes have tried by then.
	alarming := func(v view) bool { return v.State != control.StateUp && len(v.critical) > 0 }
	fails := func(v view) bool { return alarming(v) && v.Delivered().Fails() }
	type variant struct {
		match, address string
		wanted         func(view) bool
	}
	runLabs(t, map[string]variant{
		"every port":  {toPorts, firstPort, isOutage},
		"only SYNs":   {toVIP + " tcp flags syn", firstPort, isOutage},
		"second port": {toVIP + " tcp dport 8583", secondPort, fails},
	}, func(t *testing.T, v variant) {
		p := startPair(t, design{})
		p.newConnections(v.address, 2)
		for _, length := range []time.Duration{search, 5 * time.Second} {
			reopen := filter("forward", v.match+" drop", p.router)
			due := time.Now().Add(alarmLimit)
			p.awaitView("an outage", "web", alarmLimit, p.hosts(), v.wanted)
			p.holdView("the alarm", "web", time.Until(due), p.hosts(), alarming)
			p.holdView("an outage", "web", length, p.hosts(), v.wanted)
			if out, code := p.command(p.lb1, "status"); code != 1 {
				t.Errorf("rhid status: want exit status 1, got %d:\n%s", code, out)
			}
			reopen()
			p.wantRepaired("web")
		}
	})
}

func TestSurvivorWithAWrongFirewallIsDown(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{})
	survivor := []*lab.Node{p.lb2}
	p.newConnections(firstPort, 2)
	p.newConnections(secondPort, 2)
	repair := filter("input", toPorts+" drop", p.lb2)
	p.daemons[p.lb1].Kill()
	p.wantOutage("web", "firewall", p.lb2)
	repair()
	p.awaitView("served", "web", patience, survivor, isServed)

	repair = filter("input", toPorts+" drop", p.lb2)
	p.wantOutage("web", "firewall", p.lb2)
	repair()
	p.awaitView("served", "web", patience, survivor, isServed)
	p.wantRouteHistory("lb-1", "lb-2")

	p.lb1.StartRhid(configFile)
	p.wantRepaired("web")
}

// dnsServers runs one DNS server on each host at a time.
type dnsServers struct {
	*pair

	running []*lab.Proc
}

// replace is quick enough for the health check to stay up.
func (d *dnsServers) replace(argv ...string) {
	for _, server := range d.running {
		server.Kill()
	}
	d.running = nil
	for _, n := range d.hosts() {
		d.running = append(d.running, n.Start(argv[0], argv...))
	}
}

// unbound starts Unbound on the wildcard address.
func (d *dnsServers) unbound(interfaceAutomatic string) {
	for _, n := range d.hosts() {
		n.WriteFile("/tmp/unbound.conf", `server:
  interface: 0.0.0.0
  interface-automatic: `+interfaceAutomatic+`
  access-control: 10.0.0.0/8 allow
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  module-config: iterator
  local-zone: "." static
  local-data: "bank.test. A 192.0.2.1"
`)
	}
	d.replace("unbound", "-d", "-c", "/tmp/unbound.conf")
}

// queryDNS sends two queries a second until the test ends, and counts the answers.
func (p *pair) queryDNS() (answers *atomic.Int64) {
	answers = &atomic.Int64{}
	ctx, stop := context.WithCancel(p.t.Context())
	stopped := make(chan struct{})
	p.t.Cleanup(func() { stop(); <-stopped })
	query := new(dns.Msg).SetQuestion("bank.test.", dns.TypeA)
	go func() {
		defer close(stopped)
		for tick := time.Tick(500 * time.Millisecond); ctx.Err() == nil; <-tick {
			var conn net.Conn
			var err error
			if p.client.Go(func() { conn, err = net.Dial("udp", dnsVIP+":53") }); err != nil {
				continue
			}
			client := dns.Client{Timeout: 400 * time.Millisecond}
			if _, _, err := client.ExchangeWithConn(query, &dns.Conn{Conn: conn}); err == nil {
				answers.Add(1)
			}
			conn.Close()
		}
	}()
	return answers
}

// The health check uses TCP, so nothing but the misaddressed answers shows that the port is not one-way.
func TestDNSServerThatAnswersFromTheHostIsDown(t *testing.T) {
	t.Parallel()
	const cure = "interface-automatic"
	p := startPair(t, design{})
	servers := &dnsServers{pair: p}
	servers.unbound("no")
	wantNoMove := p.addService("dns", dnsVIP, `udp_ports: [53], check: {type: tcp, address: "self:53"}`)
	p.holdView("no verdict without clients", "dns", 5*time.Second, p.hosts(), func(v view) bool {
		return v.State != control.StateUp && len(v.critical) == 0
	})
	for _, n := range p.hosts() {
		if out, code := p.command(n, "doctor"); code != 1 || !strings.Contains(out, "udp-source") || !strings.Contains(out, cure) {
			t.Errorf("%s: want doctor to name the server before any client has come, got %d:\n%s", n.Name, code, out)
		}
	}
	answers := p.queryDNS()
	repairs := []func(){
		func() { servers.unbound("yes") },
		func() {
			servers.replace("dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--host-record=bank.test,192.0.2.1")
		},
	}
	for round, repair := range repairs {
		if round > 0 {
			servers.unbound("no")
		}
		p.wantOutage("dns", cure, p.hosts()...)
		before := answers.Load()
		if round == 0 && before > 0 {
			t.Fatalf("%d queries were answered", before)
		}
		repair()
		p.wantRepaired("dns")
		p.WaitFor("an answer", patience, func() bool { return answers.Load() > before })
	}
	wantNoMove()
}

func TestLastNodeWithFilteredProbesIsNotDown(t *testing.T) {
	t.Parallel()
	p := startPair(t, design{})
	last := []*lab.Node{p.lb1}
	p.lb2.StopRhid(p.daemons[p.lb2], patience)
	p.awaitView("no standby", "web", patience, last, func(v view) bool { return v.Standbys == 0 })
	clients := p.client.Probe(firstPort, 5*time.Second)
	for range 2 {
		reopen := filter("forward", toVIP+fromStranger+" drop", p.router)
		// Until a client has come after the loss of the probes, nothing shows that the service still works.
		served := clients.Result().OK
		p.WaitFor("two served clients", patience, func() bool { return clients.Result().OK >= served+2 })
		// The last client may be the first since the loss, and the client watch counts it only with its next sample.
		p.awaitView("no outage", "web", time.Second, last, isNoOutage)
		p.holdView("no outage", "web", 20*time.Second, last, isNoOutage)
		reopen()
		p.holdView("no outage", "web", 5*time.Second, last, isNoOutage)
	}
	if result := clients.Stop(); result.Failed > 0 || result.OK == 0 {
		t.Errorf("want only served clients, got %+v", result)
	}
	p.wantNoMove()
	p.lb2.StartRhid(configFile)
	p.wantRepaired("web")
}
