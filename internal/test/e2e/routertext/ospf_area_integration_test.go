//go:build integration

package routertext

import (
	"strings"
	"testing"

	"rhid/internal/test/lab"
)

// TestCorrectedOSPFLinkLoads changes the area, its type and the network type in the file, and loads each new text over
// the last. The router has network statements and passive interfaces, and must keep them and its priority.
func TestCorrectedOSPFLinkLoads(t *testing.T) {
	t.Parallel()
	routersOwn := []string{" ip ospf priority 7\n", " passive-interface default\n", " network 10.0.0.0/8 area 0\n"}
	g := startGeneratedLab(t, "frr")
	host := g.Node("lb1")
	sides := map[string]*lab.Node{"host": host, "router": g.router}
	for _, n := range sides {
		g.startOSPFDaemon(n)
	}
	g.loadOSPFText(g.router, "interface eth1\n"+routersOwn[0]+"router ospf\n"+routersOwn[1]+routersOwn[2])
	for i, link := range []struct{ area, areaType, network string }{
		{"0.0.0.5", "normal", "point-to-point"},
		{"0.0.0.10", "nssa", "broadcast"},
		{"0.0.0.10", "normal", "broadcast"},
	} {
		host.WriteFile(configFile, plainOSPFConfig+"kernel: {ospf: {interface: eth1, router_interface: eth1, dead_interval: 2s, "+
			"area: "+link.area+", area_type: "+link.areaType+", network: "+link.network+"}}\n")
		for side, n := range sides {
			command := []string{"config", "router", configFile, "--side", side, "--lan", "10.1.1.0/24"}
			if i > 0 {
				host.WriteFile("/tmp/current.conf", n.Must("vtysh", "-c", "show running-config"))
				command = append(command, "--current", "/tmp/current.conf")
			}
			g.loadOSPFText(n, host.Rhid(command...))
		}
		for side, n := range sides {
			g.WaitFor("the adjacencies of the "+side+" in area "+link.area, generatedWait, func() bool {
				return strings.Count(n.Must("vtysh", "-c", "show ip ospf neighbor", "-c", "show ipv6 ospf6 neighbor"), "Full/") == 2
			})
			state := n.Must("vtysh", "-c", "show ip ospf interface eth1", "-c", "show ipv6 ospf6 interface eth1", "-c", "show running-config")
			isInArea := strings.Contains(state, "Area "+link.area) && strings.Contains(state, "Area ID "+link.area)
			if !isInArea || strings.Contains(state, " nssa") != (link.areaType == "nssa") {
				t.Errorf("the %s does not have the link %v:\n%s", side, link, state)
			}
		}
		host.Must("ip", "route", "add", stayingVIP, "dev", "eth9", "proto", "151", "metric", "100")
		g.WaitFor("the route", generatedWait, func() bool { return len(g.router.Kernel(stayingVIP)) > 0 })
		host.Must("ip", "route", "delete", stayingVIP, "proto", "151")
		g.WaitFor("its withdrawal", generatedWait, func() bool { return len(g.router.Kernel(stayingVIP)) == 0 })
	}
	running := g.router.Must("vtysh", "-c", "show running-config")
	for _, line := range routersOwn {
		if !strings.Contains(running, line) {
			t.Errorf("the router has lost %q:\n%s", line, running)
		}
	}
}
