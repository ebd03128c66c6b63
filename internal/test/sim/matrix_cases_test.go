package sim

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// clusterKind is a kind of cluster in the matrix.
type clusterKind struct {
	name string
	setup
}

func clusterKinds() []clusterKind {
	pair := func(service string, ecmp bool) setup {
		return setup{InBandGossip: true, ECMP: ecmp, Init: true, Nodes: []string{"a1", "a2"}, Service: service}
	}
	return []clusterKind{
		{"pair", pair("", false)},
		{"sticky-pair", pair("failback: {mode: never}", false)},
		{"active-active", pair("announcers: 2, metric: {step: 0}, prepend: 0", true)},
		{"two-sites", setup{}},
		{"lone-node", setup{Nodes: []string{"a1", "b1", "b2"}}},
		{"fail-open", setup{Nodes: []string{"a1", "a2", "b1"}, Service: "all_down: keep"}},
		{"three-sites", setup{Nodes: []string{"a1", "a2", "b1", "c1"}}},
		{"two-announcers", setup{Service: "announcers: 2"}},
		{"per-site", setup{Services: 2, Order: "a2, a1, b1, b2", Service: "scope: site"}},
	}
}

func clusterNamed(name string) clusterKind {
	kinds := clusterKinds()
	return kinds[slices.IndexFunc(kinds, func(k clusterKind) bool { return k.name == name })]
}

// fault is a fault or an operator's command, as actions of a script.
type fault struct {
	name          string // KIND@SUBJECT
	begin, repair string // no repair if it ends by itself
	byTraffic     bool   // the clients' pace decides what the nodes should do
}

const (
	faultSeparator = " + "
	noRepair       = "-"
)

// faultKind is a fault with $ for its subject. Its repair is "undo", unless it names another or noRepair.
type faultKind struct {
	name, begin, repair string
	byTraffic           bool
}

var (
	hostFaults = []faultKind{
		{name: "crash", begin: "crash $", repair: "start $"},
		{name: "stop", begin: "stop $", repair: "restart $"},
		{name: "restart", begin: "restart $", repair: noRepair},
		{name: "blocked-boot", begin: "crash $\nwait 10s\nsilence-link $ 6s\nstart $", repair: noRepair},
		{name: "service-fails", begin: "fail s0 $"},
		{name: "session-lost", begin: "drop-session $"},
		{name: "speaker-hangs", begin: "hang-speaker $"},
		{name: "daemon-paused", begin: "pause $"},
		{name: "host-frozen", begin: "freeze-host $"},
		{name: "link-silent", begin: "silence-link $"},
		{name: "link-silent-3s", begin: "silence-link $ 3s", repair: noRepair},
		{name: "router-drops-vip", begin: "black-hole router $"},
		{name: "host-drops-vip", begin: "black-hole host $", byTraffic: true},
		{name: "host-drops-vip-10s", begin: "black-hole host $\nwait 10s\nundo black-hole host $", repair: noRepair},
		{name: "new-connections-dropped", begin: "black-hole new-connections $", byTraffic: true},
		{name: "no-listener", begin: "black-hole listener $"},
		{name: "no-second-listener", begin: "black-hole second-listener $", byTraffic: true},
		{name: "probes-refused", begin: "black-hole probes-to $", byTraffic: true},
		{name: "own-probes-dropped", begin: "black-hole probes-from $", byTraffic: true},
		{name: "route-filtered", begin: "filter SITE $"},
		{name: "wan-filter", begin: "filter wan $"},
		{name: "drain", begin: "drain node:$"},
		{name: "switch", begin: "switch s0 $"},
	}
	siteFaults = []faultKind{
		{name: "router-stalls-3s", begin: "stall-router $ 3s", repair: noRepair, byTraffic: true},
	}
	// interSiteFaults need a second site.
	interSiteFaults = []faultKind{
		{name: "uplink-cut", begin: "cut-uplink $"},
		{name: "uplink-silent", begin: "silence-uplink $"},
		{name: "site-service-fails", begin: "fail s0 INSIDE"},
		{name: "site-gossip-lost", begin: "partition INSIDE OUTSIDE"},
		{name: "site-drain", begin: "drain site:$"},
	}
	commonFaults = []faultKind{
		{name: "service-fails", begin: "fail s0 $"},
		{name: "ports-dropped", begin: "black-hole port $"},
		{name: "no-second-listener", begin: "black-hole second-listener $", byTraffic: true},
		{name: "probes-refused", begin: "black-hole probes-to $", byTraffic: true},
		{name: "path-probes-dropped", begin: "firewall hosts"},
		{name: "gossip-lost", begin: "partition $ $"},
	}
)

