//go:build integration

package migration

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	pairOverBGP = `cluster: {key_file: /var/lib/rhid/gossip.keys}
bgp: {asn: 65010}
nodes:
  - {name: lb1, address: 10.1.0.11, routers: [{address: 10.1.0.1, asn: 65000}]}
  - {name: lb2, address: 10.1.0.12, routers: [{address: 10.1.0.1, asn: 65000}]}
`
	pairOverOSPF = `cluster: {key_file: /var/lib/rhid/gossip.keys}
kernel:
  ospf: {area: 0, network: broadcast, interface: eth1, router_interface: br0, router_vendor: frr}
nodes:
  - {name: lb1, address: 10.1.0.11}
  - {name: lb2, address: 10.1.0.12}
`
	firstNode = `cluster: {key_file: /var/lib/rhid/gossip.keys}
bgp: {asn: 65010}
nodes:
  - {name: lb1, address: 10.1.0.11, routers: [{address: 10.1.0.1, asn: 65000, next_hop6: "fd00:1::11"}]}
`
	secondNode = `  - {name: lb2, address: 10.1.0.12, routers: [{address: 10.1.0.1, asn: 65000, next_hop6: "fd00:1::12"}]}
`
	webCheck = `checks:
  web: {type: http, address: "127.0.0.1:8080"}
services:
`
)

func vrrpInstance(name string, id, priority int, address string) string {
	return fmt.Sprintf("vrrp_instance %s {\ninterface eth1\nvirtual_router_id %d\npriority %d\nvirtual_ipaddress {\n%s\n}\n}\n",
		name, id, priority, address)
}

// Each host is the master of two VIPs, so the first stop is a master's for some services and a backup's for the others.
func TestWayBackWithAMasterOnEachHost(t *testing.T) {
	t.Parallel()
	for _, protocol := range []struct {
		name, config, via string
		connect           func(*pair)
	}{
		{"BGP", pairOverBGP, "bgp", func(p *pair) { p.addRhidToRouter() }},
		{"OSPF", pairOverOSPF, "kernel", (*pair).startOSPF},
	} {
		t.Run(protocol.name, func(t *testing.T) {
			t.Parallel()
			p := newPair(t)
			masters, services := p.shareVIPs(protocol.via)
			p.install(protocol.config + webCheck + services)
			protocol.connect(p)
			for _, n := range p.Hosts {
				p.daemons[n] = n.StartRhid(configFile, "--node", n.Name)
			}
			p.Await("every service on its first node", 2*patience, func(s control.Status) bool {
				return !slices.ContainsFunc(s.Services, func(v control.Service) bool {
					return v.Standbys != 1 || len(v.Holders) != 1 || v.Holders[0].Node != v.Election.Candidates[0]
				})
			}, p.Hosts...)
			p.goBackToKeepalived(masters)
		})
	}
}

// shareVIPs writes keepalived's files, and returns each VIP's master and rhid's services. Half of the services have no ports.
func (p *pair) shareVIPs(via string) (masters map[vrrpAddress]*lab.Node, services string) {
	masters = map[vrrpAddress]*lab.Node{}
	instances := map[*lab.Node]string{}
	for i, ports := range []string{"9100", "9100", "", ""} {
		a := vrrpAddress{name: fmt.Sprint("s", i), address: fmt.Sprintf("10.1.0.%d/24", 100+i)}
		master, backup := p.Hosts[i%2], p.Hosts[1-i%2]
		masters[a] = master
		instances[master] += vrrpInstance(a.name, 10+i, 200, a.address)
		instances[backup] += vrrpInstance(a.name, 10+i, 100, a.address)
		services += fmt.Sprintf("  - {name: %s, vips: [%q], ports: [%s], via: [%s], order: [%s, %s], check: web, failback: {delay: 0s}}\n",
			a.name, a.vip(), ports, via, master.Name, backup.Name)
	}
	for n, text := range instances {
		n.WriteFile("/etc/vrrp.conf", text)
	}
	return masters, services
}

