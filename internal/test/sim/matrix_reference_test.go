package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file has the families that run in the network of the reference deployment.

// referenceWorld is a cluster in that network, with OSPF or BGP.
type referenceWorld struct {
	clusterKind

	policy Policy
}

// These clusters have one active node, one in each site, and only one site.
var (
	plainReference   = clusterKind{"reference", setup{}}
	perSiteReference = clusterKind{"reference-per-site", setup{Service: "scope: site"}}
	oneSiteReference = clusterKind{"reference-one-site", setup{Nodes: strings.Fields("a1 a2")}}
)

// referenceWorlds has a service with one active node, one that is active in both sites, and one whose first site has a single node.
func referenceWorlds() []referenceWorld {
	return withBothProtocols(plainReference, perSiteReference, clusterKind{"reference-lone-node", setup{Nodes: strings.Fields("a1 b1 b2")}})
}

func withBothProtocols(clusters ...clusterKind) (worlds []referenceWorld) {
	for _, cluster := range clusters {
		worlds = append(worlds, referenceWorld{cluster, PlainBGP}, referenceWorld{cluster, HostOSPF})
	}
	return worlds
}

// newCase has the configuration that `rhid init` writes. Most cases gossip on the uplinks, as the deployment does.
func (r referenceWorld) newCase(traffic string, faults ...fault) *matrixCase {
	c := newCase(r.clusterKind, r.policy, traffic, faults...)
	c.setup.Deployment = true
	c.setup.SameAS = false
	c.setup.InBandGossip = !c.setup.InBandGossip
	return c
}

// proxyFaults returns the faults of the proxies and their servers.
func (r referenceWorld) proxyFaults() (faults []fault) {
	ofHost := []faultKind{
		{name: "proxy-exits", begin: "exit-proxy $"},
		{name: "proxy-restarts", begin: "exit-proxy $ 600ms", repair: noRepair},
		{name: "servers-refuse", begin: "lose-servers all $"},
		{name: "active-servers-refuse", begin: "lose-servers active $"},
	}
	ofSite := []faultKind{
		{name: "site-servers-refuse", begin: "lose-servers all INSIDE"},
		{name: "site-active-servers-refuse", begin: "lose-servers active INSIDE"},
		{
			name: "site-servers-crash-in-a-loop", begin: "flap 1s 2s lose-servers active INSIDE\nhang-servers INSIDE",
			repair: "undo flap 1s 2s lose-servers active INSIDE\nundo hang-servers INSIDE",
		},
	}
	for _, node := range r.nodes()[:2] {
		faults = append(faults, r.faultsOf(ofHost, node)...)
	}
	for _, site := range r.sites() {
		faults = append(faults, r.faultsOf(ofSite, site)...)
	}
	return append(faults, r.faultsOf(ofHost[1:3], "all")...)
}

// proxyFaultsAmong returns those of the named faults that the cluster can have.
func (r referenceWorld) proxyFaultsAmong(names string) []fault {
	wanted := strings.Fields(names)
	return slices.DeleteFunc(r.proxyFaults(), func(f fault) bool { return !slices.Contains(wanted, f.name) })
}

// lanFaults returns the faults of a site's routers that leave the sessions up.
func (r referenceWorld) lanFaults(site string) []fault {
	kinds := []faultKind{{name: "router-stalls", begin: "stall-router $"}, {name: "gateway-lost", begin: "lose-gateway $"}}
	if r.policy == HostOSPF {
		kinds[1] = faultKind{name: "lan-routes-lost", begin: "lose-lan-routes $"}
	}
	return r.faultsOf(kinds, site)
}