// faults returns the faults of a cluster, with those of its first hosts only.
func (s setup) faults(hosts int) (all []fault) {
	add := func(kinds []faultKind, subject string) { all = append(all, s.faultsOf(kinds, subject)...) }
	for _, node := range s.nodes()[:min(hosts, len(s.nodes()))] {
		add(hostFaults, node)
	}
	for _, site := range s.sites() {
		add(siteFaults, site)
		if len(s.sites()) > 1 {
			add(interSiteFaults, site)
		}
	}
	add(commonFaults, "all")
	return all
}

// faultsOf fills a host, a site or "all" into some kinds of fault. SITE is the subject's site,
// INSIDE the nodes of that site, and OUTSIDE all other nodes.
func (s setup) faultsOf(kinds []faultKind, subject string) (faults []fault) {
	inside := slices.DeleteFunc(slices.Clone(s.nodes()), func(node string) bool { return node[0] != subject[0] })
	outside := slices.DeleteFunc(slices.Clone(s.nodes()), func(node string) bool { return node[0] == subject[0] })
	r := strings.NewReplacer("$", subject, "SITE", subject[:1], "INSIDE", strings.Join(inside, ","), "OUTSIDE", strings.Join(outside, ","))
	for _, k := range kinds {
		f := fault{name: k.name + "@" + subject, begin: r.Replace(k.begin), byTraffic: k.byTraffic}
		if k.repair != noRepair {
			f.repair = r.Replace(cmp.Or(k.repair, "undo "+k.begin))
		}
		faults = append(faults, f)
	}
	return faults
}

// matrixCase is one run: some faults in a world, and later their repair.
type matrixCase struct {
	world  string
	setup  setup
	faults []fault
	gaps   []time.Duration // before each fault but the first
	seed   uint64
	variation

	family            string
	sampled           bool           // `make slow` runs it
	watchFor          time.Duration  // how long the faults last, if not the usual time
	ordinary          *ordinaryEvent // set if the only event is one of an ordinary day
	independentFaults int            // how many faults the oracle's bounds allow for, if not len(faults)
}

// id names a case before its repair, or after it.
func (c *matrixCase) id(repaired bool) caseID {
	names := make([]string, len(c.faults))
	for i, f := range c.faults {
		names[i] = f.name
	}
	if repaired {
		return caseID{strings.Join(names, faultSeparator), c.world + repairedSuffix}
	}
	return caseID{strings.Join(names, faultSeparator), c.world}
}

const repairedSuffix = "/repaired"

func hash(parts ...string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(strings.Join(parts, "\n")))
	return rand.New(rand.NewPCG(h.Sum64(), 1)).Uint64() // FNV alone mixes badly
}

