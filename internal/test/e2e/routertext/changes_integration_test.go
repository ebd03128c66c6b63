//go:build integration

package routertext

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/api/control"
	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	// positionalRelease is 0.5.0, which numbered prefix-list entries and BIRD's protocols by position.
	positionalRelease = "4524b8c6"
	changeSteps       = 5
	changedConfig     = "/tmp/changed.yaml"
	stayingVIP        = "10.255.0.20/32"
	stayingVIP6       = "fd00:255::20/128"
)

// changingVIPs are those of the services that come and go. They sort on both sides of those that stay.
var changingVIPs = []string{"10.255.0.10/32", "10.255.0.30/32", "10.255.0.40/32", "10.255.1.10/32", "fd00:255::10/128", "fd00:255::30/128"}

// changeCase is one sequence of configurations.
type changeCase struct {
	seed        uint64
	vendor      string
	ospf        bool   // the text is for the routing daemon on lb1
	fromRelease bool   // positionalRelease prints the first text
	current     bool   // texts are printed with --current, and the first one has its nodes out of order
	dualStack   bool   // an IPv6 VIP stays too; otherwise IPv6 loses its last VIP
	session     string // more keys of lb1's session
}

// TestRouterFollowsChanges loads seeded sequences of texts into real FRR and BIRD, each text twice. Services and nodes
// are added, removed and reordered. Every VIP is offered to the router all the time, so its routes show what it
// permits: exactly the VIPs of the last text. A client of the service that stays must lose nothing.
func TestRouterFollowsChanges(t *testing.T) {
	t.Parallel()
	const secured = "ttl_security: true, password_file: /tmp/secret, bfd: {interval: 2s},"
	for name, c := range map[string]changeCase{
		"frr from 0.5.0":               {seed: 1, vendor: "frr", fromRelease: true},
		"frr with a secured session":   {seed: 2, vendor: "frr", dualStack: true, current: true, session: secured},
		"bird from 0.5.0":              {seed: 3, vendor: "bird", fromRelease: true, dualStack: true},
		"bird from 0.5.0 out of order": {seed: 4, vendor: "bird", fromRelease: true, current: true, session: secured},
		"frr on the host from 0.5.0":   {seed: 5, vendor: "frr", ospf: true, current: true, fromRelease: true, dualStack: true},
		"bird on the host from 0.5.0":  {seed: 6, vendor: "bird", ospf: true, fromRelease: true, dualStack: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			startChangeLab(t, c).run()
		})
	}
}

// revision is one configuration of a sequence.
type revision struct {
	vips  []string // one service each
	nodes []int
	allow bool         // 10.255.0.0/24 is allowed as a range
	extra map[int]bool // the nodes whose sessions have BFD and a password
}

func (r revision) permits(vip string) bool {
	return slices.Contains(r.vips, vip) || (r.allow && strings.HasPrefix(vip, "10.255.0."))
}

type changeLab struct {
	*labcluster.Cluster
	changeCase
	t      *testing.T
	random *rand.Rand
	lb     *lab.Node
	router *lab.Node
	loaded *lab.Node // the one that loads the texts
	text   string    // the last text
}

func startChangeLab(t *testing.T, c changeCase) *changeLab {
	t.Helper()
	l := lab.Start(t, pairTopology, lab.Options{
		Rhid: lab.BuildRhid(t, false),
		Skip: func(_, line string) bool { return c.vendor == "bird" && !c.ospf && strings.Contains(line, "frrinit") },
	})
	g := &changeLab{
		Cluster: labcluster.Join(t, l), changeCase: c, t: t, random: rand.New(rand.NewPCG(c.seed, 0)),
		lb: l.Node("lb1"), router: l.Node("router"),
	}
	g.loaded = g.router
	if c.ospf {
		g.loaded = g.lb
	}
	g.lb.WriteFile("/tmp/secret", "not-a-secret")
	g.lb.Must("chmod", "600", "/tmp/secret")
	g.lb.Serve(":9100")
	return g
}

func (g *changeLab) staying() []string {
	if g.dualStack {
		return []string{stayingVIP, stayingVIP6}
	}
	return []string{stayingVIP}
}

// revisions begins with one service retired and another added, and goes on at random.
func (g *changeLab) revisions() []revision {
	out := []revision{
		{vips: slices.Concat([]string{"10.255.0.10/32", "fd00:255::10/128"}, g.staying()), nodes: []int{1, 2, 4}, extra: map[int]bool{4: true}},
		{vips: append(g.staying(), "10.255.0.30/32"), nodes: []int{2, 4, 1}},
	}
	if g.current {
		out[0].nodes = []int{4, 2, 1}
	}
	for len(out) <= changeSteps {
		r := revision{allow: g.random.IntN(4) == 0, extra: map[int]bool{5: g.random.IntN(2) == 0, 4: g.random.IntN(2) == 0}}
		r.vips = someOf(g.random, g.staying(), changingVIPs)
		r.nodes = someOf(g.random, []int{1, 2}, []int{4, 5, 6})
		if slices.Contains(r.vips, "10.255.1.10/32") {
			r.allow = false
		}
		out = append(out, r)
	}
	return out
}