// signalFaults has a fault for each signal that can take a node out or make it wait. None of them harms a client.
func (r referenceWorld) signalFaults() (faults []fault) {
	ofHost := []faultKind{
		{name: "wrong-check", begin: "wrong-signal check $"},
		{name: "vip-routes-hidden", begin: "wrong-signal vip-routes $"},
		{name: "listeners-hidden", begin: "wrong-signal listeners $"},
		{name: "standby-probes-dropped", begin: "wrong-signal standby-probes $"},
		{name: "probes-refused", begin: "black-hole probes-to $"},
		{name: "probes-dropped-by-router", begin: "black-hole router-probes $"},
		{name: "own-probes-dropped", begin: "black-hole probes-from $"},
		{name: "heartbeat-lost", begin: "partition $ all"},
	}
	ofAll := []faultKind{
		{name: "path-probes-dropped", begin: "firewall hosts"},
		{name: "path-probes-dropped-by-routers", begin: "firewall routers"},
		{name: "path-probes-dropped-by-wan", begin: "firewall wan"},
		{name: "probes-refused", begin: "black-hole probes-to $"},
		{name: "gossip-lost", begin: "partition $ $"},
	}
	if r.policy == HostOSPF {
		ofHost = append(ofHost, faultKind{name: "routes-hidden", begin: "wrong-signal routes $"})
	} else {
		ofHost = append(ofHost, faultKind{name: "wrong-refusal", begin: "wrong-signal refusal $"})
		ofAll = append(ofAll, faultKind{name: "gateway-probes-dropped", begin: "filter-at-gateways"})
	}
	for _, node := range r.nodes()[:2] {
		faults = append(faults, r.faultsOf(ofHost, node)...)
	}
	return append(faults, r.faultsOf(ofAll, "all")...)
}

// flapping returns a fault that lasts for a time, pauses, and returns, until it is repaired.
func (f fault) flapping(length, pause time.Duration) fault {
	kind, subject, _ := strings.Cut(f.name, "@")
	begin := fmt.Sprintf("flap %s %s %s", length, pause, f.begin)
	return fault{name: fmt.Sprintf("%s-flaps@%s~%s,%s", kind, subject, length, pause), begin: begin, repair: "undo " + begin}
}

func (f fault) flaps() bool { return strings.HasPrefix(f.begin, "flap ") }

// sequenceCase has a fault that may go unnoticed, and a minute later another.
func (r referenceWorld) sequenceCase(first, second fault) *matrixCase {
	random := randomFor(r.name, string(r.policy), first.name, second.name)
	traffic := oneOf(random, "busy", "busy", "quiet", "short")
	c := r.newCase(traffic, first, second).vary(traffic)
	c.gaps = []time.Duration{time.Minute + time.Duration(random.IntN(1000))*time.Millisecond}
	c.sampled = c.seed%60 == 0
	return c
}

// referenceCases has each single fault, each hidden fault with a later event, and each fault of a node that has become its site's last.
func referenceCases() (cases []*matrixCase) {
	const ofLastNode = `host-drops-vip@a2 new-connections-dropped@a2 no-listener@a2 no-second-listener@a2 host-drops-port@a2
		router-drops-vip@a2 probes-refused@a2`
	const hiddenAtProxy = "proxy-exits@a2 site-active-servers-refuse@b"
	const eventsAtProxy = "proxy-restarts@a1 site-servers-refuse@a site-active-servers-refuse@a"
	for _, world := range referenceWorlds() {
		for _, f := range slices.Concat(world.moreFaults(), world.proxyFaults(), world.lanFaults("a"), world.lanFaults("b")) {
			c := world.newCase("", f).vary("")
			c.sampled = c.seed%12 == 0 || f.name == "proxy-exits@a1"
			cases = append(cases, c)
		}
		for _, hidden := range slices.Concat(world.hiddenFaults(), world.proxyFaultsAmong(hiddenAtProxy)) {
			for _, event := range slices.Concat(world.laterEvents(), world.proxyFaultsAmong(eventsAtProxy), world.lanFaults("a")) {
				cases = append(cases, world.sequenceCase(hidden, event))
			}
		}
		for _, gone := range world.faultsAmong("stop@a1 crash@a1") {
			for _, f := range slices.Concat(world.faultsAmong(ofLastNode), world.faultsOf(strangerFaults, "a2")) {
				if slices.Contains(world.nodes(), "a2") {
					cases = append(cases, world.sequenceCase(gone, f))
				}
			}
		}
	}
	return cases
}

// strangerFaults make attempts fail at a node that no move would improve on.
var strangerFaults = []faultKind{
	{name: "syn-flood", begin: "syn-flood"},
	{name: "proxy-full", begin: "black-hole full all"}, // The load would follow the service.
	{
		name: "scanners-refused", begin: "black-hole probes-to $\nstrangers scanners",
		repair: "undo black-hole probes-to $\nundo strangers scanners",
	},
}

