//go:build integration

package routertext

import (
	"slices"
	"strings"
	"testing"

	"rhid/internal/test/lab"
	"rhid/internal/test/labcluster"
)

const (
	sameHostNode = `{name: lbN, address: 10.9.9.N, routers: [{name: local, address: 10.9.9.N, source: 127.0.0.2,
      asn: 6500N, local_asn: 65020, next_hop: 10.1.N.1, next_hop6: "fd00:1:N::1"}]}`
	sameHostUpstream = `router bgp 65000
 no bgp ebgp-requires-policy
 coalesce-time 0
 neighbor HOSTS peer-group
 neighbor HOSTS remote-as external
 neighbor HOSTS passive
 neighbor 10.1.1.1 peer-group HOSTS
 neighbor 10.1.2.1 peer-group HOSTS
 address-family ipv6 unicast
  neighbor HOSTS activate
`
	sameHostFRRUplink = `router bgp 65001
 no bgp ebgp-requires-policy
 neighbor 10.1.1.2 remote-as 65000
 neighbor 10.1.1.2 timers connect 1
 address-family ipv4 unicast
  neighbor 10.1.1.2 activate
 exit-address-family
 address-family ipv6 unicast
  neighbor 10.1.1.2 activate
`
	sameHostBIRDUplink = `router id 10.9.9.2;
protocol device { }
protocol bgp uplink {
  local as 65002; neighbor 10.1.2.2 as 65000; connect delay time 1; connect retry time 1; error wait time 1, 1;
  ipv4 { import all; export all; }; ipv6 { import all; export all; };
}
`
)

// Each node peers only with a daemon on its own host, FRR on lb1 and BIRD on lb2, which runs the text of `rhid
// config router`. Clients lose nothing when FRR's text is replaced, and follow a drain and the fail-back.
func TestSameHostDaemons(t *testing.T) {
	t.Parallel()
	l := lab.Start(t, pairTopology, lab.Options{Rhid: lab.BuildRhid(t, false)})
	lb1 := l.Node("lb1")
	lb2 := l.Node("lb2")
	router := l.Node("router")
	for _, n := range []*lab.Node{lb1, lb2} {
		n.Serve(":9100")
		n.WriteFile(configFile, `cluster: {name: pair, insecure: true, settle_timeout: 2s}
bgp: {asn: 65010, port: -1}
nodes: [`+strings.ReplaceAll(sameHostNode, "N", "1")+", "+strings.ReplaceAll(sameHostNode, "N", "2")+`]
services:
  - {name: atm, vips: [10.255.0.10/32, "fd00:255::10/128"], order: [lb1, lb2],
     check: {type: interface, device: lo, interval: 200ms}, failback: {delay: 500ms}, damping: {penalty: 0}}
`)
	}
	labcluster.LoadFRRText(t, router, nil, sameHostUpstream)
	lb1.Must("sed", "-i", "s/bgpd=no/bgpd=yes/", "/etc/frr/daemons")
	lb1.Must("/usr/lib/frr/frrinit.sh", "start")
	released := lb1.Must(lb1.InstallRelease(positionalRelease), "config", "router", configFile, "--node", "lb1")
	labcluster.LoadFRRText(t, lb1, nil, released+sameHostFRRUplink)
	lb2.WriteFile("/tmp/bird.conf", sameHostBIRDUplink+lb2.Rhid("config", "router", configFile, "--for", "bird", "--node", "lb2"))
	lb2.Start("bird", "bird", "-f", "-c", "/tmp/bird.conf")
	l.WaitFor("both uplinks", networkUp, func() bool { return router.BGPUp("10.1.1.1") && router.BGPUp("10.1.2.1") })
	lb1.StartRhid(configFile, "--node", "lb1")
	lb2.StartRhid(configFile, "--node", "lb2")
	awaitOnlyPath := func(want ...uint32) {
		for _, vip := range []string{"10.255.0.10/32", "fd00:255::10/128"} {
			l.WaitFor("one path of "+vip, networkUp, func() bool {
				paths := router.BGPPaths(vip)
				return len(paths) == 1 && slices.Equal(paths[0].ASPath, want)
			})
		}
	}
	awaitOnlyPath(65001, 65020)
	if outage := labcluster.OutageDuring(l, "client", "lb1", "lb1", func() {
		for range 2 {
			for _, section := range frrSections(lb1.Rhid("config", "router", configFile, "--node", "lb1")) {
				labcluster.LoadFRRText(t, lb1, nil, section)
			}
			lb1.Must("vtysh", "-c", "clear bgp ipv4 unicast * soft in", "-c", "clear bgp ipv6 unicast * soft in")
		}
	}); outage > 0 {
		t.Errorf("loading the text over that of 0.5.0 caused an outage of %s", outage)
	}
	t.Log("drain: outage", labcluster.OutageDuring(l, "client", "lb1", "lb2", func() {
		lb1.Rhid("drain", "node:lb1", "--why", "test")
		awaitOnlyPath(65002, 65020)
	}))
	t.Log("undrain: outage", labcluster.OutageDuring(l, "client", "lb2", "lb1", func() {
		lb1.Rhid("undrain", "node:lb1")
		awaitOnlyPath(65001, 65020)
	}))
}
