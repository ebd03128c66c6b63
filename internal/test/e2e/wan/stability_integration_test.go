//go:build integration

package wan

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
)

// disturbance is a fault that ends by itself.
type disturbance struct {
	design
	length time.Duration
	begin  func(*network) (end func())
}

func (n *network) holdConnections() *lab.Terminals {
	address := netip.AddrPortFrom(netip.MustParsePrefix(vip4).Addr(), servicePort)
	return n.Node("branch").StartTerminals(address.String(), lab.TerminalOptions{Held: 20, Idle: 4, RequestEvery: 200 * time.Millisecond})
}

// endure starts a network, disturbs it, and expects every connection to survive that and the recovery.
func endure(t *testing.T, d *disturbance) *network {
	t.Helper()
	n := startServing(t, &d.design)
	terminals := n.holdConnections()
	began := time.Now()
	end := d.begin(n)
	n.observe(d.length - time.Since(began))
	end()
	n.observe(retryWindow())
	if result := terminals.Stop(); result.Losses() > 0 {
		t.Errorf("connections were lost: %v", result)
	}
	return n
}

func silencing(links ...string) func(*network) func() {
	return func(n *network) func() { return n.silence(links...) }
}

func dropping(nodes []string, hook, match string) func(*network) func() {
	return func(n *network) func() {
		n.dropPackets(nodes, hook, match)
		return func() { n.passPackets(nodes...) }
	}
}

func pausingDaemon(n *network) func() { return n.pauseDaemon("a1") }

func pausingHost(n *network) func() { return n.pauseHost("a1") }

// The client's packets may be lost during these faults, but it stays with a1.
func TestBlipMovesNothing(t *testing.T) {
	t.Parallel()
	const blip, lossy = 1500 * time.Millisecond, "iifname eth1 numgen random mod 100 < 20"
	ports := design{ServiceProbes: true}
	runVariants(t, map[string]*disturbance{
		"host":                {ports, blip, pausingHost},
		"link of a1":          {design{}, blip, silencing("a1:eth1")},
		"host with FRR OSPF":  {design{Routing: ospf, OnlyDaemon: frr}, blip, pausingHost},
		"host with BIRD OSPF": {design{Routing: ospf, OnlyDaemon: bird, ServiceProbes: true}, blip, pausingHost},
		"link with OSPF":      {design{Routing: ospf}, blip, silencing("a1:eth1")},
		"uplink":              {design{Routing: bgpIntoOSPF}, blip, silencing(siteAUplink)},
		"20 percent loss":     {ports, retryWindow(), dropping([]string{"a1", "router-a"}, "prerouting", lossy)},
	}, func(t *testing.T, d *disturbance) {
		endure(t, d).expectServers("a1")
	})
}

func TestFaultOffTheClientsPathCostsNothing(t *testing.T) {
	t.Parallel()
	const long, probes = 5 * time.Second, "udp dport 7847"
	partition := partitioningSites(0)
	runVariants(t, map[string]*disturbance{
		"paused daemon":        {design{SlowFailback: true}, 3 * time.Second, pausingDaemon},
		"management network":   {design{}, 2 * time.Second, silencing("a1:eth9", "a2:eth9", "b1:eth9", "b2:eth9")},
		"gossip with OSPF":     {design{Routing: ospf, Order: "a1, b1, a2, b2"}, long, silencing("a1:eth9")},
		"daemon with OSPF":     {design{Routing: ospf}, 1500 * time.Millisecond, pausingDaemon},
		"standby with OSPF":    {design{Routing: ospf}, long, silencing("a2:eth2", "a2:eth9")},
		"sites with OSPF":      {design{Routing: ospf, EqualCosts: true}, long, partition},
		"standby":              {design{}, long, silencing("a2:eth2", "a2:eth9")},
		"standby's router":     {design{ServiceProbes: true}, long, silencing("a2:eth2")},
		"other site's uplink":  {design{}, long, silencing("wan:eth6")},
		"between the sites":    {design{}, long, partition},
		"sites in one AS":      {design{OneAS: true}, long, partition},
		"gossip returns last":  {design{OneAS: true}, long, partitioningSites(long)},
		"one-way probe filter": {design{}, long, dropping([]string{"wan"}, "forward", "iifname eth6 "+probes)},
		"probe filter on a1":   {design{}, long, dropping([]string{"a1"}, "input", probes)},
	}, func(t *testing.T, d *disturbance) {
		n := endure(t, d)
		n.expectOutage(0)
		n.expectServers("a1")
	})
}

func TestProgressOfClientsOutranksLostProbes(t *testing.T) {
	t.Parallel()
	n := startServing(t, &design{ServiceProbes: true})
	terminals := n.holdConnections()
	n.dropPackets([]string{"a1"}, "input", fmt.Sprintf("ip daddr %s ip saddr != 10.0.7.1", vip4))
	n.expectLastingAlarm(retryWindow(), control.AlarmProbesFiltered)
	if result := terminals.Stop(); result.Losses() > 0 {
		t.Errorf("connections were lost: %v", result)
	}
	n.expectOutage(0)
	n.expectServers("a1")
}

// a2 takes over, and a1 wakes while a2 still holds back the resets of its connections.
func TestPausedHostKeepsConnections(t *testing.T) {
	t.Parallel()
	runVariants(t, map[string]design{
		"BGP":       {},
		"FRR OSPF":  {Routing: ospf, OnlyDaemon: frr},
		"BIRD OSPF": {Routing: ospf, OnlyDaemon: bird},
	}, func(t *testing.T, d design) {
		d.ServiceOption = "keep_connections: true"
		d.SlowFailback = true
		n := endure(t, &disturbance{d, 5 * time.Second, pausingHost})
		if n.awaitActive("a2"); !d.UsesOSPF() { // a returning adjacency revives the old LSA until the routing daemon flushes it
			n.expectServers("a1", "a2")
		}
	})
}

func TestReturningHostDoesNotDrawTrafficBack(t *testing.T) {
	t.Parallel()
	runVariants(t, map[string]time.Duration{"within the hold time": 4 * time.Second, "after it": 12 * time.Second},
		func(t *testing.T, silence time.Duration) {
			n := startServing(t, &design{SlowFailback: true})
			end := n.silence("a1:eth1", "a1:eth9")
			n.observe(silence)
			n.startMeasurement("a2")
			end()
			n.awaitActive("a2")
			n.observe(retryWindow())
			n.expectOutage(0)
			n.expectServers("a2")
		})
}

// partitioningSites separates the sites. When that ends, gossip returns by lag later than the routers' link.
func partitioningSites(lag time.Duration) func(*network) func() {
	const otherSite = "ip saddr . ip daddr != { 10.7.0.1 . 10.7.0.2, 10.7.0.2 . 10.7.0.1, 10.7.0.3 . 10.7.0.4, 10.7.0.4 . 10.7.0.3 }"
	return func(n *network) func() {
		restoreLink := n.silence("wan:eth6")
		restoreGossip := dropping(hosts(), "input", "iifname eth9 "+otherSite)(n)
		return func() {
			restoreLink()
			time.Sleep(lag)
			restoreGossip()
		}
	}
}
