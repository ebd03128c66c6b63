package sim

import (
	"strings"
	"time"
)

// This file has the families about other programs on the hosts: a proxy that cannot connect its clients, and keepalived.

// behindProxyFaults returns each way in which the proxies of some hosts can accept clients and then fail them.
func (r referenceWorld) behindProxyFaults(hosts string) []fault {
	return r.faultsOf([]faultKind{
		{name: "clients-refused-behind-proxy", begin: "fail-behind-proxy refused $"},
		{name: "second-port-lacks-servers", begin: "fail-behind-proxy second-port $"},
		{name: "no-source-ports", begin: "fail-behind-proxy source-ports $"},
	}, hosts)
}

// behindProxyCases has each such fault at the active node, in its site and everywhere. It lasts, or ends before or after the nodes' wait.
func behindProxyCases() (cases []*matrixCase) {
	for _, world := range withBothProtocols(plainReference, perSiteReference, oneSiteReference) {
		for _, hosts := range []string{"a1", "a1,a2", "all"} {
			if hosts == "a1,a2" && len(world.sites()) == 1 {
				continue
			}
			for _, lasting := range world.behindProxyFaults(hosts) {
				for _, f := range []fault{lasting, lasting.endingAfter(2 * time.Second), lasting.endingAfter(10 * time.Second)} {
					for _, traffic := range []string{"busy", "quiet"} {
						c := world.newCase(traffic, f)
						c.sampled = c.world == "reference/ebgp/busy" || c.seed%20 == 0
						cases = append(cases, c)
					}
				}
			}
		}
	}
	return cases
}

// otherProgramCases has keepalived with the VIP on a host of the first site: since the hosts' boot, or from a later start beside rhid.
// Each case comes alone, and with a later fault of the node that should then serve.
func otherProgramCases() (cases []*matrixCase) {
	const repair = "undo other-program $"
	bootsWithVIP := faultKind{name: "keepalived-boots", begin: "crash all\nwait 1s\nother-program $\nstart all", repair: repair}
	startsLater := faultKind{name: "keepalived-starts", begin: "other-program $"}
	// The owner is a host that is off, so it answers ARP and serves nobody.
	staleAnswer := fault{
		name: "stale-arp-answer@a2", begin: "crash all\nwait 10s\nother-program a2\nstart a1", repair: "undo other-program a2\nstart all",
	}
	for _, world := range withBothProtocols(plainReference, oneSiteReference) {
		sequences := [][]fault{{staleAnswer}}
		for _, owner := range []string{"a1", "a2"} {
			for _, kind := range []faultKind{bootsWithVIP, startsLater} {
				active := "a1"
				if kind == bootsWithVIP {
					active = owner
				}
				first := world.faultsOf([]faultKind{kind}, owner)[0]
				sequences = append(sequences, []fault{first})
				events := strings.ReplaceAll("restart@$ drain@$ session-lost@$ proxy-exits@$", "$", active)
				for _, event := range append(world.faultsAmong(events), world.proxyFaultsAmong(events)...) {
					sequences = append(sequences, []fault{first, event})
				}
			}
		}
		for _, faults := range sequences {
			c := world.newCase("busy", faults...)
			c.gaps = []time.Duration{time.Minute}
			c.sampled = c.world == "reference-one-site/host-ospf/busy" || c.seed%20 == 0
			cases = append(cases, c)
		}
	}
	return cases
}
