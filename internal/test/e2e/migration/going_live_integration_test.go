//go:build integration

package migration

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// vrrpAddress is one way in which keepalived has a VIP.
type vrrpAddress struct{ name, address, options string }

func (a vrrpAddress) vip() netip.Prefix {
	address := netip.MustParsePrefix(a.address).Addr()
	return netip.PrefixFrom(address, address.BitLen())
}

func (a vrrpAddress) server() string { return netip.AddrPortFrom(a.vip().Addr(), 9100).String() }

func vrrpAddresses() []vrrpAddress {
	return []vrrpAddress{
		{name: "plain", address: "10.1.0.100/24"},
		{name: "vmac", address: "10.1.0.101/32", options: "use_vmac"},
		{name: "ipv6", address: "fd00:1::100/64"},
		{name: "ipv6-vmac", address: "fd00:1::101/128", options: "use_vmac"},
		{name: "routed", address: routedVIP + "/32"},
	}
}

// prefersLB1 would move each service to lb1 at once.
const prefersLB1 = `cluster: {key_file: /var/lib/rhid/gossip.keys}
bgp: {asn: 65010}
nodes:
  - {name: lb1, address: 10.1.0.11, routers: [{address: 10.1.0.1, asn: 65000, bfd: {}, next_hop6: "fd00:1::11"}]}
  - {name: lb2, address: 10.1.0.12, routers: [{address: 10.1.0.1, asn: 65000, bfd: {}, next_hop6: "fd00:1::12"}]}
checks:
  web: {type: http, address: "127.0.0.1:8080"}
services:
`

// keepalived runs only on lb2, so nothing but rhid can replace that host.
func TestGoingLiveLeavesTheVIPsToKeepalived(t *testing.T) {
	t.Parallel()
	p := newPair(t)
	p.addIPv6AndRoutedVIP()
	config, instances := prefersLB1, ""
	for i, a := range vrrpAddresses() {
		config += fmt.Sprintf("  - {name: %s, vips: [%q], ports: [9100], order: [lb1, lb2], check: web, failback: {delay: 0s}}\n",
			a.name, a.vip())
		instances += fmt.Sprintf("vrrp_instance %s {\ninterface eth1\nvirtual_router_id %d\n%s\nvirtual_ipaddress {\n%s\n}\n}\n",
			a.name, 10+i, a.options, a.address)
	}
	p.lb2.WriteFile("/etc/vrrp.conf", instances)
	startKeepalived(p.lb2)
	p.install(config)
	p.addRhidToRouter()
	terminals := map[string]*lab.Terminals{}
	for _, a := range vrrpAddresses() {
		p.waitServedAt(a, p.lb2)
		terminals[a.name] = p.Node("client").StartTerminals(a.server(), lab.TerminalOptions{Held: 2, RequestEvery: 200 * time.Millisecond})
	}
	p.wantOutput(p.lb2, "rhid config check --node lb2 "+configFile, true, "another program has 10.1.0.100 of service plain on eth1")

	t.Log("the standby goes live first")
	p.lb1.StartRhid(configFile, "--node", "lb1")
	p.waitLeftToKeepalived()
	p.wantOutput(p.lb1, "rhid doctor || true", true, "no node announces service plain, because another program")

	t.Log("keepalived's master goes live, and announces")
	master := p.lb2.StartRhid(configFile, "--node", "lb2")
	p.Await("every service up at lb2", patience, func(s control.Status) bool {
		return !slices.ContainsFunc(s.Services, func(v control.Service) bool {
			return v.State != control.StateUp || len(v.Holders) != 1 || v.Holders[0].Node != "lb2"
		})
	}, p.lb1)
	p.wantRouteToStay(vrrpVIP+"/32", 5*time.Second)

	t.Log("its rhid is stopped")
	p.lb2.StopRhid(master, patience)
	p.waitLeftToKeepalived()
	for name, held := range terminals {
		if result := held.Stop(); result.Losses() > 0 {
			t.Errorf("the terminals of %s: %v", name, result)
		}
	}

	t.Log("its host goes silent")
	p.Blackhole("lb2:eth1")
	for _, a := range vrrpAddresses() {
		p.waitServedAt(a, p.lb1)
	}
}

func (p *pair) addIPv6AndRoutedVIP() {
	p.t.Helper()
	for _, name := range []string{"router", "lb1", "lb2", "client"} {
		for _, links := range []string{"default", "all"} {
			p.Node(name).Sysctl("net.ipv6.conf."+links+".accept_dad", "0")
			p.Node(name).Sysctl("net.ipv6.conf."+links+".disable_ipv6", "0")
		}
	}
	p.Node("router").Sysctl("net.ipv6.conf.all.forwarding", "1")
	p.Node("router").Must("sh", "-ec",
		"ip address add fd00:1::1/64 dev br0 nodad; ip address add fd00:2::1/64 dev eth3 nodad; ip route add 10.255.0.0/24 dev br0")
	for name, address := range map[string]string{"lb1": "fd00:1::11", "lb2": "fd00:1::12", "client": "fd00:2::2"} {
		network, _, _ := strings.Cut(address, "::")
		p.Node(name).Must("sh", "-ec", "ip address add "+address+"/64 dev eth1 nodad; ip route add default via "+network+"::1")
	}
}

func (p *pair) waitServedAt(a vrrpAddress, by *lab.Node) {
	p.t.Helper()
	client := p.Node("client").Probe(a.server(), 50*time.Millisecond)
	defer client.Stop()
	p.waitServed(client, by)
}

// waitLeftToKeepalived waits until lb1 warns of each service, and then expects no route and no page for longer than any wait of a start.
func (p *pair) waitLeftToKeepalived() {
	p.t.Helper()
	p.Await("every service left to keepalived", patience, func(s control.Status) bool {
		return !slices.ContainsFunc(s.Services, func(v control.Service) bool {
			isWarning := func(a control.Alarm) bool { return a.Code == control.AlarmHost && a.Service == v.Name }
			return v.Evidence[0].Basis != control.BasisOtherProgram || !slices.ContainsFunc(s.Alarms, isWarning)
		})
	}, p.lb1)
	var status control.Status
	_, failed := lab.Poll(12*time.Second, func() bool {
		status = p.MustStatus(p.lb1)
		isClaimed := func(v control.Service) bool { return v.State != control.StateUnverified || len(v.Holders) > 0 }
		pages := func(a control.Alarm) bool { return a.Row().Severity == alarm.Critical }
		return slices.ContainsFunc(status.Services, isClaimed) || slices.ContainsFunc(status.Alarms, pages)
	})
	screen, _ := output(p.lb1, "rhid status; rhid explain plain; rhid doctor")
	p.t.Log(screen)
	if failed {
		p.t.Fatalf("lb1 announces, pages or claims to know the state: %+v", status.Alarms)
	}
}
