//go:build integration

package hosts

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/test/lab"
)

const (
	// The two rule sets of a stateful firewall in which a probe is a new connection each time.
	statefulRouter = `nft 'table inet state { chain forward { type filter hook forward priority 0; ct state invalid drop; }; }'`
	statefulHost   = `nft 'table inet state { chain service { tcp dport 9100 accept; }
		chain input { type filter hook input priority 0; ct state invalid drop; ct state established accept;
			jump service; tcp dport 9100 drop; }; }'`

	synProxy = `nft 'table inet proxy {
		chain raw { type filter hook prerouting priority raw; %s tcp dport 9100 tcp flags syn notrack; }
		chain input { type filter hook input priority -1; tcp dport 9100 ct state invalid,untracked synproxy mss 1460 wscale 7; }; }'`
)

// bareProber probes a VIP of lb1 from lb2 at the fast rate, without a daemon.
type bareProber struct {
	*pathprobe.Prober

	t      *testing.T
	result pathprobe.ServiceResult
}

func startBareProber(t *testing.T, n *lab.Node, shared bool) (p *bareProber, stop func()) {
	t.Helper()
	vip := netip.MustParsePrefix("10.255.0.10/32")
	self := netip.MustParseAddr("10.9.9.2")
	var host *pathprobe.Host
	opened := make(chan error, 1)
	n.Go(func() {
		var err error
		host, err = pathprobe.Open(n.Name, netip.AddrPortFrom(self, 7847), "")
		opened <- err
	})
	if err := <-opened; err != nil {
		t.Fatal(err)
	}
	p = &bareProber{t: t, Prober: pathprobe.New(pathprobe.Options{
		Self: n.Name, Keys: func() [][]byte { return nil }, Network: host, Log: slog.New(slog.DiscardHandler),
	})}
	egress := pathprobe.Egress{Routers: []netip.Addr{netip.MustParseAddr("10.1.0.254")}, Ports: []uint16{9100}, Shared: shared}
	p.Configure(pathprobe.Settings{
		Nodes: map[string]netip.Addr{n.Name: self}, VIPs: map[netip.Prefix]pathprobe.Egress{vip: egress}, LossTime: 2 * time.Second,
	})
	p.SetRates(map[netip.Prefix]pathprobe.Rate{vip: pathprobe.Urgent})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = p.Run(ctx) })
	return p, func() {
		cancel()
		running.Wait()
		host.Close()
	}
}

// reaches reports that the result meets a condition within a time.
func (p *bareProber) reaches(limit time.Duration, condition func(pathprobe.ServiceResult) bool) bool {
	_, ok := lab.Poll(limit, func() bool {
		for target, result := range p.Collect() {
			if target.Kind == pathprobe.ToVIP {
				p.result = result.Service
			}
		}
		return condition(p.result)
	})
	return ok
}

func (p *bareProber) wait(what string, condition func(pathprobe.ServiceResult) bool) {
	p.t.Helper()
	if !p.reaches(10*time.Second, condition) {
		p.t.Fatalf("want %s, got %+v", what, p.result)
	}
}

func TestServiceProbesReuseTheirSourcePorts(t *testing.T) {
	t.Parallel()
	l := lab.Start(t, "testdata/hosts.clab.yml", lab.Options{Rhid: lab.BuildRhid(t, false)})
	server, router := l.Node("lb1"), l.Node("router")
	server.Serve(":9100")
	shell(server, "ip address add 10.255.0.10/32 dev lo; ip route add 10.1.0.2 via 10.1.0.254")
	shell(router, "ip route add 10.255.0.10 via 10.1.0.1; "+statefulRouter)
	router.Sysctl("net.ipv4.conf.all.send_redirects", "0")
	router.Sysctl("net.ipv4.conf.br0.send_redirects", "0")
	answered := func(r pathprobe.ServiceResult) bool { return r.Answered.Overlaps(pathprobe.PortAt(0)) }
	lost := func(r pathprobe.ServiceResult) bool { return r.Lost.Overlaps(pathprobe.PortAt(0)) }
	confirmed := func(r pathprobe.ServiceResult) bool { return r.Confirmed.Overlaps(pathprobe.PortAt(0)) }
	for _, shared := range []bool{false, true} {
		shell(server, "nft flush ruleset; "+statefulHost)
		p, stop := startBareProber(t, l.Node("lb2"), shared)
		p.wait("an answer", answered)
		for _, c := range []struct {
			name, hook, rule string
			never            func(pathprobe.ServiceResult) bool
		}{
			{"no loss", "prerouting priority raw", "", lost},
			{"resets are lost before the firewalls", "prerouting priority raw", "tcp dport 9100 tcp flags rst drop;", lost},
			{"resets are lost between them", "postrouting priority 0", "tcp dport 9100 tcp flags rst drop;", lost},
			{"a fifth is lost", "prerouting priority raw", "ip protocol tcp numgen random mod 5 0 drop;", confirmed},
		} {
			router.Must("nft", fmt.Sprintf("table ip loss { chain loss { type filter hook %s; %s }; }", c.hook, c.rule))
			if p.reaches(4*time.Second, c.never) {
				t.Errorf("shared %v, %s: %+v", shared, c.name, p.result)
			}
			router.Must("nft", "delete table ip loss")
			p.wait("an answer", answered)
		}
		server.Must("nft", "flush chain inet state service")
		p.wait("a loss, although established connections pass", confirmed)
		shell(server, "nft flush ruleset; "+fmt.Sprintf(synProxy, ""))
		p.wait("a proxy", func(r pathprobe.ServiceResult) bool {
			return r.Proxied == pathprobe.PortAt(0) && !answered(r) && !lost(r)
		})
		stop()
	}
}