func (p *pair) startOSPF() {
	p.t.Helper()
	text := func(node, side string) string {
		return p.lb1.Rhid("config", "router", configFile, "--via", "kernel", "--secrets", "--node", node, "--side", side)
	}
	router := p.Node("router")
	for _, n := range []*lab.Node{router, p.lb1, p.lb2} {
		n.Must("sh", "-ec", `sed -i -E 's/^(ospfd|bfdd)=no/\1=yes/' /etc/frr/daemons; /usr/lib/frr/frrinit.sh restart >/var/log/frr.log 2>&1`)
	}
	labcluster.LoadFRRText(p.t, router, nil, text("lb1", "router"))
	for _, n := range p.Hosts {
		labcluster.LoadFRRText(p.t, n, nil, text(n.Name, "host"))
	}
}

// goBackToKeepalived starts keepalived and stops rhid, and expects that no client notices and that nobody is paged.
func (p *pair) goBackToKeepalived(masters map[vrrpAddress]*lab.Node) {
	p.t.Helper()
	terminals := map[vrrpAddress]*lab.Terminals{}
	options := lab.TerminalOptions{Held: 3, Idle: 1, RequestEvery: 200 * time.Millisecond, TransactionEvery: 200 * time.Millisecond}
	for a, master := range masters {
		p.waitServedAt(a, master)
		terminals[a] = p.Node("client").StartTerminals(a.server(), options)
	}
	for _, n := range p.Hosts {
		startKeepalived(n)
	}
	for a, master := range masters {
		hasAddress := func() bool { return master.Must("ip", "address", "show", "dev", "eth1", "to", a.vip().String()) != "" }
		p.WaitFor("keepalived's master of "+a.name, patience, hasAddress)
	}
	p.lb1.StopRhid(p.daemons[p.lb1], patience)
	p.wantNoPage(p.lb2, 12*time.Second)
	p.lb2.StopRhid(p.daemons[p.lb2], patience)
	p.WaitFor("the router to lose the host routes", patience, func() bool {
		return p.Node("router").Must("ip", "route", "show", "root", "10.1.0.96/28") == ""
	})
	for a, master := range masters {
		p.waitServedAt(a, master)
		result := terminals[a].Stop()
		p.t.Logf("%s: %v", a.name, result)
		if result.Losses() > 0 || len(result.Transactions) != 1 {
			p.t.Errorf("the terminals of %s have suffered from the way back", a.name)
		}
	}
}

func (p *pair) wantNoPage(n *lab.Node, d time.Duration) {
	p.t.Helper()
	var status control.Status
	if _, paged := lab.Poll(d, func() bool {
		status = p.MustStatus(n)
		return slices.ContainsFunc(status.Alarms, func(a control.Alarm) bool { return a.Row().Severity == alarm.Critical })
	}); paged {
		p.t.Errorf("%s pages: %+v", n.Name, status.Alarms)
	}
}

// lb2 runs no rhid. It answers for every VIP, as a retired host or as a router with proxy ARP, and serves none.
func TestAnAnswerOnTheLANKeepsNoVIPUnannounced(t *testing.T) {
	t.Parallel()
	for name, file := range map[string]struct{ nodes, order string }{
		"to a lone node":  {firstNode, "lb1"},
		"from a stranger": {firstNode + strings.NewReplacer("lb2", "lb3", "12", "13").Replace(secondNode), "lb1, lb3"},
		"from a node":     {firstNode + secondNode, "lb1, lb2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			startBesideAnswers(t, file.nodes, file.order)
		})
	}
}