// someOf returns all of always and about half of optional, in a random order.
func someOf[T any](random *rand.Rand, always, optional []T) []T {
	out := slices.Clone(always)
	for _, item := range optional {
		if random.IntN(2) == 0 {
			out = append(out, item)
		}
	}
	random.Shuffle(len(out), func(i, j int) { out[i], out[j] = out[j], out[i] })
	return out
}

// config returns rhid's file. Only lb1 and lb2 exist in the lab.
func (g *changeLab) config(r revision) string {
	text := "cluster: {insecure: true, settle_timeout: 1s}\nbgp: {asn: 65010, hold: 30s, connect_retry: 1s}\n"
	if g.vendor == "frr" && g.session != "" {
		text += "bmp: {listen: \"0.0.0.0:11019\"}\n"
	}
	if r.allow {
		text += "allow: [10.255.0.0/24, \"fd00:255::10/128\", \"fd00:255::20/128\", \"fd00:255::30/128\"]\n"
	}
	text += "nodes:\n"
	for _, n := range r.nodes {
		keys := ""
		if n == 1 {
			keys = g.session
		} else if r.extra[n] {
			keys = "password_file: /tmp/secret, bfd: {interval: 1s},"
		}
		text += fmt.Sprintf("  - {name: lb%d, address: 10.9.9.%[1]d, routers: [{name: tor, asn: 65000, %s"+
			` address: 10.1.%[1]d.2, source: 10.1.%[1]d.1, next_hop6: "fd00:1:%[1]d::1"}]}`+"\n", n, keys)
	}
	via := "bgp"
	if g.ospf {
		via = "kernel"
	}
	text += "services:\n"
	for i, vip := range r.vips {
		text += fmt.Sprintf("  - {name: s%d, via: [%s], vips: [%q], check: {type: interface, device: lo, interval: 200ms}}\n", i, via, vip)
	}
	return text
}

func (g *changeLab) print(program string, r revision, more ...string) string {
	g.t.Helper()
	g.lb.WriteFile(changedConfig, g.config(r))
	argv := []string{program, "config", "router", changedConfig, "--for", g.vendor, "--secrets", "--router-wide"}
	if g.ospf {
		argv = append(argv, "--via", "kernel", "--node", "lb1", "--side", "host", "--interface", "eth1", "--router-interface", "eth1")
		if program == "rhid" { // the nodes' addresses share a subnet, but their uplinks do not
			argv = append(argv, "--network", "point-to-point")
		}
	}
	return g.lb.Must(append(argv, more...)...)
}

// currentFlag saves what the router has now, and returns the flag that names it.
func (g *changeLab) currentFlag() string {
	text := g.text
	if g.vendor == "frr" {
		text = g.loaded.Must("vtysh", "-c", "show running-config")
	}
	g.lb.WriteFile("/tmp/current.conf", text)
	return "--current=/tmp/current.conf"
}

func (g *changeLab) run() {
	revisions := g.revisions()
	g.begin(revisions[0])
	g.awaitFilter(revisions[0])
	var clients []*lab.Prober
	var routes []*lab.FIBWatch
	for _, vip := range g.staying() {
		g.WaitFor("the route to "+vip, generatedWait, func() bool { return len(g.router.Kernel(vip)) > 0 })
		client := g.Node("client").Probe(netip.AddrPortFrom(netip.MustParsePrefix(vip).Addr(), 9100).String(), 20*time.Millisecond)
		g.WaitFor("an answer from "+vip, generatedWait, func() bool { return client.Result().OK > 0 })
		clients = append(clients, client)
		watch := g.router.WatchFIB(vip)
		g.WaitFor("the routing protocol to settle after its start", generatedWait, func() bool {
			watch.Reset()
			_, changed := lab.Poll(2*time.Second, func() bool { return len(watch.Events()) > 0 })
			return !changed
		})
		routes = append(routes, watch)
	}
	for step, r := range revisions[1:] {
		g.t.Logf("%s step %d: %+v", time.Now().Format(time.TimeOnly), step+1, r)
		g.change(r, step%2 == 1)
	}
	for i, client := range clients {
		if result := client.Stop(); result.Failed > 0 {
			g.t.Errorf("a client of %s lost connections: %+v", g.staying()[i], result)
		}
		// The first new OSPF text makes the host a stub router, so the router recalculates its routes.
		if events := routes[i].Events(); len(events) > 0 && (!g.ospf || !isReinstallation(events)) {
			g.t.Errorf("the route to %s changed: %+v", g.staying()[i], events)
		}
	}
}

