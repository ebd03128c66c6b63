package sim

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// caseFamily is a part of the matrix that can be run by itself.
type caseFamily struct {
	name  string
	cases func() []*matrixCase
}

func caseFamilies() []caseFamily {
	return []caseFamily{
		{"singles", singleCases},
		{"pairs", pairCases},
		{"triples", func() []*matrixCase { return tripleCases(1, fixedTriples) }},
		{"chosen", chosenCases},
		{"shapes", shapeCases},
		{"ports", portCases},
		{"mixed-ports", mixedPortCases},
		{"late-nodes", lateNodeCases},
		{"durations", durationCases},
		{"hidden", hiddenCases},
		{"hours", hourCases},
		{"nights", nightCases},
		{"lans", lanCases},
		{ordinaryFamily, ordinaryCases},
		{"ordinary-access-lists", ordinaryAccessListCases},
		{"reference", referenceCases},
		{"behind-proxy", behindProxyCases},
		{"other-program", otherProgramCases},
		{"signals", signalCases},
		{"flapping", flappingCases},
		{"intermittent", intermittentCases},
		{"slow-rhythms", slowRhythmCases},
		{"aftermath", aftermathCases},
		{"access-lists", accessListCases},
		{"partial-loss", partialLossCases},
	}
}

// shape is what the families of this file vary, and the first four families hold constant.
type shape struct {
	family     family
	ports      int // how many the service has
	faultyPort int // the place of the port that the faults of a single port strike, from 1
	twoRouters bool
	slowChecks bool
}

const slowCheckDelay = 3 * time.Second

func randomShape(r *rand.Rand) shape {
	s := shape{family: oneOf(r, ipv4Only, ipv6Only, dualStack), ports: 1 + r.IntN(4), twoRouters: r.IntN(2) == 0, slowChecks: r.IntN(2) == 0}
	s.faultyPort = 1 + r.IntN(s.ports)
	return s
}

// of returns a cluster in this shape, with a name such as "two-sites,ipv6,port-3-of-4,two-routers".
// What `rhid init` writes has one shape only, so a plain configuration replaces it.
func (s shape) of(cluster clusterKind) clusterKind {
	cluster.Init = false
	cluster.Family = s.family
	if s.family != ipv4Only {
		cluster.name += "," + string(s.family)
	}
	otherPorts := slices.DeleteFunc(slices.Clone(servicePorts), func(port uint16) bool { return port == secondPort })
	cluster.PortList = slices.Insert(otherPorts[:s.ports-1], s.faultyPort-1, secondPort)
	cluster.name += fmt.Sprintf(",port-%d-of-%d", s.faultyPort, s.ports)
	if s.twoRouters {
		cluster.TwoRouters = true
		cluster.name += ",two-routers"
	}
	if s.slowChecks {
		cluster.CheckDelay = slowCheckDelay
		cluster.name += ",slow-checks"
	}
	return cluster
}

// randomFor returns a generator that depends only on some names, so that a new case changes no other case.
func randomFor(names ...string) *rand.Rand { return rand.New(rand.NewPCG(hash(names...), 5)) }

// advisedClusters are the two that the manual recommends.
func advisedClusters() []clusterKind {
	return []clusterKind{clusterNamed("pair"), clusterNamed("two-sites")}
}

// usualPolicy favours plain eBGP, which the manual recommends.
func usualPolicy(r *rand.Rand) Policy { return oneOf(r, PlainBGP, oneOf(r, policies...)) }

// moreFaults returns the faults of all of a cluster's hosts, and those that only the families of this file use.
func (s setup) moreFaults() []fault {
	all := s.faults(len(s.nodes()))
	for _, node := range s.nodes() {
		kinds := []faultKind{
			{name: "router-drops-port", begin: "black-hole router-port $"},
			{name: "host-drops-port", begin: "black-hole second-port $"},
			{name: "ports-dropped", begin: "black-hole port $"},
			{name: "service-fails-10s", begin: "fail s0 $\nwait 10s\nundo fail s0 $", repair: noRepair},
		}
		if s.TwoRouters {
			kinds = append(kinds, faultKind{name: "one-session-lost", begin: "drop-first-session $"})
		}
		if s.Family == dualStack {
			kinds = append(kinds, faultKind{name: "host-drops-ipv6", begin: "black-hole second-vip $"})
		}
		all = append(all, s.faultsOf(kinds, node)...)
	}
	if s.TwoRouters {
		all = append(all, s.faultsOf([]faultKind{{name: "one-router-lost", begin: "drop-first-session INSIDE"}}, "a")...)
	}
	return all
}

