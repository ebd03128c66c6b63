//go:build integration

package routertext

import (
	"strings"
	"testing"

	"rhid/internal/test/lab"
)

// TestNewSecretReplacesTheOld changes the key of OSPFv2 and OSPFv3 and the password of BGP, and then loads the same one again.
// The router gets what --current prints, and the host what rhid prepare-host makes of a file that was printed without it.
func TestNewSecretReplacesTheOld(t *testing.T) {
	t.Parallel()
	g := startGeneratedLab(t, "frr")
	host := g.Node("lb1")
	host.WriteFile(configFile, `bgp: {asn: 65010, connect_retry: 1s}
kernel: {ospf: {interface: eth1, router_interface: eth1, network: point-to-point, area: 10, dead_interval: 2s, password_file: /tmp/secret}}
nodes: [{name: lb1, address: 10.1.1.1, routers: [{address: 10.1.1.2, asn: 65000, password_file: /tmp/secret}]}]
services:
  - {name: atm, via: [kernel], vips: [`+stayingVIP+`, "`+stayingVIP6+`"], check: {type: interface, device: lo}}
  - {name: pos, via: [bgp], vips: [10.255.0.99/32], check: {type: interface, device: lo}}
`)
	host.Rhid(strings.Fields("init --dir /tmp/init --ospf frr --node lb1=10.1.1.1 --interface eth1 --router-interface eth1 " +
		"--vip 10.255.0.10 --port 80")...)
	g.startOSPFDaemon(host)
	g.startOSPFDaemon(g.router)
	g.loadOSPFText(g.router, "router ospf\n network 10.1.1.0/24 area 10\n")
	running := func(n *lab.Node) string { return n.Must("vtysh", "-c", "show running-config") }
	for i, secret := range []string{"oldSecret", "newSecret", "newSecret"} {
		host.Must("sh", "-c", "umask 077; echo "+secret+" >/tmp/secret")
		printed := func(flags string) string {
			return host.Rhid(strings.Fields("config router " + configFile + " --secrets " + flags)...)
		}
		host.WriteFile("/tmp/current.conf", running(g.router))
		bgp := printed("--via bgp")
		if i > 0 {
			bgp = printed("--via bgp --current /tmp/current.conf")
		}
		host.WriteFile("/tmp/host.conf", printed("--via kernel --side host"))
		host.WriteFile("/tmp/prepare-host.sh", host.Rhid("prepare-host", "--print", "/tmp/host.conf"))
		for n, text := range map[*lab.Node]string{
			g.router: printed("--via kernel --side router --current /tmp/current.conf") + bgp,
			host:     host.Must("sh", "-euc", `file=/tmp/host.conf; eval "$(sed -n '/^changes()/,/^}/p' /tmp/prepare-host.sh)"; changes`),
		} {
			if deletes := strings.Contains(text, " no ip ospf message-digest-key"); deletes != (i == 1) {
				t.Errorf("load %d of %s: the deletion of the key is %t:\n%s", i+1, n.Name, deletes, text)
			}
			g.loadOSPFText(n, text)
			if got, want := strings.Count(running(n), secret), strings.Count(text, secret); got != want || got < 2 {
				t.Errorf("load %d: %s has the secret %d times, want %d:\n%s", i+1, n.Name, got, want, running(n))
			}
		}
	}
	g.WaitFor("the adjacencies", generatedWait, func() bool {
		return strings.Count(host.Must("vtysh", "-c", "show ip ospf neighbor", "-c", "show ipv6 ospf6 neighbor"), "Full/") == 2
	})
	host.StartRhid(configFile, "--node", "lb1")
	g.WaitFor("the BGP session", generatedWait, func() bool { return g.router.BGPUp("10.1.1.1") })
}