func startBesideAnswers(t *testing.T, nodes, order string) {
	t.Helper()
	p := newPair(t)
	p.addIPv6AndRoutedVIP()
	p.lb1.Serve(":9200")
	p.lb2.Sysctl("net.ipv4.ip_forward", "1")
	p.lb2.Sysctl("net.ipv6.conf.all.forwarding", "1")
	p.lb2.Sysctl("net.ipv6.conf.all.proxy_ndp", "1")
	p.lb2.Must("sh", "-ec", "ip link add sink type veth peer name sunk; ip link set sink up; ip link set sunk up")
	const (
		retired  = "ip address add $1 dev eth1"
		retired6 = retired + " nodad"
		drops    = retired + `; nft "add table ip acl; add chain ip acl in { type filter hook input priority 0; };
			add rule ip acl in ip daddr $1 drop"`
		proxy = "ip route add $1 dev sink; ip neighbour add proxy ${1%/*} dev eth1"
	)
	cases := []struct{ name, address, ports, answer string }{
		{"retired", "10.1.0.100/32", "9200", retired},
		{"retired-no-ports", "10.1.0.101/32", "", retired},
		{"access-list", "10.1.0.102/32", "9200", drops},
		{"proxy", "10.1.0.103/32", "9200", proxy},
		{"proxy-no-ports", "10.1.0.104/32", "", proxy},
		{"retired-ipv6", "fd00:1::100/128", "9200", retired6},
		{"proxy-ipv6", "fd00:1::101/128", "9200", proxy},
	}
	p.lb2.Sysctl("net.ipv4.neigh.eth1.proxy_delay", "0")
	p.lb2.Sysctl("net.ipv6.neigh.eth1.proxy_delay", "0")
	config := nodes + webCheck
	for _, c := range cases {
		p.lb2.Must("sh", "-ec", c.answer, "sh", c.address)
		config += fmt.Sprintf("  - {name: %s, vips: [%q], ports: [%s], order: [%s], check: web}\n", c.name, c.address, c.ports, order)
	}
	p.lb1.WriteFile(configFile, config)
	p.addRhidToRouter()
	clients := map[string]*lab.Prober{}
	for _, c := range cases {
		host := vrrpAddress{address: c.address}.vip().Addr().String()
		clients[c.name] = p.Node("client").Probe(net.JoinHostPort(host, "9200"), 200*time.Millisecond)
	}
	started := time.Now()
	p.lb1.StartRhid(configFile, "--node", "lb1")
	for _, c := range cases {
		p.waitServed(clients[c.name], p.lb1)
		clients[c.name].Stop()
		outages := labcluster.Outages(clients[c.name].Attempts())
		t.Logf("%s: clients failed for %s after rhid's start", c.name, outages[len(outages)-1].To.Sub(started).Round(100*time.Millisecond))
	}
	p.Await("a warning for every service", patience, func(s control.Status) bool {
		return len(otherProgramAlarms(&s)) == len(cases)
	}, p.lb1)
}

func otherProgramAlarms(s *control.Status) []control.Alarm {
	return slices.DeleteFunc(slices.Clone(s.Alarms), func(a control.Alarm) bool { return a.Cause != alarm.CauseOtherProgram })
}

func TestKeepalivedReturnsOnTheStandby(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.install(pairOverBGP + webCheck +
		"  - {name: web, vips: [" + vrrpVIP + "/32], ports: [9100], order: [lb1, lb2], check: web, failback: {delay: 0s}}\n")
	p.addRhidToRouter()
	for _, n := range p.Hosts {
		n.StartRhid(configFile, "--node", n.Name)
	}
	p.waitServedAt(vrrpAddress{address: vrrpVIP + "/32"}, p.lb1)
	p.waitStandby(p.lb1)
	client := p.startClient(vrrpVIP)

	p.lb2.WriteFile("/etc/vrrp.conf", vrrpInstance("web", 10, 100, vrrpVIP))
	keepalived := startKeepalived(p.lb2)
	p.Await("a warning about lb2", patience, func(s control.Status) bool {
		return slices.ContainsFunc(otherProgramAlarms(&s), func(a control.Alarm) bool { return a.AffectedNode == "lb2" })
	}, p.Hosts...)
	const cause = "another program such as keepalived has the VIP of web on lb2"
	p.wantOutput(p.lb1, "rhid drain node:lb2 --why test --wait 20s", false, "not safe to stop", cause)
	p.wantOutput(p.lb1, "rhid undrain node:lb2 --wait 20s", true, "unverified", cause)
	p.wantOutput(p.lb1, "rhid drain node:lb1 --why test --wait 20s", true, "announced by lb2", "unverified", cause)
	p.wantOutput(p.lb1, "rhid undrain node:lb1 --wait 20s", false, "not done", cause)
	p.wantOutput(p.lb1, "rhid failback --why test --wait 20s", false, "not done", cause)
	p.wantNoPage(p.lb1, time.Second)
	p.wantOutput(p.lb1, "rhid switch web --to lb2 --why test --wait 20s", true, "unverified", cause)
	p.lb1.Rhid("switch", "web", "--auto")

	p.stop(keepalived)
	p.wantOutput(p.lb1, "rhid failback --why test --wait 20s", true, "announced by lb1", "verified: service probes")
	p.Await("the end of the warning", patience, func(s control.Status) bool { return len(otherProgramAlarms(&s)) == 0 }, p.Hosts...)
	result := client.Stop()
	t.Logf("clients failed for %s: %+v", result.LongestOutage, result)
	if result.Failed > 0 {
		t.Error("a client has failed")
	}
}