// findFault returns the fault with a name, and whether the cluster has it.
func (s setup) findFault(name string) (fault, bool) {
	all := s.moreFaults()
	i := slices.IndexFunc(all, func(f fault) bool { return f.name == name })
	if i < 0 {
		return fault{}, false
	}
	return all[i], true
}

func (s setup) faultNamed(name string) fault {
	f, found := s.findFault(name)
	if !found {
		panic("no fault " + name)
	}
	return f
}

// strikes reports that a fault has one of some subjects.
func (f fault) strikes(subjects ...string) bool {
	_, subject, _ := strings.Cut(f.name, "@")
	return slices.Contains(subjects, subject)
}

// shapeCases has every fault of the active node, of its site and of all nodes, in each address family with one and two routers.
func shapeCases() (cases []*matrixCase) {
	for _, cluster := range advisedClusters() {
		for _, family := range []family{ipv4Only, ipv6Only, dualStack} {
			for _, twoRouters := range []bool{false, true} {
				cases = append(cases, casesOfShape(cluster, family, twoRouters)...)
			}
		}
	}
	return cases
}

func casesOfShape(cluster clusterKind, family family, twoRouters bool) (cases []*matrixCase) {
	base := shape{family: family, twoRouters: twoRouters, ports: 1, faultyPort: 1}.of(cluster)
	for _, f := range base.moreFaults() {
		if !f.strikes("a1", "a", "all") {
			continue
		}
		r := randomFor(base.name, f.name)
		s := randomShape(r)
		s.family = family
		s.twoRouters = twoRouters
		c := newCase(s.of(cluster), usualPolicy(r), "", f)
		c.sampled = cluster.name == "pair" && (c.seed%10 == 0 || f.name == "host-drops-vip@a1" || f.name == "host-drops-ipv6@a1")
		cases = append(cases, c)
	}
	return cases
}

// portCases breaks each port of a service with up to eight, which is the most that a configuration may list.
func portCases() (cases []*matrixCase) {
	for _, ports := range []int{1, 2, 3, 4, 6, 8} {
		for faulty := 1; faulty <= ports; faulty++ {
			for _, name := range []string{"host-drops-port@a1", "no-second-listener@a1", "router-drops-port@a1"} {
				r := randomFor(fmt.Sprint(ports, faulty), name)
				s := randomShape(r)
				s.ports = ports
				s.faultyPort = faulty
				cluster := s.of(oneOf(r, advisedClusters()...))
				c := newCase(cluster, PlainBGP, "busy", cluster.faultNamed(name))
				c.sampled = name == "host-drops-port@a1" && (faulty == ports || faulty == 1)
				cases = append(cases, c)
			}
			cases = append(cases, unaidedPortCases(shape{ports: ports, faultyPort: faulty})...)
		}
	}
	return cases
}

// unaidedPortCases breaks a port while the standby has only its own probes to go by. At other times,
// the nodes tell each other which ports have worked, and that would hide a node that overlooks one.
func unaidedPortCases(s shape) (cases []*matrixCase) {
	cluster := s.of(clusterNamed("pair"))
	forget := fault{name: "forget-paths@all", begin: "forget-paths cluster\nwait 1s\nundo forget-paths cluster"}
	for _, first := range []fault{forget, cluster.faultNamed("gossip-lost@all")} {
		c := newCase(cluster, PlainBGP, "busy", first, cluster.faultNamed("host-drops-port@a1"))
		c.gaps = []time.Duration{30 * time.Second}
		c.sampled = s.faultyPort == s.ports
		cases = append(cases, c)
	}
	return cases
}

// mixedPortCases gives the first nodes different faults of single ports. The standbys have had theirs for some time, and
// the last node has none, so the search must reach it.
func mixedPortCases() (cases []*matrixCase) {
	sequences := [][]string{
		{"new-connections a2 8583", "new-connections a1 443"},
		{"new-connections a2 443", "new-connections a1 8583"},
		{"port a2 8583", "new-connections a1"},
		{"new-connections a2 443", "new-connections a1"},
		{"new-connections a2", "new-connections a1 443"},
		{"new-connections a2 443", "port a1 8583"},
		{"new-connections a2 443", "listener a1 8583"},
		{"second-vip-connections a2", "new-connections a1"},
		{"new-connections a2 443", "second-vip-connections a1"},
		{"new-connections b1 80", "new-connections a2 8583", "new-connections a1 443"},
		{"new-connections b1 443", "new-connections a2 8583", "new-connections a1 443"},
	}
	for i, holes := range sequences {
		for _, traffic := range []string{"busy", "short", "quiet"} {
			for _, probes := range []bool{false, true} {
				c := mixedPortCase(holes, traffic, probes)
				c.sampled = i < 3 && traffic == "busy" && !probes
				cases = append(cases, c)
			}
		}
	}
	return cases
}

