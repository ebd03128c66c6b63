//go:build integration

package bgp

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/test/labcluster"
)

const (
	configFile = "/tmp/rhid.yaml"
	networkUp  = 30 * time.Second // until a new network has converged

	pairAcceptTimeout = 2 * time.Second
)

// pairSetup is how a test's network differs from the plain one.
type pairSetup struct {
	nextHop6 bool                // one IPv4 session carries both families
	session  string              // more keys of each router
	service  string              // more keys of the service
	router   func(string) string // edits the text of `rhid config router`
}

// bgpPair is two hosts behind one FRR router. Path probes are off, so that they cannot hide a wrong inference.
type bgpPair struct {
	*labcluster.Cluster
	t *testing.T
}

func (p pairSetup) config() string {
	routers := `{name: r4, address: 10.1.N.2, asn: 65000, source: 10.1.N.1, families: [ipv4]}, ` +
		`{name: r6, address: "fd00:1:N::2", asn: 65000, source: "fd00:1:N::1", families: [ipv6]}`
	if p.nextHop6 {
		routers = `{name: r4, address: 10.1.N.2, asn: 65000, source: 10.1.N.1, families: [ipv4, ipv6], next_hop6: "fd00:1:N::1"}`
	}
	routers = strings.ReplaceAll(routers, "asn: 65000,", "asn: 65000, "+p.session)
	node := "{name: lbN, address: 10.9.9.N, routers: [" + routers + "]}"
	return fmt.Sprintf(`cluster: {name: pair, insecure: true, settle_timeout: 2s, path_probes: false}
bgp: {asn: 65010, hold: 9s, accept_timeout: %s}
bmp: {listen: "0.0.0.0:11019"}
stop: {drain_time: 500ms}
nodes: [%s, %s]
services:
  - {name: atm, vips: [10.255.0.10/32, "fd00:255::10/128"], order: [lb1, lb2], %s
     check: {type: interface, device: lo, interval: 200ms}, failback: {delay: 500ms}, damping: {penalty: 0}}
`, pairAcceptTimeout, strings.ReplaceAll(node, "N", "1"), strings.ReplaceAll(node, "N", "2"), p.service)
}

func startBGPPair(t *testing.T, setup pairSetup) *bgpPair {
	t.Helper()
	p := &bgpPair{labcluster.Start(t, "testdata/pair/pair.clab.yml", "lb1", "lb2"), t}
	for _, n := range p.Hosts {
		n.Serve(":9100")
		n.WriteFile(configFile, setup.config())
	}
	text := p.Hosts[0].Rhid("config", "router", configFile, "--for", "frr", "--router-wide")
	if setup.router != nil {
		text = setup.router(text)
	}
	labcluster.LoadFRRText(t, p.Node("router"), nil, text)
	for _, n := range p.Hosts {
		daemon := n.StartRhid(configFile, "--node", n.Name)
		p.WaitFor("BMP at "+n.Name, networkUp, func() bool { return strings.Contains(daemon.Output(), "a router reports by BMP") })
	}
	for _, n := range p.Hosts {
		p.WaitFor("the sessions of "+n.Name, networkUp, func() bool {
			return !slices.ContainsFunc(p.MustStatus(n).Neighbours, func(r control.Neighbour) bool { return !r.Established })
		})
	}
	return p
}
