//go:build integration

// Package routed_test has hosts with a routed link to each of two routers. It shows that the replies to the clients leave a dead router.
package routed_test

import (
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
	vip        = "10.255.0.10"
	frrInit    = "/usr/lib/frr/frrinit.sh"

	// servedWithin is how long after a fault or a repair a client may still fail.
	servedWithin = 10 * time.Second
	// aftermath is how long the clients are watched beyond that.
	aftermath = 4 * time.Second
	// settleLimit allows for the start of a router, and for the hold-down that follows it.
	settleLimit = 90 * time.Second
)

// configText takes further keys of the section bgp.
const configText = `
cluster: {name: routed, insecure: true}
bgp: {asn: 65010%s}
allow: [10.255.0.0/24]
sites:
  - name: a
    routers:
      - {name: tor-a1, address: "${router1}", source: "${uplink1}", asn: 65001, bfd: {interval: 300ms}}
      - {name: tor-a2, address: "${router2}", source: "${uplink2}", asn: 65001, bfd: {interval: 300ms}}
  - name: b
    routers:
      - {name: tor-b1, address: "${router1}", source: "${uplink1}", asn: 65002, bfd: {interval: 300ms}}
      - {name: tor-b2, address: "${router2}", source: "${uplink2}", asn: 65002, bfd: {interval: 300ms}}
nodes:
  - {name: a1, site: a, address: 10.1.0.1, vars: {router1: 10.1.1.2, uplink1: 10.1.1.3, router2: 10.1.2.2, uplink2: 10.1.2.3}}
  - {name: a2, site: a, address: 10.1.0.2, vars: {router1: 10.1.1.4, uplink1: 10.1.1.5, router2: 10.1.2.4, uplink2: 10.1.2.5}}
  - {name: b1, site: b, address: 10.2.0.1, vars: {router1: 10.2.1.2, uplink1: 10.2.1.3, router2: 10.2.2.2, uplink2: 10.2.2.3}}
services:
  - {name: atm, vips: [10.255.0.10/32], ports: [8001], order: [a1, a2, b1], check: {type: tcp, address: "self:8001"}}
`

func TestTrackedGateways(t *testing.T) {
	n := start(t, ", track_gateways: false")
	if text := n.doctor("a1"); !strings.Contains(text, "dead-next-hop on a1") || !strings.Contains(text, "track_gateways: false") {
		t.Errorf("with the key off, doctor says:\n%s", text)
	}
	for _, host := range n.Hosts {
		host.WriteFile(configFile, fmt.Sprintf(configText, ""))
		host.Rhid("reload")
	}
	if text := n.doctor("a1"); strings.Contains(text, "dead-next-hop") {
		t.Errorf("by default, doctor says:\n%s", text)
	}

	for _, f := range []fault{n.pulledCable(), n.stoppedRouter(), n.routerWithoutPower()} {
		n.expectServed(f.name, f.begin, "a1")
		n.expectServed("the repair of "+f.name, func() {
			f.repair()
			n.awaitRest()
		}, "a1")
	}

	n.pulledCable().begin()
	a1 := n.Node("a1")
	n.WaitFor("a detour at a1", servedWithin, func() bool { return detoursOf(a1) != "" })
	a1.StopRhid(n.daemons["a1"], settleLimit)
	if left := detoursOf(a1); left != "" {
		t.Errorf("the stopped daemon has left these routes:\n%s", left)
	}
}

// network is the running lab.
type network struct {
	*labcluster.Cluster

	t       *testing.T
	daemons map[string]*lab.Proc
}

// start returns when a1 serves. Each host has a static default route over both of its routers.
func start(t *testing.T, bgpKeys string) *network {
	t.Helper()
	n := &network{Cluster: labcluster.Start(t, "testdata/routed.clab.yml", "a1", "a2", "b1"), t: t, daemons: map[string]*lab.Proc{}}
	for _, host := range n.Hosts {
		host.Serve(":8001")
		host.WriteFile(configFile, fmt.Sprintf(configText, bgpKeys))
	}
	n.configureRouters()
	for _, host := range n.Hosts {
		n.daemons[host.Name] = host.StartRhid(configFile, "--node", host.Name)
	}
	n.awaitRest()
	n.Await("atm to be up at a1", settleLimit, func(s control.Status) bool {
		atm := s.Services[0]
		return atm.State == control.StateUp && len(atm.Holders) == 1 && atm.Holders[0].Node == "a1" && len(atm.Handovers) == 0
	})
	return n
}

// siteRouterText is what a site's router has before rhid comes. Its arguments are the site, the router and its partner's end of their link.
const siteRouterText = `router bgp 6500%[1]d
 bgp router-id 10.%[1]d.%[2]d.255
 no bgp ebgp-requires-policy
 neighbor 10.%[1]d.%[2]d.254 remote-as 65000
 neighbor 10.%[1]d.%[2]d.254 timers connect 1
 neighbor 10.%[1]d.%[2]d.254 bfd
 neighbor 10.%[1]d.3.%[3]d remote-as internal
 neighbor 10.%[1]d.3.%[3]d timers connect 1
 neighbor 10.%[1]d.3.%[3]d bfd
 address-family ipv4 unicast
  redistribute connected
  redistribute static
  neighbor 10.%[1]d.3.%[3]d next-hop-self
 exit-address-family
exit
`