// mixedPortCase has a fault for each of holes, which are arguments of the action black-hole.
func mixedPortCase(holes []string, traffic string, standbyProbes bool) *matrixCase {
	var faults []fault
	for _, hole := range holes {
		words := strings.Fields(hole)
		name := strings.Join(slices.Concat(words[:1], words[2:]), "-") + "-hole@" + words[1]
		faults = append(faults, fault{name: name, begin: "black-hole " + hole, repair: "undo black-hole " + hole})
	}
	r := randomFor(fmt.Sprint(holes, traffic, standbyProbes))
	s := shape{family: oneOf(r, ipv4Only, ipv6Only, dualStack), ports: 3, faultyPort: 1 + r.IntN(3)}
	if strings.Contains(fmt.Sprint(holes), "second-vip") {
		s.family = dualStack
	}
	c := newCase(s.of(clusterNamed("two-sites")).withStandbyProbes(standbyProbes), oneOf(r, PlainBGP, HostOSPF), traffic, faults...)
	c.gaps = slices.Repeat([]time.Duration{30 * time.Second}, len(faults)-1)
	return c
}

func largeClusters() []clusterKind {
	nodes := func(names string) setup { return setup{Nodes: strings.Fields(names)} }
	return []clusterKind{
		{"three-nodes", nodes("a1 a2 a3")},
		{"five-nodes", nodes("a1 a2 a3 a4 a5")},
		{"two-sites-of-three", nodes("a1 a2 a3 b1 b2 b3")},
		{"three-sites-of-two", nodes("a1 a2 b1 b2 c1 c2")},
		{"two-sites-of-four", nodes("a1 a2 a3 a4 b1 b2 b3 b4")},
	}
}

// lateNodeCases makes each node of a large cluster the active one, by a fault or a drain of all earlier nodes, and then breaks it.
// It also gives all earlier nodes a black hole at once, so that the search must reach the node.
func lateNodeCases() (cases []*matrixCase) {
	for _, large := range largeClusters() {
		for place, node := range large.Nodes {
			r := randomFor(large.name, node)
			cluster := randomShape(r).of(large)
			earlier := large.Nodes[:place]
			others := []string{"crash", "service-fails", "no-listener", "route-filtered", "link-silent", "session-lost", "stop", "drain"}
			for _, kind := range []string{"host-drops-vip", oneOf(r, others[:4]...), oneOf(r, others[4:]...)} {
				faults := []fault{cluster.faultNamed(kind + "@" + node)}
				if place > 0 {
					faults = slices.Insert(faults, 0, cluster.faultOfEach(oneOf(r, "service-fails", "crash", "drain"), earlier))
				}
				c := newCase(cluster, PlainBGP, "busy", faults...)
				c.gaps = []time.Duration{30 * time.Second}
				c.sampled = kind == "host-drops-vip" && large.name == "two-sites-of-three" && place >= 2
				cases = append(cases, c)
			}
			if place > 1 {
				c := newCase(cluster, PlainBGP, "busy", cluster.faultOfEach("host-drops-vip", earlier))
				c.independentFaults = 2 // Each attempt takes loss_time, so the bound for one fault cannot hold.
				cases = append(cases, c)
			}
		}
	}
	return cases
}

// faultOfEach returns one fault that strikes several nodes at once.
func (s setup) faultOfEach(kind string, nodes []string) fault {
	all := fault{name: kind + "@" + strings.Join(nodes, ",")}
	for _, node := range nodes {
		f := s.faultNamed(kind + "@" + node)
		all.begin += f.begin + "\n"
		all.repair += f.repair + "\n"
	}
	return all
}

// durationCases ends each fault of the first two nodes, their site and all nodes after a random time of 0.3 to 90 s.
// Every cluster has each fault once, and the pairs, in each fail-back mode, have most of them three times.
func durationCases() (cases []*matrixCase) {
	for _, cluster := range durationClusters() {
		draws := 1
		if strings.HasSuffix(cluster.name, "pair") {
			draws = 3
		}
		for _, f := range cluster.faultsWithDuration() {
			for draw := range draws {
				if draw == 0 || !f.strikes("a2") {
					cases = append(cases, durationCase(cluster, f, draw))
				}
			}
		}
	}
	return cases
}