// prepareReflector makes the bystander a route reflector that forwards nothing, and the nodes' only BGP neighbour.
// The nodes reach it on the uplink or on a management link, as peer says.
func prepareReflector(t *testing.T, peer string) *pair {
	t.Helper()
	p := prepare(t, "", "")
	const node = `{name: lbN, address: 10.9.9.N, routers: [{name: rr, asn: 65010, families: [ipv4], PEER}]}`
	entry := strings.ReplaceAll(node, "PEER", peer)
	for i, n := range p.Hosts {
		shell(n, fmt.Sprintf("ip link add oob link eth1 up type macvlan; ip address add 10.8.0.%d/24 dev oob", i+1))
		n.WriteFile(configFile, fmt.Sprintf(`cluster: {name: hosts, key_file: /tmp/gossip.key}
bgp: {asn: 65010}
nodes: [%s, %s]
services: [{name: atm, vips: [10.255.0.10/32], ports: [9100], order: [lb1, lb2], check: {type: interface, device: lo}}]
`, strings.ReplaceAll(entry, "N", "1"), strings.ReplaceAll(entry, "N", "2")))
	}
	reflector, router := p.Node("bystander"), p.Node("router")
	shell(reflector, "ip address add 10.8.0.3/24 dev eth1; sed -i s/bgpd=no/bgpd=yes/ /etc/frr/daemons; /usr/lib/frr/frrinit.sh start")
	vtysh(reflector, "router bgp 65010", "neighbor clients peer-group", "neighbor clients remote-as 65010",
		"bgp listen range 10.0.0.0/8 peer-group clients", "address-family ipv4 unicast", "neighbor clients route-reflector-client")
	reflector.Sysctl("net.ipv4.ip_forward", "0")
	vtysh(router, "no router bgp 65000")
	vtysh(router, "router bgp 65010", "neighbor 10.1.0.3 remote-as 65010", "neighbor 10.1.0.3 timers connect 1")
	p.WaitFor("the router's session", patience, func() bool { return router.BGPUp("10.1.0.3") })
	return p
}

func vtysh(n *lab.Node, commands ...string) {
	argv := []string{"vtysh", "-c", "configure terminal"}
	for _, command := range commands {
		argv = append(argv, "-c", command)
	}
	n.Must(argv...)
}

func TestBlackHoleFailsOverWithARouteReflector(t *testing.T) {
	t.Parallel()
	for name, peer := range map[string]string{
		"on the uplink":        "address: 10.1.0.3",
		"on a management link": "address: 10.8.0.3, next_hop: 10.1.0.N",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := prepareReflector(t, peer).start()
			p.waitServed("client", service4, p.lb1)
			p.waitHealthy(p.lb1)
			client := p.Node("client").Probe(service4, 50*time.Millisecond)
			defer client.Stop()
			p.lb1.Must("nft", "table ip hole { chain input { type filter hook input priority 0; ip daddr 10.255.0.10 drop; }; }")
			took := p.WaitFor("clients served by lb2", patience, func() bool { return client.Result().Who["lb2"] > 0 })
			t.Logf("served again after %s", took)
			if took > 4*time.Second {
				t.Errorf("the failover took %s", took)
			}
		})
	}
}

func TestDoctorSaysWhereProbesProveNothing(t *testing.T) {
	t.Parallel()
	p := prepareReflector(t, "address: 10.1.0.3")
	shell(p.lb2, fmt.Sprintf(synProxy, ""))
	p.waitFinding(p.lb2, p.lb2, warning, "synproxy")
	shell(p.lb2, "nft flush ruleset; "+fmt.Sprintf(synProxy, "ip saddr != { 10.1.0.1, 10.1.0.2 }"))
	p.waitHealthy(p.lb2)

	p.Node("router").Must("nft", "table ip acl { chain forward { type filter hook forward priority 0; ip saddr 10.1.0.0/24 drop; }; }")
	for _, n := range p.Hosts {
		n.StartRhid(configFile, "--node", n.Name)
	}
	p.waitFinding(p.lb1, p.lb1, warning, "recovery-time")
	for _, f := range p.doctor(p.lb1).Findings {
		if f.Severity == control.SeverityInfo && strings.Contains(f.Evidence, "detected by probes") {
			t.Errorf("doctor promises: %s", f.Evidence)
		}
	}
}