// newCase draws what the matrix does not enumerate. The draw depends only on the case's name, so a new kind of fault changes no other case.
func newCase(cluster clusterKind, policy Policy, traffic string, faults ...fault) *matrixCase {
	c := &matrixCase{world: cluster.name + "/" + string(policy), setup: cluster.setup, faults: faults}
	if traffic != "" {
		c.world += "/" + traffic
	}
	c.seed = hash(c.id(false).String())
	r := rand.New(rand.NewPCG(c.seed, 1))
	s := &c.setup
	s.Policy = policy
	s.Reflect = r.IntN(3) > 0 || policy == SlowReflection
	if len(faults) > 1 && traffic == "" {
		traffic = oneOf(r, "busy", "busy", "quiet", "terminals", "short")
	}
	s.Traffic = trafficNames()[cmp.Or(traffic, "busy")]
	if !s.Init {
		s.Ports = len(s.clientPorts())
		s.BMP = r.IntN(4) == 0
		s.BFD = r.IntN(4) == 0
		s.InBandGossip = r.IntN(3) == 0
		s.VIPs = oneOf(r, 1, 1, 1, 1, 1, 2)
		s.Loss = oneOf(r, 0, 0, 0, 0.05)
		s.SameAS = policy == PlainBGP && r.IntN(3) == 0
		s.Cluster = oneOf(r, "", "", "", "max_withdrawals: 1")
	}
	for range faults[1:] {
		c.gaps = append(c.gaps, oneOf(r, 300*time.Millisecond, 3*time.Second, 10*time.Second, 45*time.Second))
	}
	c.sampled = len(faults) > 1 && c.seed%400 == 0 // A family may choose others.
	return c
}

// singleCases has every fault of every host in every cluster under every policy, and with each kind of client where that matters.
func singleCases() (cases []*matrixCase) {
	for _, cluster := range clusterKinds() {
		for _, f := range cluster.faults(len(cluster.nodes())) {
			for _, policy := range policies {
				c := newCase(cluster, policy, "", f).vary("")
				c.sampled = isSampledSingle(cluster, f) && policy == policies[hash(cluster.name, f.name)%uint64(len(policies))]
				cases = append(cases, c)
			}
			for _, traffic := range []string{"quiet", "terminals", "short", "one-port"} {
				if f.byTraffic {
					c := newCase(cluster, PlainBGP, traffic, f).vary(traffic)
					c.sampled = cluster.name == "pair" || (cluster.name == "two-announcers" && strings.HasPrefix(f.name, "router-stalls"))
					cases = append(cases, c)
				}
			}
		}
		cases = append(cases, slipCases(cluster)...)
		if len(cluster.sites()) > 1 && slices.Contains(cluster.nodes(), "a2") {
			c := newCase(cluster, PlainBGP, "", spareBootsFirst).vary("")
			c.sampled = cluster.name == "two-sites"
			cases = append(cases, c)
		}
	}
	return cases
}

// spareBootsFirst brings two nodes back together, in the order that could cost two fail-backs.
var spareBootsFirst = fault{name: "spare-boots-first@a", begin: "crash a1,a2\nwait 10s\nstart a2\nwait 8s\nstart a1"}

// slips returns the firewall reloads that lose the service's line and keep the established connections: at a1, and at all hosts.
func (s setup) slips() []fault {
	kind := []faultKind{{name: "new-connections-dropped", begin: "black-hole new-connections $"}}
	return append(s.faultsOf(kind, "a1"), s.faultsOf(kind, "all")...)
}

// withStandbyProbes switches the standby probes on or off, and says so in the cluster's name.
func (k clusterKind) withStandbyProbes(on bool) clusterKind {
	k.StandbyProbes = on
	if on {
		k.name += ",standby-probes"
	} else {
		k.name += ",no-standby-probes"
	}
	return k
}

// slipCases has each slip with and without standby probes, beside busy and quiet terminals, at a random pace of new connections.
func slipCases(cluster clusterKind) (cases []*matrixCase) {
	for _, slip := range cluster.slips() {
		for _, probes := range []bool{true, false} {
			for _, traffic := range []string{"busy", "quiet"} {
				c := newCase(cluster.withStandbyProbes(probes), PlainBGP, traffic, slip).vary(traffic)
				c.varyPace(randomFor("pace", c.id(false).String()))
				if cluster.name == "pair" && slip.strikes("a1") && probes && traffic == "busy" {
					c.firstClient = 10 * time.Minute
				}
				if c.firstClient > 0 {
					c.delayFirstClient(c.firstClient)
				}
				c.sampled = cluster.name == "pair" && probes == (traffic == "busy")
				cases = append(cases, c)
			}
		}
	}
	return cases
}

