package readiness

import (
	"cmp"

	"rhid/cluster"
)

// The reasons why a port is untested. They are gossiped and appear in JSON, so they never change.
const (
	Off         cluster.StandbyFinding = "off"
	Pending     cluster.StandbyFinding = "pending"
	NoPorts     cluster.StandbyFinding = "no-ports"
	NotBound    cluster.StandbyFinding = "not-bound"
	NoUplink    cluster.StandbyFinding = "no-uplink"
	NoPeer      cluster.StandbyFinding = "no-peer"
	Lost        cluster.StandbyFinding = "lost"
	NotRouted   cluster.StandbyFinding = "not-routed"
	RoutingRule cluster.StandbyFinding = "routing-rule"
	Redirected  cluster.StandbyFinding = "redirected"
	IPVS        cluster.StandbyFinding = "ipvs"
	AddressType cluster.StandbyFinding = "address-type"
	BindsLater  cluster.StandbyFinding = "binds-later"
	Unavailable cluster.StandbyFinding = "unavailable"
)

var whyUntested = map[cluster.StandbyFinding]string{
	Off:         "the node runs without cluster.standby_probes or path probes",
	Pending:     "the next test has not ended yet",
	NoPorts:     "the service lists no ports",
	NotBound:    "with vip.bind: never, rhid does not know how the host takes the packets",
	NoUplink:    "the node has not found its link to the routers",
	NoPeer:      "no running node that can send standby probes is on its link to the routers",
	Lost:        "the standby probe did not arrive on its link to the routers",
	NotRouted:   "the kernel discarded the standby probe while it routed it, before the input filters",
	RoutingRule: "a routing rule before priority 900 takes the standby probe, so that it does not reach the input filters",
	Redirected:  "DNAT or a transparent proxy may send the clients elsewhere",
	IPVS:        "IPVS would pass a standby probe on to a server",
	AddressType: "a firewall rule asks whether the destination is local, and the VIP is not yet",
	BindsLater:  "the server binds each address of the host, and may bind the VIP when it appears",
	Unavailable: "the node cannot install its rules or read its sockets; its log says why",

	cluster.StandbyDrops:      "its firewall drops the standby probe, but so may that of the active node",
	cluster.StandbyNoListener: "nothing listens on the port, but that has not been shown to differ from the active node",
}

// Describe returns the result of a standby probe as text for operators. No decision depends on the text.
func Describe(test cluster.PortTest) string {
	switch {
	case test.Finding == cluster.StandbyAccepts:
		return "a standby probe passes its firewall, and a socket listens"
	case test.ClientsFailed && test.Finding == cluster.StandbyDrops:
		return "its firewall drops a standby probe, and clients have failed at that port of another node"
	case test.Blocked && test.Finding == cluster.StandbyDrops:
		return "its firewall drops a standby probe that the active node accepts"
	case test.Blocked && test.Finding == cluster.StandbyNoListener:
		return "nothing listens there"
	case test.Finding == cluster.StandbyLossyLink:
		return "its link to the routers loses some flows and passes others"
	case test.Finding == cluster.StandbyConntrackFull:
		return "its conntrack table is full"
	default:
		return cmp.Or(whyUntested[test.Finding], string(test.Finding)) // A later release may have other findings.
	}
}