// isReinstallation reports that a route was installed once more with the same next hops. For IPv6, FRR does that with
// a deletion and an addition in one batch of netlink messages.
func isReinstallation(events []lab.FIBEvent) bool {
	const oneBatch = 10 * time.Millisecond
	if len(events) != 2 {
		return false
	}
	deletion, addition := events[0], events[1]
	isPair := deletion.Kind == "delete" && addition.Kind == "add"
	return isPair && slices.Equal(deletion.Hops, addition.Hops) && addition.At.Sub(deletion.At) < oneBatch
}

// change follows the manual: the text, then the removals. The second load must change nothing.
func (g *changeLab) change(r revision, slowly bool) {
	var flags []string
	if g.current {
		flags = append(flags, g.currentFlag())
	}
	text := g.print("rhid", r, flags...)
	g.load(text, slowly)
	g.awaitFilter(r)
	g.load(text, false)
	if g.vendor == "frr" {
		removals := g.print("rhid", r, g.currentFlag(), "--removals")
		if g.fromRelease && !g.ospf { // the operator confirms that a session of 0.5.0 was this cluster's
			removals = regexp.MustCompile(`! (router bgp \d+\n )! (no neighbor \S+\n)! `).ReplaceAllString(removals, "$1$2")
		}
		g.load(removals, false)
		if again := g.print("rhid", r, g.currentFlag(), "--removals"); !strings.Contains(again, "Nothing is left") {
			g.t.Errorf("after the removals, more are printed:\n%s", again)
		}
	}
	g.awaitFilter(r)
	if !g.ospf {
		g.checkSessions(r)
	}
}

const birdRouterBase = "router id 10.1.3.2;\nprotocol device {}\n" +
	"protocol kernel { ipv4 { export all; }; }\nprotocol kernel { ipv6 { export all; }; }\n"

// load loads a text. Slowly is as if an operator pasted it while the nodes send their routes again.
func (g *changeLab) load(text string, slowly bool) {
	g.t.Helper()
	g.text = text
	switch {
	case g.vendor == "bird":
		g.loaded.WriteFile("/tmp/bird.conf", g.birdConfig(text))
		if out := g.loaded.Must("birdc", "configure"); !strings.Contains(out, "Reconfigur") {
			g.t.Fatalf("BIRD does not take what was printed: %s\n%s", out, text)
		}
	case slowly:
		for _, section := range frrSections(text) {
			labcluster.LoadFRRText(g.t, g.loaded, nil, section)
			if !g.ospf {
				g.loaded.Must("vtysh", "-c", "clear bgp ipv4 unicast * soft in", "-c", "clear bgp ipv6 unicast * soft in")
			}
		}
	default:
		labcluster.LoadFRRText(g.t, g.loaded, nil, text)
	}
}

func (g *changeLab) birdConfig(text string) string {
	if g.ospf {
		return text
	}
	return birdRouterBase + text
}

// frrSections divides a text into its top-level commands, each with its indented lines.
func frrSections(text string) []string {
	var sections []string
	for line := range strings.Lines(text) {
		switch {
		case strings.HasPrefix(line, "!"):
		case strings.HasPrefix(line, " ") || line == "exit\n":
			sections[len(sections)-1] += line
		default:
			sections = append(sections, line)
		}
	}
	return sections
}

// begin loads the first text, and offers every VIP to the router.
func (g *changeLab) begin(first revision) {
	program := "rhid"
	if g.fromRelease {
		program = g.lb.InstallRelease(positionalRelease)
	}
	g.text = g.print(program, first)
	if g.ospf {
		g.offerByKernel(first)
	}
	if g.vendor == "bird" {
		startBIRDWith(g.loaded, g.birdConfig(g.text))
	} else {
		if !g.ospf {
			g.router.Must("/usr/lib/frr/bfdd", "-d")
		}
		g.load(g.text, false)
	}
	if !g.ospf {
		g.offerByBGP()
	}
}

