package sim

import (
	"fmt"
	"strings"
)

// lanCases has the faults of a whole LAN, for less and for more than the wait for a stalled router. Each meets every
// size of site, gossip on the uplink and on a management link, and busy and quiet clients.
func lanCases() (cases []*matrixCase) {
	clusters := []clusterKind{
		{"one-site", setup{Nodes: strings.Fields("a1 a2")}},
		clusterNamed("two-sites"),
		clusterNamed("lone-node"),
		{"three-and-two", setup{Nodes: strings.Fields("a1 a2 a3 b1 b2")}},
	}
	for _, cluster := range clusters {
		for _, inBand := range []bool{false, true} {
			for _, traffic := range []string{"busy", "quiet"} {
				for _, duration := range []string{"1s", "3.7s", "40s"} {
					cases = append(cases, lanCase(cluster, PlainBGP, inBand, traffic, "gateway-lost", "lose-gateway a", duration))
				}
				for _, duration := range []string{"1s", "3s", "4.2s", "40s"} {
					cases = append(cases, lanCase(cluster, HostOSPF, inBand, traffic, "lan-routes-lost", "lose-lan-routes a", duration))
				}
			}
		}
	}
	return cases
}

func lanCase(cluster clusterKind, policy Policy, inBand bool, traffic, kind, action, duration string) *matrixCase {
	if inBand {
		cluster.name += ",in-band"
	}
	f := fault{name: fmt.Sprintf("%s@a~%s", kind, duration), begin: fmt.Sprintf("%s\nwait %s\nundo %[1]s", action, duration)}
	c := newCase(cluster, policy, traffic, f)
	c.setup.InBandGossip = inBand
	c.setup.Gateway = policy != HostOSPF
	c.setup.TwoRouters = true
	c.sampled = c.seed%8 == 0
	return c
}