// configureRouters starts the routers. Those of the sites also get the text that rhid prints on a1.
func (n *network) configureRouters() {
	wan := "router bgp 65000\n no bgp ebgp-requires-policy\n"
	for i, site := range []string{"a", "b"} {
		number := i + 1
		for router := 1; router <= 2; router++ {
			name := fmt.Sprint("tor-", site, router)
			text := fmt.Sprintf(siteRouterText, number, router, 2-router)
			for host := 1; host <= 2; host++ {
				if _, exists := n.Find(fmt.Sprint(site, host)); exists {
					text += fmt.Sprintf("ip route 10.%[1]d.0.%d/32 10.%[1]d.%[3]d.%d %s%[2]d\n", number, host, router, 2*host+1, site)
				}
			}
			n.startRouter(name, text+n.Node("a1").Rhid("config", "router", configFile, "--router", name))
			wan += fmt.Sprintf(" neighbor %[1]s remote-as 6500%d\n neighbor %[1]s bfd\n", fmt.Sprintf("10.%d.%d.255", number, router), number)
		}
	}
	n.startRouter("wan", wan+" address-family ipv4 unicast\n  redistribute connected\n")
}

func (n *network) startRouter(name, text string) {
	router := n.Node(name)
	router.WriteFile("/etc/frr/frr.conf", text)
	router.Must("sed", "-i", "-e", "s/bgpd=no/bgpd=yes/", "-e", "s/bfdd=no/bfdd=yes/", "/etc/frr/daemons")
	startFRR(router)
}

func startFRR(router *lab.Node) {
	router.Must("sh", "-c", frrInit+" start >/var/log/frr-start.log 2>&1")
}

// awaitRest waits until all sessions are up, the WAN reaches the VIP through both routers of a site, and no host avoids a router.
func (n *network) awaitRest() {
	n.t.Helper()
	n.Await("all sessions", settleLimit, func(s control.Status) bool {
		return !slices.ContainsFunc(s.Neighbours, func(r control.Neighbour) bool { return !r.Established })
	})
	n.WaitFor("two paths to the VIP, and no detour", settleLimit, func() bool {
		time.Sleep(500 * time.Millisecond) // Each look starts programs.
		hasDetours := slices.ContainsFunc(n.Hosts, func(host *lab.Node) bool { return detoursOf(host) != "" })
		return !hasDetours && strings.Count(n.Node("wan").Must("ip", "route", "show", vip), "nexthop") == 2
	})
}

func detoursOf(host *lab.Node) string { return host.Must("ip", "route", "show", "proto", "178") }

func (n *network) doctor(host string) string {
	return n.Node(host).Must("sh", "-c", "rhid doctor 2>&1 || true")
}

// fault is something that breaks the way through one router of site a.
type fault struct {
	name          string
	begin, repair func()
}

func (n *network) pulledCable() fault {
	return fault{"a pulled cable of a1", func() { n.Cut("tor-a1:a1") }, func() { n.Heal("tor-a1:a1") }}
}

// stoppedRouter keeps its links and answers ARP, but has no routes.
func (n *network) stoppedRouter() fault {
	router := n.Node("tor-a2")
	return fault{"a stopped router", func() { router.Must(frrInit, "stop") }, func() { startFRR(router) }}
}

// routerWithoutPower falls silent while its neighbours keep their carrier, as behind a media converter.
func (n *network) routerWithoutPower() fault {
	router := n.Node("tor-a1")
	links := []string{"tor-a1:a1", "tor-a1:a2", "tor-a1:pair", "tor-a1:wan"}
	begin := func() {
		for _, link := range links {
			n.Blackhole(link)
		}
		router.Must("sh", "-c", "pkill -KILL 'watchfrr|zebra|staticd|bfdd|bgpd'; rm -f /run/frr/*.pid; ip nexthop flush")
	}
	repair := func() {
		for _, link := range links {
			n.Unblackhole(link)
		}
		startFRR(router)
	}
	return fault{"a router without power", begin, repair}
}

// expectServed opens 50 connections a second from the branch, each a flow of its own, while change runs and for some time after it began.
// None that starts later than servedWithin may fail, and only the given nodes may answer.
func (n *network) expectServed(what string, change func(), nodes ...string) {
	n.t.Helper()
	client := n.Node("branch").Probe(vip+":8001", 20*time.Millisecond)
	began := time.Now()
	change()
	time.Sleep(max(aftermath, time.Until(began.Add(servedWithin+aftermath))))
	result := client.Stop()
	var lastFailure time.Duration
	failed := 0
	for _, outage := range labcluster.Outages(client.Attempts()) {
		lastFailure = outage.To.Sub(began)
		failed += len(outage.Attempts)
	}
	n.t.Logf("%s: %d of %d connections failed or lost a SYN, the last after %v; served by %v",
		what, failed, result.OK+result.Failed, lastFailure.Round(10*time.Millisecond), result.Who)
	if lastFailure > servedWithin {
		n.t.Errorf("%s: clients still failed after %v, want at most %v", what, lastFailure, servedWithin)
	}
	for node := range result.Who {
		if !slices.Contains(nodes, node) {
			n.t.Errorf("%s: %s has served clients, want only %v:\n%s", what, node, nodes, n.Node(node).Rhid("events"))
		}
	}
}