// offerByBGP has rhid on lb1 announce the VIPs that stay. BIRD on lb2 announces the others: rhid would withdraw a
// route that the router refuses.
func (g *changeLab) offerByBGP() {
	g.lb.WriteFile(configFile, g.config(revision{vips: g.staying(), nodes: []int{1}}))
	g.lb.StartRhid(configFile, "--node", "lb1")
	var routes4, routes6 string
	for _, vip := range changingVIPs {
		if strings.Contains(vip, ":") {
			routes6 += " route " + vip + " blackhole;"
		} else {
			routes4 += " route " + vip + " blackhole;"
		}
	}
	startBIRDWith(g.Node("lb2"), `router id 10.9.9.2; protocol device {}
protocol static { ipv4; `+routes4+` }
protocol static { ipv6; `+routes6+` }
protocol bgp { local as 65010; neighbor 10.1.2.2 as 65000; connect delay time 1; connect retry time 1; error wait time 1, 2;
  ipv4 { import none; export all; }; ipv6 { import none; export all; next hop address fd00:1:2::1; }; }`)
}

// offerByKernel gives lb1 a kernel route of rhid's kind for every VIP, and starts OSPF on the router.
func (g *changeLab) offerByKernel(first revision) {
	for _, vip := range slices.Concat(g.staying(), changingVIPs) {
		g.lb.Must("ip", "route", "add", vip, "dev", "eth9", "proto", "151", "metric", "100")
		g.lb.Must("ip", "route", "add", "local", vip, "dev", "lo", "table", "local")
	}
	speakers := []*lab.Node{g.router}
	if g.vendor == "frr" {
		g.lb.Must("/usr/lib/frr/frrinit.sh", "start")
		speakers = append(speakers, g.lb)
	}
	for _, n := range speakers {
		n.Must("/usr/lib/frr/ospfd", "-d")
		n.Must("/usr/lib/frr/ospf6d", "-d")
	}
	labcluster.LoadFRRText(g.t, g.router, nil, g.print("rhid", first, "--for", "frr", "--side", "router"))
}

func (g *changeLab) awaitFilter(r revision) {
	g.t.Helper()
	var got []string
	want := slices.DeleteFunc(slices.Clone(changingVIPs), func(vip string) bool {
		isInUnusedRange := g.ospf && r.allow && strings.Contains(vip, ":") // a host exports those ranges too
		return !r.permits(vip) && !isInUnusedRange
	})
	if _, ok := lab.Poll(generatedWait, func() bool {
		got = slices.DeleteFunc(slices.Clone(changingVIPs), func(vip string) bool { return len(g.router.Kernel(vip)) == 0 })
		return slices.Equal(want, got)
	}); !ok {
		g.t.Fatalf("the router has routes to %q, want %q, after:\n%s", got, want, g.text)
	}
}

// checkSessions compares the router's neighbours, and on FRR their BFD and passwords, with the configuration.
func (g *changeLab) checkSessions(r revision) {
	g.t.Helper()
	argv := []string{"vtysh", "-c", "show running-config"}
	pattern := `(?m)^ neighbor (\S+ (?:remote-as|bfd$|password))`
	if g.vendor == "bird" {
		argv = []string{"birdc", "show protocols all"}
		pattern = `Neighbor address: +(\S+)`
	}
	var got, want []string
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(g.router.Must(argv...), -1) {
		got = append(got, match[1])
	}
	for _, n := range r.nodes {
		peer := fmt.Sprintf("10.1.%d.1", n)
		switch {
		case g.vendor == "bird":
			want = append(want, peer)
		case r.extra[n] || (n == 1 && g.session != ""):
			want = append(want, peer+" remote-as", peer+" bfd", peer+" password")
		default:
			want = append(want, peer+" remote-as")
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if diff := cmp.Diff(want, got); diff != "" {
		g.t.Errorf("the router's sessions (-want +got):\n%s", diff)
	}
}

// TestAlarmNamesTheFilter takes a VIP that is in service out of the router's filter. There is no BMP.
func TestAlarmNamesTheFilter(t *testing.T) {
	t.Parallel()
	g := startGeneratedLab(t, "frr")
	g.peer("asn: 65000, address: 10.1.@.2, source: 10.1.@.1", "lb1", "lb2")
	for _, name := range []string{"lb1", "lb2"} {
		g.Node(name).WaitHealthy()
	}
	list := regexp.MustCompile(`ip prefix-list RHID-\w+-VIPS `).FindString(g.router.Must("vtysh", "-c", "show running-config"))
	labcluster.LoadFRRText(t, g.router, nil, list+"seq 5 permit 10.255.0.99/32\n")
	g.WaitFor("the loss of the route", generatedWait, func() bool { return !g.router.BGP(generatedVIP).Present })
	g.WaitFor("an alarm that says where to look", generatedWait, func() bool {
		return slices.ContainsFunc(g.MustStatus(g.Node("lb1")).Alarms, func(a control.Alarm) bool {
			return strings.Contains(a.Detail, "filter") && strings.Contains(a.Detail, "rhid config router")
		})
	})
}