func durationClusters() []clusterKind {
	manual := clusterNamed("pair")
	manual.name = "manual-pair"
	manual.Service = "failback: {mode: manual}"
	manualSites := clusterKind{"manual-sites", setup{Service: "failback: {mode: manual}"}}
	stickySites := clusterKind{"sticky-sites", setup{Service: "failback: {mode: never}"}}
	return append(clusterKinds(), manual, manualSites, stickySites)
}

func (s setup) faultsWithDuration() (faults []fault) {
	for _, f := range s.moreFaults() {
		if strings.HasPrefix(f.name, "router-stalls") {
			f = s.faultsOf([]faultKind{{name: "router-stalls", begin: "stall-router $"}}, f.name[len(f.name)-1:])[0]
		}
		if f.repair != "" && f.strikes("a1", "a2", "a", "all") {
			faults = append(faults, f)
		}
	}
	return faults
}

// endingAfter returns a fault that is repaired after a time.
func (f fault) endingAfter(d time.Duration) fault {
	return fault{name: fmt.Sprint(f.name, "~", d), begin: fmt.Sprintf("%s\nwait %s\n%s", f.begin, d, f.repair)}
}

func durationCase(cluster clusterKind, f fault, draw int) *matrixCase {
	const shortest, longest = 0.3, 90.0
	r := randomFor(cluster.name, f.name, fmt.Sprint(draw))
	seconds := shortest * math.Pow(longest/shortest, r.Float64()) // Each order of magnitude is as likely as the next.
	duration := time.Duration(seconds*1000) * time.Millisecond
	if r.IntN(3) == 0 {
		cluster = randomShape(r).of(cluster)
	}
	c := newCase(cluster, usualPolicy(r), "", f.endingAfter(duration)).vary("")
	c.sampled = c.seed%25 == 0
	return c
}

var (
	// hiddenBehindFilter are filters that drop strangers too. The strangers come when the clients have contradicted the loss.
	hiddenBehindFilter = []faultKind{
		{
			name: "monitor-refused", begin: "black-hole probes-to $\nwait 10s\nstrangers monitor",
			repair: "undo black-hole probes-to $\nundo strangers monitor",
		},
		{
			name: "scanners-refused", begin: "black-hole probes-to $\nwait 10s\nstrangers scanners",
			repair: "undo black-hole probes-to $\nundo strangers scanners",
		},
	}
	// eventsOutside happen beyond the sites, so that no move can help.
	eventsOutside = []faultKind{
		{name: "way-back-lost-10s", begin: "lose-way-back 10s", repair: noRepair},
		{name: "strangers", begin: "strangers monitor\nstrangers scanners", repair: "undo strangers monitor\nundo strangers scanners"},
	}
)

// hiddenCases has each fault that no client notices, and a minute later an ordinary event, in the networks that the manual advises.
func hiddenCases() (cases []*matrixCase) {
	for _, advised := range advisedClusters() {
		events := advised.laterEvents()
		for _, first := range advised.hiddenFaults() {
			for _, event := range events {
				cases = append(cases, hiddenCase(advised, first, event))
			}
		}
	}
	return cases
}

func (s setup) hiddenFaults() []fault {
	const hidden = `no-listener@a2 no-second-listener@a2 host-drops-vip@a2 new-connections-dropped@a2 router-drops-vip@a2 route-filtered@a2
		wan-filter@a2 speaker-hangs@a2 probes-refused@a2 own-probes-dropped@a2 session-lost@a2 crash@a2 service-fails@a2 drain@a2
		probes-refused@all path-probes-dropped@all gossip-lost@all
		no-listener@b1 host-drops-vip@b1 route-filtered@b1 wan-filter@b1 site-gossip-lost@b site-drain@b`
	return append(s.faultsAmong(hidden), s.faultsOf(hiddenBehindFilter, "all")...)
}

func (s setup) laterEvents() []fault {
	const events = `crash@a1 restart@a1 service-fails@a1 service-fails-10s@a1 host-frozen@a1 link-silent-3s@a1 drain@a1 session-lost@a1
		host-drops-vip-10s@a1 no-listener@a1 router-stalls-3s@a uplink-cut@a site-service-fails@a site-drain@a`
	return slices.Concat(s.faultsAmong(events), s.faultsOf(eventsOutside, wanRouter), s.slips())
}

