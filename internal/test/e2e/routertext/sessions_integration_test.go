//go:build integration

package routertext

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	pairTopology = "../bgp/testdata/pair/pair.clab.yml"
	configFile   = "/tmp/rhid.yaml"
	networkUp    = 40 * time.Second // until a new network has converged
)

const (
	generatedVIP  = "10.255.0.10/32"
	generatedWait = time.Minute
)

// generatedLab is the pair topology, whose router runs the output of `rhid config router`.
type generatedLab struct {
	*labcluster.Cluster
	t      *testing.T
	vendor string
	router *lab.Node
}

func startGeneratedLab(t *testing.T, vendor string) *generatedLab {
	t.Helper()
	l := lab.Start(t, pairTopology, lab.Options{
		Rhid: lab.BuildRhid(t, false),
		Skip: func(_, line string) bool { return vendor == "bird" && strings.Contains(line, "frrinit") },
	})
	return &generatedLab{labcluster.Join(t, l), t, vendor, l.Node("router")}
}

// peer gives each node a session with the keys of router, in which @ is the node's number, and starts both sides.
func (g *generatedLab) peer(router string, nodes ...string) {
	g.t.Helper()
	config := `cluster: {insecure: true, settle_timeout: 1s}
bgp: {asn: 65010, hold: 30s, connect_retry: 1s}
services: [{name: atm, vips: [` + generatedVIP + `], check: {type: interface, device: lo, interval: 200ms}}]
nodes:
`
	for _, name := range nodes {
		node := "  - {name: lb@, address: 10.9.9.@, routers: [{name: tor, families: [ipv4], " + router + "}]}\n"
		config += strings.ReplaceAll(node, "@", strings.TrimPrefix(name, "lb"))
	}
	for _, name := range nodes {
		g.Node(name).WriteFile(configFile, config)
		g.Node(name).WriteFile("/tmp/secret", map[string]string{"frr": `a"b'c\n#!?%s|ü`, "bird": `a b'c\n#;%sü\`}[g.vendor])
		g.Node(name).Must("chmod", "600", "/tmp/secret")
	}
	text := g.Node("lb1").Rhid("config", "router", configFile, "--for", g.vendor, "--secrets", "--router-interface", "eth1",
		fmt.Sprint("--router-wide=", g.vendor == "bird")) // this BIRD has no bfd protocol yet
	if g.vendor == "frr" {
		g.router.Must("/usr/lib/frr/bfdd", "-d")
		labcluster.LoadFRRText(g.t, g.router, nil, text)
		labcluster.LoadFRRText(g.t, g.router, nil, text) // as after a node is added
	} else {
		startBIRDWith(g.router, "router id 10.1.3.2;\nprotocol device {}\nprotocol direct { ipv4; }\n"+text)
	}
	for _, name := range nodes {
		g.Node(name).StartRhid(configFile, "--node", name)
	}
	g.WaitFor("the VIP at the router", generatedWait, func() bool { return g.router.BGP(generatedVIP).Present })
}

func startBIRDWith(n *lab.Node, config string) {
	n.WriteFile("/tmp/bird.conf", config)
	n.Must("bird", "-c", "/tmp/bird.conf", "-s", "/run/bird/bird.ctl")
}

// awaitBFD waits for sessions with the interval of 2 s.
func (g *generatedLab) awaitBFD(sessions int) {
	g.t.Helper()
	g.WaitFor("BFD", generatedWait, func() bool {
		if g.vendor == "bird" {
			return strings.Count(g.router.Must("birdc", "show bfd sessions"), " Up ") == sessions
		}
		peers := g.router.Must("vtysh", "-c", "show bfd peers json")
		return strings.Count(peers, `"status":"up"`) == sessions && strings.Count(peers, `"transmit-interval":2000`) == sessions
	})
}

func TestGeneratedSessions(t *testing.T) {
	t.Parallel()
	for _, vendor := range []string{"frr", "bird"} {
		for name, test := range map[string]func(*generatedLab){
			"iBGP": (*generatedLab).testIBGP, "link-local": (*generatedLab).testLinkLocal, "multihop": (*generatedLab).testMultihop,
		} {
			t.Run(vendor+" "+name, func(t *testing.T) {
				t.Parallel()
				test(startGeneratedLab(t, vendor))
			})
		}
	}
}

func (g *generatedLab) testIBGP() {
	captures := []*lab.Capture{g.router.Capture("eth1"), g.router.Capture("eth2")}
	g.peer("asn: 65010, address: 10.1.@.2, source: 10.1.@.1, password_file: /tmp/secret, bfd: {interval: 2s}", "lb1", "lb2")
	g.awaitBFD(2)
	g.WaitFor("the reflected route", generatedWait, func() bool {
		return slices.ContainsFunc(captures, func(c *lab.Capture) bool {
			return len(c.Events(func(e lab.Event) bool { return e.Sent && e.Announces(generatedVIP) })) > 0
		})
	})
	if g.vendor != "frr" {
		return
	}
	saved := g.router.Must("vtysh", "-c", "show running-config")
	for _, want := range []string{"10.1.1.1 bfd profile RHID-", "-2000x3", "transmit-interval 2000", "match community RHID-GSHUT"} {
		if !strings.Contains(saved, want) {
			g.t.Errorf("saving the configuration would lose %q:\n%s", want, saved)
		}
	}
}

func (g *generatedLab) testLinkLocal() {
	for node, address := range map[string]string{"lb1": "fe80::1/64", "router": "fe80::2/64"} {
		g.Node(node).Must("ip", "addr", "add", address, "dev", "eth1", "nodad")
	}
	g.peer(`asn: 65000, address: "fe80::2%eth1", source: "fe80::1"`, "lb1")
}

// testMultihop peers with a router address that is not on the node's link.
func (g *generatedLab) testMultihop() {
	protection := map[string]string{"frr": "min_ttl: 250", "bird": "auth: keyed-sha1, key_file: /tmp/secret"}[g.vendor]
	g.peer(fmt.Sprintf("asn: 65000, address: 10.1.3.2, source: 10.1.@.1, multihop: 2, bfd: {interval: 2s, %s}", protection), "lb1")
	g.awaitBFD(1)
}

// TestGeneratedKernelTable adds the text to a BIRD that already has a kernel protocol for the main table.
func TestGeneratedKernelTable(t *testing.T) {
	t.Parallel()
	g := startGeneratedLab(t, "bird")
	host := g.Node("lb1")
	host.WriteFile(configFile, `kernel: {table: 151}
nodes: [{name: lb1, address: 10.9.9.1}]
services: [{name: atm, via: [kernel], vips: [`+generatedVIP+`], check: {type: interface, device: lo, interval: 200ms}}]
`)
	generate := func(side string) string {
		return host.Rhid("config", "router", configFile, "--for", "bird", "--via", "kernel", "--side", side,
			"--interface", "eth1", "--router-interface", "eth1")
	}
	const mainKernel = "protocol kernel { ipv4 { export where source != RTS_INHERIT; }; }\n"
	startBIRDWith(host, mainKernel+generate("host"))
	startBIRDWith(g.router, "router id 10.1.3.2;\nprotocol device {}\n"+mainKernel+generate("router"))
	daemon := host.StartRhid(configFile, "--node", "lb1")
	g.WaitFor("the VIP at the router", generatedWait, func() bool { return len(g.router.Kernel(generatedVIP)) > 0 })
	host.StopRhid(daemon, generatedWait)
	g.WaitFor("the withdrawal", generatedWait, func() bool { return len(g.router.Kernel(generatedVIP)) == 0 })
}

// TestGeneratedImportTable has FRR redistribute from a table other than main.
func TestGeneratedImportTable(t *testing.T) {
	t.Parallel()
	for _, nextHop := range []string{"", ", next_hop: blackhole"} {
		t.Run("table 151"+nextHop, func(t *testing.T) {
			t.Parallel()
			g := startGeneratedLab(t, "bird")
			host := g.Node("lb1")
			neighbour := g.router
			host.WriteFile(configFile, `kernel: {table: 151`+nextHop+`}
nodes: [{name: lb1, address: 10.9.9.1}]
services: [{name: atm, via: [kernel], metric: {step: 0}, vips: [`+generatedVIP+`], check: {type: interface, device: lo}}]
`)
			generate := func(vendor, side string) string {
				return host.Rhid("config", "router", configFile, "--for", vendor, "--via", "kernel", "--side", side,
					"--interface", "eth1", "--router-interface", "eth1")
			}
			const otherPrefix = "10.77.0.0/24"
			host.Must("ip", "route", "add", otherPrefix, "dev", "lo", "table", "151")
			host.Must("/usr/lib/frr/zebra", "-d")
			host.Must("/usr/lib/frr/ospfd", "-d")
			labcluster.LoadFRRText(t, host, nil, generate("frr", "host"))
			startBIRDWith(neighbour, "router id 10.1.3.2;\nprotocol device {}\nprotocol kernel { ipv4 { export all; }; }\n"+
				generate("bird", "router"))
			daemon := host.StartRhid(configFile, "--node", "lb1")
			g.WaitFor("the VIP at the neighbour", generatedWait, func() bool { return len(neighbour.Kernel(generatedVIP)) > 0 })
			if routes := host.Kernel(otherPrefix); len(routes) > 0 {
				t.Errorf("a route that is not a VIP was imported: %v", routes)
			}
			host.StopRhid(daemon, generatedWait)
			g.WaitFor("the withdrawal", generatedWait, func() bool { return len(neighbour.Kernel(generatedVIP)) == 0 })
		})
	}
}
