package observed

import (
	"maps"
	"net/netip"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/view"
	"rhid/internal/observe/pathprobe"
)

// Network has the facts that all services of a node share. When a fact changes in a way that can affect a service, Network asks the node to
// evaluate all services again.
type Network struct {
	BGP    BGPTables
	Kernel KernelRoutes

	// Host has the local conditions that make this host drop some connections, such as a full conntrack table.
	Host pathprobe.HostState

	// KeptLSAs is the period in which FRR on the nodes' hosts keeps flushed (withdrawn) LSAs in its database.
	KeptLSAs KeptLSAs

	// LinkFailedAt is when this node's link went down, or its router stopped forwarding. It is zero while both work.
	LinkFailedAt time.Time

	// Lines has the recent silences of the other sites, by site.
	Lines map[string]Line

	node       *view.Node
	nodeProbes map[string]NodeProbes // by node, including this one
	// ownIPv6Probes has the results of this node's probes of its own IPv6 address. It is used only if there are VIPs of both address families,
	// because a firewall may treat the families differently.
	ownIPv6Probes NodeProbes
	openPaths     openPaths
	repairs       Repairs

	replyingVIPs map[netip.Prefix]bool // the VIPs whose service probes get any reply
	ownLinkDown  bool

	ipv4WayOut, ipv6WayOut WayOut
}

// Repairs counts how often a BGP session, and this node's link, have come back after a failure.
type Repairs struct{ Session, Link int }

// NewNetwork returns a Network without any facts, except for the argument `open`: the pairs of sites between which path probes passed in an
// earlier run of the daemon.
func NewNetwork(node *view.Node, open ...cluster.ProbedSites) *Network {
	n := &Network{
		BGP:          newBGPTables(),
		node:         node,
		nodeProbes:   map[string]NodeProbes{},
		replyingVIPs: map[netip.Prefix]bool{},
		openPaths:    openPaths{known: map[cluster.ProbedSites]bool{}},
	}
	n.restoreOpenPaths(open)
	return n
}

// Configure applies a reloaded configuration, and forgets the nodes and VIPs that the configuration no longer has.
func (n *Network) Configure() {
	n.BGP.Shared = sharedRouters(n.node.Model)
	maps.DeleteFunc(n.nodeProbes, func(name string, _ NodeProbes) bool { return !n.node.IsConfigured(name) })
	probed := n.node.Model.ProbeSettings().VIPs
	maps.DeleteFunc(n.replyingVIPs, func(vip netip.Prefix, _ bool) bool {
		_, isProbed := probed[vip]
		return !isProbed
	})
	maps.DeleteFunc(n.BGP.RoutesFrom, func(_ string, count int) bool { return count == 0 })
}

// Published returns what this node gossips about the network: the pairs of sites between which path probes have passed, and whether an IGP
// seems to carry the VIPs between the sites.
func (n *Network) Published() (probed []cluster.ProbedSites, interSiteIGP bool) {
	return n.openPaths.sorted, n.BGP.reflection.suggestsIGP()
}

// Repairs returns how often a BGP session, and this node's link, have come back after a failure so far.
func (n *Network) Repairs() Repairs { return n.repairs }

// KernelRoutes is what local routing daemons have installed in the kernel.
type KernelRoutes struct {
	VIPs map[netip.Prefix]bool
	// IPv4 and IPv6 are true if the daemons have installed routes of that address family to destinations other than the VIPs.
	IPv4, IPv6 bool
}

// ApplyKernelRoutes records the kernel's table, and returns the VIPs whose route has come or gone.
func (n *Network) ApplyKernelRoutes(routes KernelRoutes) (changed []netip.Prefix) {
	old := n.Kernel
	n.Kernel = routes
	if old.IPv4 != routes.IPv4 {
		n.ipv4WayOut.Routes.record(!routes.IPv4, n.node.Now)
		n.node.Recheck()
	}
	if old.IPv6 != routes.IPv6 {
		n.ipv6WayOut.Routes.record(!routes.IPv6, n.node.Now)
		n.node.Recheck()
	}
	for _, table := range []map[netip.Prefix]bool{old.VIPs, routes.VIPs} {
		for vip, present := range table {
			if present && old.VIPs[vip] != routes.VIPs[vip] {
				changed = append(changed, vip)
			}
		}
	}
	return changed
}
