package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file has the families in which no single moment shows the fault: brief gaps, or an earlier event that the nodes remember.

// intermittentCases has faults that come and go, each time more briefly than loss_time: at the active node, in its site and everywhere.
func intermittentCases() (cases []*matrixCase) {
	ofHosts := []faultKind{
		{name: "host-drops-vip", begin: "black-hole host $"},
		{name: "ports-dropped", begin: "black-hole port $"},
		{name: "new-connections-dropped", begin: "black-hole new-connections $"},
		{name: "router-drops-vip", begin: "black-hole router $"},
		{name: "proxy-exits", begin: "exit-proxy $"},
	}
	rhythms := []rhythm{{800 * time.Millisecond, time.Second}, {1500 * time.Millisecond, 2 * time.Second}}
	for _, world := range withBothProtocols(plainReference) {
		faults := slices.Concat(world.lanFaults("a"), world.faultsAmong("uplink-silent@a link-silent@a1"))
		for _, hosts := range []string{"a1", "a1,a2", "all"} {
			faults = append(faults, world.faultsOf(ofHosts, hosts)...)
		}
		for _, c := range world.flapEach(nil, faults, rhythms) {
			c.sampled = strings.HasSuffix(c.world, "/busy")
			cases = append(cases, c)
		}
	}
	return cases
}

// slowRhythmCases repeats faults with long pauses, so that their gaps need one to two minutes to add up to a page, or never do.
func slowRhythmCases() (cases []*matrixCase) {
	ofAll := []faultKind{
		{name: "host-drops-vip", begin: "black-hole host $"},
		{name: "session-lost", begin: "drop-session $"},
		{name: "proxy-exits", begin: "exit-proxy $"},
		{name: "servers-refuse", begin: "lose-servers all $"},
	}
	rhythms := []rhythm{
		{800 * time.Millisecond, 4 * time.Second}, {3 * time.Second, 10 * time.Second}, {3 * time.Second, 17 * time.Second},
		{6 * time.Second, 40 * time.Second},
	}
	failedCheck := fault{name: "health-page-stalls@all", begin: "stall-health-page all"}
	for _, world := range withBothProtocols(plainReference, clusterKind{"reference-one-node", setup{Nodes: []string{"a1"}}}) {
		faults := slices.Concat(world.faultsOf(ofAll, "all"), world.lanFaults("a"))
		if len(world.nodes()) > 1 {
			faults = slices.Concat(faults, world.faultsAmong("host-drops-vip@a1 link-silent@a1"), world.behindProxyFaults("a1,a2")[:1])
		}
		add := func(f fault, each rhythm) {
			c := world.newCase("busy", f.flapping(each.length, each.pause))
			c.watchFor = 4 * time.Minute
			fillsWindow := each.pause == 17*time.Second // Its gaps add up to a page only in the second minute.
			c.sampled = (world.policy == PlainBGP && f.strikes("all") && (fillsWindow || f == failedCheck)) || c.seed%12 == 0
			cases = append(cases, c)
		}
		for _, f := range faults {
			for _, each := range rhythms {
				add(f, each)
			}
		}
		add(failedCheck, rhythm{300 * time.Millisecond, 8700 * time.Millisecond}) // One check in nine fails, and no client does.
	}
	return cases
}

// harmlessEvents returns events that end by themselves, and after which the service should be where it was.
func (r referenceWorld) harmlessEvents() []fault {
	const restart = "lose-servers active a1,a2 2s\n"
	events := []fault{
		{name: "health-page-stalls@all", begin: "stall-health-page all 12s"},
		{name: "servers-restart-twice@a", begin: restart + "wait 10s\n" + restart + "wait 2s"},
		{name: "shared-servers-restart@all", begin: "lose-servers all all 3s\nwait 3s"},
		{name: "line-goes-silent@all", begin: "silence-line 800ms\nwait 1s"},
		{name: "many-packets-lost@all", begin: "lose-packets 0.2 10s\nwait 10s"},
		{name: "standby-proxy-restarts@a2", begin: "exit-proxy a2 300ms\nwait 1s"},
		{name: "conntrack-burst@all", begin: "black-hole conntrack all\nwait 10s\nundo black-hole conntrack all"},
	}
	if r.policy == HostOSPF {
		return append(events, fault{name: "lan-routes-return@a", begin: "lose-lan-routes a 3s\nwait 3s"})
	}
	return append(events, fault{name: "gateway-fails-over@a", begin: "lose-gateway a 3s\nwait 3s"})
}

// aftermathCases has a harmless event, and later one fault of the active node. What the nodes remember must not hinder the failover.
func aftermathCases() (cases []*matrixCase) {
	const ofActiveNode = "crash@a1 stop@a1 session-lost@a1 host-drops-vip@a1 router-drops-vip@a1"
	fullTable := fault{name: "conntrack-full@a1", begin: "black-hole conntrack a1", repair: "undo black-hole conntrack a1"}
	for _, world := range withBothProtocols(plainReference) {
		faults := slices.Concat(world.faultsAmong(ofActiveNode), world.proxyFaultsAmong("proxy-exits@a1"), []fault{fullTable})
		for _, event := range world.harmlessEvents() {
			for _, f := range faults {
				for _, gap := range []time.Duration{5 * time.Second, 50 * time.Second, 5 * time.Minute} {
					later := event
					later.name += fmt.Sprint(",", gap, "-earlier")
					c := world.newCase("busy", later, f)
					c.gaps = []time.Duration{gap}
					c.independentFaults = 1
					c.setup.TwoFlows = strings.HasPrefix(event.name, "conntrack") || f == fullTable
					meetsItsMemory := f.name == "proxy-exits@a1" || (f == fullTable && strings.HasPrefix(event.name, "conntrack"))
					c.sampled = (meetsItsMemory && world.policy == PlainBGP) || c.seed%25 == 0
					cases = append(cases, c)
				}
			}
		}
	}
	return cases
}

// accessListCases has routers that drop probes, since before the first start or for a minute, and then an ordinary fault.
func accessListCases() (cases []*matrixCase) {
	const events = `crash@a1 service-fails@a1 session-lost@a1 link-silent@a1 host-drops-vip@a1 new-connections-dropped@a1 router-drops-vip@a1
		no-listener@a1 drain@a1 uplink-cut@a`
	for _, world := range referenceWorlds() {
		for _, where := range []Firewall{AtRouters, AtVIPs, OnlyServicePorts} {
			added := world.faultsOf([]faultKind{{name: "new-access-list", begin: "firewall $"}}, string(where))[0]
			old := fault{name: "old-access-list@" + string(where), begin: "wait 1s", repair: added.repair}
			for _, event := range slices.Concat(world.faultsAmong(events), world.lanFaults("a")) {
				for _, list := range []fault{added, old} {
					c := world.sequenceCase(list, event)
					if list == old {
						c.setup.Firewall = where
					}
					c.sampled = (world.name == "reference" && event.name == "router-drops-vip@a1") || c.seed%20 == 0
					cases = append(cases, c)
				}
			}
		}
	}
	return cases
}
