//go:build integration

package hosts

import (
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// configureRouter runs commands in the BGP view, once for each session if they have a PEER.
func (p *pair) configureRouter(commands ...string) {
	argv := []string{"vtysh", "-c", "configure terminal", "-c", "router bgp 65000"}
	for _, command := range commands {
		for _, peer := range []string{"10.1.0.1", "10.1.0.2", "fd00:1::1", "fd00:1::2"} {
			argv = append(argv, "-c", strings.ReplaceAll(command, "PEER", peer))
		}
	}
	p.Node("router").Must(argv...)
}

func TestRouterWithMinimumHoldTimeAndStrictRole(t *testing.T) {
	t.Parallel()
	p := prepare(t, "", "")
	p.configureRouter("neighbor PEER timers 10 30", "bgp minimum-holdtime 20", "neighbor PEER local-role provider strict-mode")
	p.daemons["lb1"] = p.lb1.StartRhid(configFile, "--node", "lb1")
	p.waitAlarm(p.lb1, control.AlarmNeighbourDown, "raise bgp.hold")
	p.editConfig("bgp: {asn: 65010}", "bgp: {asn: 65010, hold: 30s}")
	p.lb1.Rhid("reload")
	p.waitAlarm(p.lb1, control.AlarmNeighbourDown, "set this router's role")
	p.editConfig("asn: 65000,", "asn: 65000, role: customer,")
	p.lb1.Rhid("reload")
	p.waitServed("client", service4, p.lb1)

	p.configureRouter("neighbor PEER local-role peer strict-mode")
	p.editConfig("role: customer", "role: peer")
	p.lb1.Rhid("reload")
	p.WaitFor("the route with its OTC attribute", patience, func() bool {
		out, _ := p.Node("router").Run("vtysh", "-c", "show bgp ipv4 10.255.0.10/32")
		return strings.Contains(out, "otc 65010")
	})
}

// The stale route never expires, and would share the clients with a successor at rank 0.
func TestTakeoverOutlastsARouterWithoutHoldTimer(t *testing.T) {
	t.Parallel()
	const hold = 3 * time.Second
	p := prepare(t, "", "")
	p.editConfig("bgp: {asn: 65010}", "bgp: {asn: 65010, hold: 3s}")
	p.configureRouter("neighbor PEER timers 0 0")
	p.Node("router").Sysctl("net.ipv4.fib_multipath_hash_policy", "1")
	p.start().waitAlarm(p.lb2, control.AlarmNoHoldTimer, "hold time of 0")
	shell(p.lb1, `nft 'table inet silent { chain input { type filter hook input priority 0; policy drop; }
		chain output { type filter hook output priority 0; policy drop; }; }'`)
	p.waitServed("client", service4, p.lb2)
	probe := p.Node("client").Probe(service4, 50*time.Millisecond)
	attempts := int(4 * hold / (50 * time.Millisecond))
	p.WaitFor("connections for four hold times", patience, func() bool { return probe.Result().Who["lb2"] > attempts })
	if result := probe.Stop(); result.Failed > 0 {
		t.Errorf("clients still reach the silent node: %+v", result)
	}
}

func TestRouteFromAnotherMemberOfTheConfederationIsSeen(t *testing.T) {
	t.Parallel()
	p := prepare(t, "", "")
	p.editConfig("asn: 65010", "asn: 65000")
	p.configureRouter("neighbor PEER remote-as 65000", "bgp confederation identifier 64900", "bgp confederation peers 65001",
		"no bgp ebgp-requires-policy", "neighbor 10.1.0.3 remote-as 65001")
	p.Node("bystander").WriteFile("/tmp/bird.conf", `router id 10.1.0.3;
protocol device {}
protocol static { ipv4; route 10.255.0.10/32 blackhole; }
protocol bgp { local as 65001; neighbor 10.1.0.254 as 65000; confederation 64900; confederation member; connect delay time 1;
  ipv4 { import none; export filter { bgp_local_pref = 500; accept; }; next hop self; }; }
`)
	p.start()
	p.Node("bystander").Start("bird", "bird", "-f", "-c", "/tmp/bird.conf", "-s", "/tmp/bird.ctl")
	p.waitAlarm(p.lb2, control.AlarmStranger, "")
}