// hiddenCase has standby probes, except for half of the slips.
func hiddenCase(advised clusterKind, first, event fault) *matrixCase {
	r := randomFor(advised.name, first.name, event.name)
	s := randomShape(r)
	s.twoRouters = true
	cluster := s.of(advised)
	cluster.StandbyProbes = true
	if slices.Contains(advised.slips(), event) && r.IntN(2) == 0 {
		cluster = cluster.withStandbyProbes(false)
	}
	traffic := oneOf(r, "busy", "busy", "quiet", "short")
	c := newCase(cluster, PlainBGP, traffic, first, event).vary(traffic)
	c.setup.BFD = true
	c.gaps = []time.Duration{time.Minute + time.Duration(r.IntN(1000))*time.Millisecond}
	isBlockedSuccessor := advised.name == "two-sites" && first.name == "host-drops-vip@a2" && event.name == "service-fails@a1"
	c.sampled = c.seed%40 == 0 || isBlockedSuccessor
	return c
}

// faultsAmong returns those of the named faults that the cluster can have.
func (s setup) faultsAmong(names string) []fault {
	wanted := strings.Fields(names)
	return slices.DeleteFunc(s.moreFaults(), func(f fault) bool { return !slices.Contains(wanted, f.name) })
}

// hourCases watches a fault for an hour: the nodes must remember a step-down, and their rounds must find a late, silent repair.
func hourCases() (cases []*matrixCase) {
	const lasting = `host-drops-vip@a1 router-drops-vip@a1 router-drops-port@a1 no-listener@a1 route-filtered@a1 wan-filter@a1 speaker-hangs@a1
		crash@a1 drain@a1 probes-refused@all no-second-listener@all gossip-lost@all uplink-cut@a`
	for _, cluster := range advisedClusters() {
		for _, f := range cluster.faultsAmong(lasting) {
			c := hourCase(cluster, f, time.Hour)
			c.sampled = cluster.name == "pair" && f.name == "host-drops-vip@a1"
			cases = append(cases, c)
		}
		for _, hole := range []string{"port", "host", "router"} {
			// The repair comes once in each third of the time that leaves room for another round.
			for _, from := range []time.Duration{6 * time.Minute, 18 * time.Minute, 30 * time.Minute} {
				if cluster.name == "pair" || hole == "port" {
					cases = append(cases, silentRepairCase(cluster, hole, from))
				}
			}
		}
	}
	return cases
}

// nightCases leaves a fault of the reference deployment unrepaired for four hours, in which the nodes forget their attempts many times.
func nightCases() (cases []*matrixCase) {
	world := referenceWorld{plainReference, PlainBGP}
	for _, f := range slices.Concat(world.behindProxyFaults("a1,a2"), world.proxyFaultsAmong("site-servers-refuse@a")) {
		c := world.newCase("quiet", f)
		c.world += "/night" // Other families watch the same faults for a minute.
		c.watchFor = 4 * time.Hour
		c.sampled = f.name == "clients-refused-behind-proxy@a1,a2"
		cases = append(cases, c)
	}
	return cases
}

// disturbPeriodically drops some probes for a few seconds every few minutes, as a real network does. That must change nothing,
// but it makes the nodes decide afresh. In a perfectly quiet hour, they would never look at what they remember.
func (w *World) disturbPeriodically(until time.Time) {
	const period, length, loss = 3 * time.Minute, 10 * time.Second, 0.2
	usual := w.Loss
	for at := period; w.Now().Add(at + length).Before(until); at += period {
		w.after(at, func() { w.Loss = loss })
		w.after(at+length, func() { w.Loss = usual })
	}
}

func hourCase(cluster clusterKind, f fault, watch time.Duration) *matrixCase {
	cluster.name += ",hour"
	c := newCase(cluster, PlainBGP, "", f)
	c.watchFor = watch
	return c
}

// silentRepairCase gives every node a black hole, and repairs one node, but not the last resort, within 12 minutes after a time.
func silentRepairCase(cluster clusterKind, hole string, from time.Duration) *matrixCase {
	r := randomFor(cluster.name, hole, from.String())
	after := from + time.Duration(r.IntN(12*60))*time.Second
	node := oneOf(r, cluster.nodes()[1:]...)
	c := hourCase(cluster, fault{
		name:   fmt.Sprintf("%s-black-hole@all,%s-repaired~%s", hole, node, after),
		begin:  fmt.Sprintf("black-hole %s all\nwait %s\nundo black-hole %s %s", hole, after, hole, node),
		repair: fmt.Sprintf("undo black-hole %s all", hole),
	}, time.Hour-after)
	c.sampled = cluster.name == "pair" && hole == "port" && from == 30*time.Minute
	return c
}
