//go:build integration

package routertext

import (
	"fmt"
	"strings"
	"testing"

	"rhid/internal/api/control"
	"rhid/internal/test/labcluster"
)

// manyVIPs has services of 50 VIPs each, half of them on each node.
func manyVIPs(count int) string {
	var text strings.Builder
	text.WriteString(`cluster: {insecure: true, settle_timeout: 2s}
bgp: {asn: 65010, connect_retry: 1s}
allow: [10.200.0.0/16]
checks: {up: {type: interface, device: lo}}
nodes:
  - {name: lb1, address: 10.9.9.1, routers: [{name: tor, address: 10.1.1.2, source: 10.1.1.1, asn: 65000, families: [ipv4]}]}
  - {name: lb2, address: 10.9.9.2, routers: [{name: tor, address: 10.1.2.2, source: 10.1.2.1, asn: 65000, families: [ipv4]}]}
services:
`)
	for service := range count / 50 {
		fmt.Fprintf(&text, "  - {name: s%d, check: up, order: [lb%d, lb%d], vips: [", service, 1+service%2, 2-service%2)
		for i := range 50 {
			fmt.Fprintf(&text, "10.200.%d.%d/32, ", service, i+1)
		}
		text.WriteString("]}\n")
	}
	return text.String()
}

func (g *generatedLab) awaitRouteCount(via string, want int) {
	g.t.Helper()
	g.WaitFor(fmt.Sprint(want, " routes via ", via), generatedWait, func() bool {
		return strings.Count(g.router.Must("ip", "route", "show", "root", "10.200.0.0/16"), "via "+via) == want
	})
}

func TestSurvivorStaysWithinPrefixLimit(t *testing.T) {
	t.Parallel()
	g := startGeneratedLab(t, "frr")
	lb1, lb2 := g.Node("lb1"), g.Node("lb2")
	lb1.WriteFile(configFile, manyVIPs(2200))
	lb2.WriteFile(configFile, manyVIPs(2200))
	labcluster.LoadFRRText(t, g.router, nil, lb1.Rhid("config", "router", configFile, "--router-wide"))
	victim := lb1.StartRhid(configFile, "--node", "lb1")
	lb2.StartRhid(configFile, "--node", "lb2")
	g.awaitRouteCount("10.1.1.1", 1100)
	g.awaitRouteCount("10.1.2.1", 1100)

	victim.Kill()
	g.awaitRouteCount("10.1.2.1", 2200)
	status := g.MustStatus(lb2)
	if tor := status.Neighbours[0]; tor.Flaps > 0 || tor.Received < 1050 {
		t.Errorf("want an unbroken session that has received lb1's VIPs, got %+v", tor)
	}
	for _, alarm := range status.Alarms {
		if alarm.Code == control.AlarmNeighbourFlood || alarm.Code == control.AlarmRouteRefused {
			t.Errorf("false alarm: %+v", alarm)
		}
	}
}

func TestReloadWarnsOfPrefixLimit(t *testing.T) {
	t.Parallel()
	lb1 := startGeneratedLab(t, "frr").Node("lb1")
	lb1.WriteFile(configFile, manyVIPs(50))
	lb1.StartRhid(configFile, "--node", "lb1")
	lb1.WriteFile(configFile, manyVIPs(2200))
	const warning = "router tor: 2200 ipv4 VIPs exceed its prefix limit of 2000"
	if out := lb1.Must("sh", "-c", "rhid reload 2>&1"); !strings.Contains(out, "warning: "+warning) {
		t.Errorf("rhid reload printed:\n%s", out)
	}
	if events := lb1.Rhid("events", "-o", "json"); !strings.Contains(events, warning) {
		t.Errorf("no %q in the journal:\n%s", warning, events)
	}
}