// isSampledSingle takes every fault of the two clusters that the manual advises. Of the other clusters it takes
// every fault of a site, of all nodes and of the first node, and one in eight of the rest.
func isSampledSingle(cluster clusterKind, f fault) bool {
	if cluster.name == "pair" || cluster.name == "two-sites" || f.strikes("a1", "a", "b", "c", "all") {
		return true
	}
	return hash(f.name, cluster.name)%8 == 0
}

// pairHosts leaves out the last node of four, on which two faults cannot put a service.
const pairHosts = 3

// pairCases has every pair of faults in every cluster. The policies and the two orders take turns,
// so that a pair meets each of them in the six clusters with several sites.
func pairCases() (cases []*matrixCase) {
	for turn, cluster := range clusterKinds() {
		faults := cluster.faults(pairHosts)
		for i, one := range faults {
			for _, other := range faults[i+1:] {
				first := hash(one.name, other.name)
				policy := policies[(first+uint64(turn))%uint64(len(policies))]
				pair := []fault{one, other}
				if (first>>32+uint64(turn))%2 == 1 {
					slices.Reverse(pair)
				}
				cases = append(cases, newCase(cluster, policy, "", pair...))
			}
		}
	}
	return cases
}

func tripleCases(firstSeed, count uint64) (cases []*matrixCase) {
	faultsOf := map[string][]fault{}
	for _, cluster := range clusterKinds() {
		faultsOf[cluster.name] = cluster.faults(len(cluster.nodes()))
	}
	for seed := firstSeed; seed < firstSeed+count; seed++ {
		r := rand.New(rand.NewPCG(seed, 3))
		cluster := oneOf(r, clusterKinds()...)
		faults := slices.Clone(faultsOf[cluster.name])
		ranks := map[string]uint64{}
		for _, f := range faults {
			ranks[f.name] = hash(fmt.Sprint(seed), f.name)
		}
		slices.SortFunc(faults, func(a, b fault) int { return cmp.Compare(ranks[a.name], ranks[b.name]) })
		c := newCase(cluster, oneOf(r, policies...), "", faults[:3]...)
		c.family = "triples"
		cases = append(cases, c)
	}
	return cases
}

const chosenSuffix = "/chosen"

// chosenCases always run. The samples would seldom meet them, because they depend on the order of the faults or on the clients.
func chosenCases() []*matrixCase {
	const soon, later = 10 * time.Second, 45 * time.Second
	return []*matrixCase{
		chosenCase("two-sites", PlainBGP, "busy", soon, "no-listener@b1 uplink-cut@a"),
		chosenCase("two-sites", PlainBGP, "busy", later, "link-silent@a2 wan-filter@a1"),
		chosenCase("two-sites", PlainBGP, "busy", soon, "site-service-fails@b wan-filter@a1"),
		chosenCase("two-sites", PlainBGP, "short", soon, "crash@a2 router-drops-vip@b1 uplink-cut@a"),
		chosenCase("two-sites", HostOSPF, "busy", later, "uplink-cut@a link-silent@a1 router-drops-vip@b1"),
		chosenCase("two-sites", PlainBGP, "busy", later, "host-drops-vip@a1 restart@a1"),
		chosenCase("per-site", PlainBGP, "short", later, "host-drops-vip-10s@a1 crash@a2"),
		chosenCase("two-sites", PlainBGP, "busy", later, "probes-refused@all no-second-listener@all"),
	}
}

func chosenCase(cluster string, policy Policy, traffic string, gap time.Duration, faults string) *matrixCase {
	kind := clusterNamed(cluster)
	c := &matrixCase{world: cluster + "/" + string(policy) + chosenSuffix, setup: kind.setup, seed: 1, sampled: true}
	c.setup.Policy = policy
	c.setup.Traffic = trafficNames()[traffic]
	c.setup.Ports = 2
	for name := range strings.FieldsSeq(faults) {
		c.faults = append(c.faults, kind.faultNamed(name))
		c.gaps = append(c.gaps, gap)
	}
	return c
}
