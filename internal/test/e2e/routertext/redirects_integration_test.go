//go:build integration

package routertext

import (
	"strings"
	"testing"
	"time"
)

// dualStackConfig has one IPv4 session, which carries both families.
const dualStackConfig = `bgp: {asn: 65010}
nodes:
  - name: lb1
    address: 10.9.9.1
    routers: [{name: r4, address: 10.1.1.2, asn: 65000, source: 10.1.1.1, families: [ipv4, ipv6], next_hop6: "fd00:1:1::1"}]
services:
  - {name: atm, vips: [10.255.0.10/32, "fd00:255::10/128"], check: {type: interface, device: lo}}
`

// The client and a next hop share a link, so the router redirects until the text's shell commands have run.
func TestRouterTextStopsRedirects(t *testing.T) {
	t.Parallel()
	g := startGeneratedLab(t, "frr")
	client := g.Node("client")
	client.Must("ip", "addr", "add", "10.5.0.1/24", "dev", "eth1")
	client.Must("ip", "route", "replace", "default", "via", "10.5.0.2", "src", "10.5.0.1")
	g.router.Sysctl("net.ipv4.conf.all.send_redirects", "1")
	g.router.Sysctl("net.ipv4.conf.eth3.send_redirects", "1")
	g.router.Must("sh", "-ec", `ip addr add 10.5.0.2/24 dev eth3
ip route add 10.255.0.0/24 via 10.5.0.3
ip route add fd00:255::/64 via fe80::3 dev eth3
ip neighbour add 10.5.0.3 lladdr 02:00:00:00:00:03 dev eth3
ip neighbour add fe80::3 lladdr 02:00:00:00:00:03 dev eth3`)
	client.Must("nft", "add table inet seen; add counter inet seen v4; add counter inet seen v6;",
		"add chain inet seen input { type filter hook input priority 0; };",
		"add rule inet seen input icmp type redirect counter name v4 drop;",
		"add rule inet seen input icmpv6 type nd-redirect counter name v6 drop")
	for _, vip := range []string{"10.255.0.10:9100", "[fd00:255::10]:9100"} {
		prober := client.Probe(vip, 100*time.Millisecond)
		t.Cleanup(func() { prober.Stop() })
	}
	silentFamilies := func() int { return strings.Count(client.Must("nft", "list", "counters"), "packets 0 ") }
	g.WaitFor("redirects in both families", generatedWait, func() bool { return silentFamilies() == 0 })

	g.Node("lb1").WriteFile(configFile, dualStackConfig)
	for line := range strings.Lines(g.Node("lb1").Rhid("config", "router", configFile, "--router-interface", "eth3")) {
		if settings, ok := strings.CutPrefix(line, "! sysctl -w "); ok { // /proc/sys is read-only within a node
			for setting := range strings.FieldsSeq(settings) {
				key, value, _ := strings.Cut(setting, "=")
				g.router.Sysctl(key, value)
			}
		} else if strings.HasPrefix(line, "! nft ") {
			g.router.Must("sh", "-c", line[2:])
		}
	}
	client.Must("nft", "reset", "counters")
	<-time.After(2500 * time.Millisecond) // Linux sends one ICMPv6 redirect a second
	if silentFamilies() != 2 {
		t.Errorf("the router still redirects:\n%s", client.Must("nft", "list", "counters"))
	}
}