// signalCases breaks each signal: alone, flapping, and before an ordinary fault of the active node or its site.
func signalCases() (cases []*matrixCase) {
	const events = `crash@a1 service-fails@a1 session-lost@a1 host-drops-vip@a1 router-drops-vip@a1 no-listener@a1 drain@a1 uplink-cut@a`
	for _, world := range referenceWorlds() {
		for _, signal := range world.signalFaults() {
			slow := signal.flapping(3*time.Second, time.Second)
			for _, f := range []fault{signal, slow, signal.flapping(time.Second, 2*time.Second)} {
				for _, traffic := range []string{"busy", "quiet"} {
					c := world.newCase(traffic, f)
					c.sampled = c.seed%25 == 0
					cases = append(cases, c)
				}
			}
			for _, event := range slices.Concat(world.faultsAmong(events), world.lanFaults("a")) {
				c := world.sequenceCase(oneOf(randomFor(world.name, signal.name, event.name), signal, signal, slow), event)
				c.world += "/signal" // The family reference has some of these pairs too.
				cases = append(cases, c)
			}
		}
	}
	return cases
}

// rhythm is how long a flapping fault lasts each time, and how long it then pauses.
type rhythm struct{ length, pause time.Duration }

// flappingCases repeats each fault of the active node or a LAN, with gaps that are shorter and longer than the nodes' waits.
func flappingCases() (cases []*matrixCase) {
	const ofActiveNode = `service-fails@a1 session-lost@a1 speaker-hangs@a1 daemon-paused@a1 host-frozen@a1 link-silent@a1 router-drops-vip@a1
		host-drops-vip@a1 new-connections-dropped@a1 no-listener@a1 route-filtered@a1 wan-filter@a1 uplink-cut@a uplink-silent@a`
	rhythms := []rhythm{
		{time.Second, time.Second}, {1500 * time.Millisecond, 4 * time.Second}, {3 * time.Second, time.Second},
		{3 * time.Second, 8 * time.Second}, {6 * time.Second, 3 * time.Second},
	}
	for _, world := range referenceWorlds() {
		faults := slices.Concat(
			world.faultsAmong(ofActiveNode), world.lanFaults("a"), world.lanFaults("b"),
			world.proxyFaultsAmong("proxy-exits@a1 site-servers-refuse@a servers-refuse@all"),
			world.faultsOf([]faultKind{{name: "host-drops-vip", begin: "black-hole host $"}}, "all"),
		)
		cases = append(cases, world.flapEach(nil, faults, rhythms)...)
	}
	return append(cases, flappingWithoutSoundSite(rhythms[1:3])...)
}

// flappingWithoutSoundSite has the flapping faults beside a second site that is missing, or that has had a fault for a minute.
func flappingWithoutSoundSite(rhythms []rhythm) (cases []*matrixCase) {
	hiddenKinds := []faultKind{
		{name: "site-drops-vip", begin: "black-hole host INSIDE"},
		{name: "site-wan-filter", begin: "filter wan INSIDE"},
		{name: "site-service-fails", begin: "fail s0 INSIDE"},
		{name: "site-standby-probes-dropped", begin: "wrong-signal standby-probes INSIDE"},
	}
	faultsOf := func(world referenceWorld) []fault {
		return slices.Concat(world.lanFaults("a"), world.faultsAmong("host-drops-vip@a1 link-silent@a1"))
	}
	for _, world := range withBothProtocols(oneSiteReference) {
		cases = append(cases, world.flapEach(nil, faultsOf(world), rhythms)...)
	}
	for _, world := range withBothProtocols(plainReference) {
		for _, hidden := range world.faultsOf(hiddenKinds, "b") {
			cases = append(cases, world.flapEach([]fault{hidden}, faultsOf(world), rhythms)...)
		}
	}
	return cases
}

// flapEach repeats each fault in each rhythm, with busy and with quiet clients. The hidden faults come a minute earlier.
func (r referenceWorld) flapEach(hidden, faults []fault, rhythms []rhythm) (cases []*matrixCase) {
	for _, f := range faults {
		for _, each := range rhythms {
			for _, traffic := range []string{"busy", "quiet"} {
				c := r.newCase(traffic, append(slices.Clone(hidden), f.flapping(each.length, each.pause))...)
				c.gaps = slices.Repeat([]time.Duration{time.Minute}, len(hidden))
				c.watchFor = 150 * time.Second // In that time, the gaps of most rhythms add up to a lasting outage.
				c.sampled = c.seed%40 == 0
				cases = append(cases, c)
			}
		}
	}
	return cases
}
