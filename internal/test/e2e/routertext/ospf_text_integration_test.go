//go:build integration

package routertext

import (
	"strings"
	"testing"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const plainOSPFConfig = `nodes: [{name: lb1, address: 10.9.9.1}]
services: [{name: atm, via: [kernel], vips: [` + stayingVIP + `, "` + stayingVIP6 + `"], check: {type: interface, device: lo}}]
`

// TestOSPFTextLoadsOverPointToPoint moves a working point-to-point link to broadcast, with a key and BFD. The routes must
// go while only one side has its new text, which says so first, and must return with the other's.
func TestOSPFTextLoadsOverPointToPoint(t *testing.T) {
	t.Parallel()
	for _, vendor := range []string{"frr", "bird"} {
		t.Run(vendor, func(t *testing.T) {
			t.Parallel()
			g := startGeneratedLab(t, vendor)
			host := g.Node("lb1")
			sides := map[string]*lab.Node{"host": host, "router": g.router}
			offerKernelRoutes(host)
			for side, n := range sides {
				g.startOSPFDaemon(n)
				g.loadOSPFText(n, host.Rhid("config", "router", changedConfig, "--via", "kernel", "--for", vendor, "--side", side,
					"--interface", "eth1", "--router-interface", "eth1"))
			}
			g.awaitOSPFRoutes(true)
			for _, side := range []string{"host", "router"} {
				if text := g.renewOSPFText(sides[side], side); !strings.HasPrefix(text[2:], "WARNING") {
					t.Errorf("the %s's text does not warn first:\n%s", side, text)
				}
				g.awaitOSPFRoutes(side == "router")
			}
			g.awaitBFD(2)
			watches := []*lab.FIBWatch{g.router.WatchFIB(stayingVIP), g.router.WatchFIB(stayingVIP6)}
			for _, w := range watches {
				w.Reset()
			}
			for side, n := range sides {
				if text := g.renewOSPFText(n, side); strings.Contains(text, "WARNING") {
					t.Errorf("the %s's text warns, although nothing changes:\n%s", side, text)
				}
			}
			for _, w := range watches {
				if events := w.Events(); len(events) > 0 {
					t.Errorf("loading the texts again changed a route: %+v", events)
				}
			}
		})
	}
}

func offerKernelRoutes(host *lab.Node) {
	host.WriteFile(changedConfig, plainOSPFConfig+"kernel: {ospf: {network: point-to-point}}\n")
	host.WriteFile(configFile, plainOSPFConfig+"kernel: {ospf: {password_file: /tmp/secret, bfd: {interval: 2s}, dead_interval: 3s}}\n")
	host.WriteFile("/tmp/secret", `a'b#!%s;0123456x`)
	host.Must("chmod", "600", "/tmp/secret")
	for _, vip := range []string{stayingVIP, stayingVIP6} {
		host.Must("ip", "route", "add", vip, "dev", "eth9", "proto", "151", "metric", "100")
	}
}

func (g *generatedLab) startOSPFDaemon(n *lab.Node) {
	if g.vendor == "bird" {
		startBIRDWith(n, birdRouterBase)
		return
	}
	if n != g.router {
		n.Must("/usr/lib/frr/zebra", "-d")
	}
	for _, daemon := range []string{"bfdd", "ospfd", "ospf6d"} {
		n.Must("/usr/lib/frr/"+daemon, "-d")
	}
}

func (g *generatedLab) loadOSPFText(n *lab.Node, text string) {
	g.t.Helper()
	if g.vendor == "frr" {
		labcluster.LoadFRRText(g.t, n, nil, text)
		return
	}
	if n == g.router {
		text = birdRouterBase + text
	}
	n.WriteFile("/tmp/bird.conf", text)
	if out := n.Must("birdc", "configure"); !strings.Contains(out, "Reconfigur") {
		g.t.Fatalf("BIRD does not take what was printed: %s\n%s", out, text)
	}
}

// renewOSPFText prints one side's text with --current, loads it and returns it.
func (g *generatedLab) renewOSPFText(n *lab.Node, side string) string {
	g.t.Helper()
	show := []string{"cat", "/tmp/bird.conf"}
	if g.vendor == "frr" {
		show = []string{"vtysh", "-c", "show running-config"}
	}
	host := g.Node("lb1")
	host.WriteFile("/tmp/current.conf", n.Must(show...))
	text := host.Rhid("config", "router", configFile, "--via", "kernel", "--for", g.vendor, "--side", side, "--secrets", "--router-wide",
		"--interface", "eth1", "--router-interface", "eth1", "--current", "/tmp/current.conf")
	g.loadOSPFText(n, text)
	return text
}

func (g *generatedLab) awaitOSPFRoutes(present bool) {
	g.t.Helper()
	for _, vip := range []string{stayingVIP, stayingVIP6} {
		g.WaitFor("a change of the route to "+vip, generatedWait, func() bool { return (len(g.router.Kernel(vip)) > 0) == present })
	}
}
