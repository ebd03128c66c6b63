// Package evidence turns probes, the routes that routers reflect and the kernel's routing table
// into conclusions about each service: whose route is there, who reaches whom, and what is lost.
// It decides nothing. A service sees only the routes of its own backends.
//
// The strongest evidence is that clients are served, then comes a service probe, a path probe, and a hint from
// BGP or the kernel. A lost probe counts only where probes are known to pass. "Script" names a file in internal/test/sim/testdata.
package evidence

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/override"
	"rhid/internal/failover/recovery"
	"rhid/internal/failover/view"
	"rhid/internal/pathprobe"
	"rhid/services"
)

// Session is the state of a BGP session.
type Session struct {
	Established bool
	IPv4, IPv6  bool // the negotiated families
	Since       time.Time
	NoHoldTimer bool // the router has asked for a hold time of 0
}

// ReceivedRoute is a router's best path to a VIP in its current session.
type ReceivedRoute struct {
	Router    string // its address
	Withdrawn bool   // the router had advertised a path and has withdrawn it
	Node      string // that originates the path; see model.Originator
	Rank      int
}

func (r ReceivedRoute) ofCluster() bool { return !r.Withdrawn && r.Rank >= 0 }

// KernelRoutes is what local routing daemons have installed in the kernel.
type KernelRoutes struct {
	VIPs       map[netip.Prefix]bool
	IPv4, IPv6 bool // there are also routes to other destinations of this family
}

// Network is the evidence that all services of a node share. A change that can affect
// any of them asks for a recheck of the node.
type Network struct {
	node   *view.Node
	bgp    bgpTables
	kernel KernelRoutes
	probes peerProbes

	linkFailedAt time.Time // zero unless this node's link is down, or its router forwards nothing

	repairs recovery.Repairs
}

// bgpTables is what the routers advertise to this node.
type bgpTables struct {
	sessions    map[string]Session // by router address
	established map[string]bool    // likewise, at any time since this node started
	received    map[netip.Prefix][]ReceivedRoute
	reflecting  map[string]bool           // routers that have advertised another node's route, by address
	routesFrom  map[string]int            // received routes, by the peer that originates them
	shared      map[string][]sharedRouter // by node; only nodes whose routers are all peers of this node too
	reflection  reflection
}

// sharedRouter is a router of another node that this node also has a session with.
type sharedRouter struct {
	conf    config.Router // as the other node has it
	address string        // of this node's session
}

// reflection is which routes the routers have been seen to advertise to this node.
type reflection struct {
	local         bool // of this site
	remote        bool // of another site
	remoteOmitted bool // none, while probes reached another site
}

// suggestsIGP reports that the routers reflect this site's VIPs and never another's, although they route to it.
func (r reflection) suggestsIGP() bool { return r.local && r.remoteOmitted && !r.remote }

// NewNetwork returns a network of which only the open paths of an earlier run are known. Script: restart-while-cut-off.
func NewNetwork(node *view.Node, open ...cluster.ProbedSites) *Network {
	n := &Network{
		node: node,
		bgp: bgpTables{
			established: map[string]bool{}, received: map[netip.Prefix][]ReceivedRoute{},
			reflecting: map[string]bool{}, routesFrom: map[string]int{},
		},
		probes: peerProbes{byNode: map[string]peerProbe{}, open: map[cluster.ProbedSites]bool{}},
	}
	for _, sites := range open {
		n.learnOpenPath(sites)
	}
	return n
}

// Configure follows a new model.
func (n *Network) Configure() {
	n.bgp.shared = sharedRouters(n.node.Model)
	maps.DeleteFunc(n.probes.byNode, func(name string, _ peerProbe) bool { return !n.node.IsConfigured(name) })
	maps.DeleteFunc(n.bgp.routesFrom, func(_ string, count int) bool { return count == 0 })
}

// Sessions returns the BGP sessions, by router address.
func (n *Network) Sessions() map[string]Session { return n.bgp.sessions }

// ApplySessions takes all BGP sessions, and reports whether one has come or gone.
func (n *Network) ApplySessions(sessions map[string]Session) (changed bool) {
	// Connection attempts move Since of a session that is down, which affects no election.
	changed = !maps.EqualFunc(n.bgp.sessions, sessions, func(a, b Session) bool { return a == b || (!a.Established && !b.Established) })
	for address, session := range sessions {
		if session.Established && !n.bgp.sessions[address].Established && n.bgp.established[address] {
			n.repairs.Session++
		}
		n.bgp.established[address] = n.bgp.established[address] || session.Established
	}
	n.bgp.sessions = sessions
	if changed {
		n.node.Recheck()
	}
	return changed
}

// ApplyReceived takes what every router advertises for a VIP.
func (n *Network) ApplyReceived(vip netip.Prefix, routes []ReceivedRoute) {
	for _, route := range routes {
		if !route.Withdrawn && route.Node != "" {
			remote := n.node.IsRemote(route.Node)
			n.learnReflection(reflection{local: !remote, remote: remote})
		}
	}
	n.countReceived(routes, 1)
	n.countReceived(n.bgp.received[vip], -1)
	n.bgp.received[vip] = routes
	if len(routes) == 0 {
		delete(n.bgp.received, vip)
	}
}

// countReceived keeps track of which routers reflect routes, and from which peers.
func (n *Network) countReceived(routes []ReceivedRoute, delta int) {
	for _, route := range routes {
		if !n.fromPeer(route) {
			continue
		}
		if n.bgp.routesFrom[route.Node] == 0 || !n.bgp.reflecting[route.Router] {
			n.node.Recheck()
		}
		n.bgp.routesFrom[route.Node] += delta
		n.bgp.reflecting[route.Router] = true
	}
}

func (n *Network) fromPeer(route ReceivedRoute) bool {
	return route.ofCluster() && route.Node != n.node.Self()
}

func (n *Network) learnReflection(seen reflection) {
	old := n.bgp.reflection
	n.bgp.reflection = reflection{old.local || seen.local, old.remote || seen.remote, old.remoteOmitted || seen.remoteOmitted}
	if old.suggestsIGP() != n.bgp.reflection.suggestsIGP() {
		n.node.Recheck()
	}
}

// interSiteIGP reports that an IGP, which has no advertisement interval, carries the VIPs between the sites.
func (n *Network) interSiteIGP() bool {
	suggested := n.bgp.reflection.suggestsIGP()
	for peer := range n.node.Peers {
		suggested = suggested || (peer.State != nil && peer.State.InterSiteIGP)
	}
	return suggested && !n.bgp.reflection.remote
}

// ApplyKernelRoutes takes the kernel's table, and returns the VIPs whose route has come or gone.
func (n *Network) ApplyKernelRoutes(routes KernelRoutes) (changed []netip.Prefix) {
	old := n.kernel
	n.kernel = routes
	if old.IPv4 != routes.IPv4 || old.IPv6 != routes.IPv6 {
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

// ApplyPeerProbe takes the result of the probes of a node's own addresses.
func (n *Network) ApplyPeerProbe(target pathprobe.Target, result pathprobe.Result) {
	peer := n.probes.byNode[target.Node]
	answered := len(result.Nodes) > 0
	if own := &n.probes.ownIPv6; target.VIP.IsValid() {
		own.uplinkSeen = own.uplinkSeen || answered
		own.uplinkLost = result.Lost
		n.node.TrackSince(&own.uplinkLostAt, own.uplinkSeen && own.uplinkLost)
		n.node.Recheck()
		return
	}
	wasCutOff := n.OwnLinkDown()
	switch target.Kind {
	case pathprobe.ToNode:
		n.node.TrackSince(&peer.silentSince, peer.answers && !answered)
		peer.answers = answered
		peer.troubles = result.Troubles
	case pathprobe.ToRouter:
		peer.routerSeen = peer.routerSeen || answered
		peer.routerLost = result.Lost
	default:
		if answered && peer.uplinkLost {
			peer.uplinkRecoveredAt = n.node.Now
		}
		peer.uplinkSeen = peer.uplinkSeen || answered
		peer.uplinkLost = result.Lost
		n.node.TrackSince(&peer.uplinkLostAt, peer.uplinkSeen && peer.uplinkLost)
	}
	n.probes.byNode[target.Node] = peer
	n.node.TrackSince(&n.linkFailedAt, n.OwnLinkDown() || !n.probes.byNode[n.node.Self()].uplinkLostAt.IsZero())
	if wasCutOff && !n.OwnLinkDown() {
		n.repairs.Link++
	}
	n.node.Recheck()
}

// SyncOpenPaths learns where the peers' probes have passed. It reports that an operator has asked to forget all
// that, which the services must follow. Meanwhile nothing is learned from peers: they would teach it back.
// Script: forget-paths.
func (n *Network) SyncOpenPaths() (forgotten bool) {
	intents := n.node.Cluster.Intents
	if at := slices.IndexFunc(intents, func(i cluster.Intent) bool { return i.Kind == override.ForgetPaths }); at >= 0 {
		forgotten = intents[at].Clock > n.probes.forgottenAt
		if forgotten {
			n.probes.forgottenAt = intents[at].Clock
			n.probes.published = nil
			clear(n.probes.open)
			n.node.Recheck()
		}
		return forgotten
	}
	for peer := range n.node.Peers {
		if peer.State != nil {
			for _, sites := range peer.State.ProbedSites {
				n.learnOpenPath(sites)
			}
		}
	}
	return false
}

func (n *Network) learnOpenPath(sites cluster.ProbedSites) {
	if n.probes.open[sites] {
		return
	}
	n.probes.open[sites] = true
	n.probes.published = slices.SortedFunc(maps.Keys(n.probes.open), func(a, b cluster.ProbedSites) int {
		family := map[bool]int{true: 1}
		return cmp.Or(slices.Compare(a.Sites[:], b.Sites[:]), family[a.IPv6]-family[b.IPv6])
	})
	n.node.Recheck()
}

func (n *Network) sitesWith(node string, vip netip.Prefix) cluster.ProbedSites {
	own := n.node.Model.Self.Site
	other := n.node.SiteOf(node)
	return cluster.ProbedSites{Sites: [2]string{min(own, other), max(own, other)}, IPv6: vip.Addr().Is6()}
}

// Published returns what this node tells the others about the network.
func (n *Network) Published() (probed []cluster.ProbedSites, interSiteIGP bool) {
	return n.probes.published, n.bgp.reflection.suggestsIGP()
}

// ownProbesDropped reports that the routers no longer return this node's probes of its own address. Either a new
// firewall rule drops them or the uplink is dead, and a route of this node helps in neither case. Script: new-firewall.
func (n *Network) ownProbesDropped(vip netip.Prefix) bool {
	own := n.ownProbes(vip)
	return (own.uplinkSeen && own.uplinkLost) || n.OwnLinkDown()
}

// ownProbes returns the outcome of this node's probes of its own address in a VIP's family.
func (n *Network) ownProbes(vip netip.Prefix) peerProbe {
	if vip.Addr().Is6() && n.probes.ownIPv6.uplinkSeen {
		return n.probes.ownIPv6
	}
	return n.probes.byNode[n.node.Self()]
}

// OwnLinkDown reports that no probe gets to this node's router any more, so that its losses say nothing about others.
// Script: standby-link-silent.
func (n *Network) OwnLinkDown() bool {
	own := n.probes.byNode[n.node.Self()]
	return (own.uplinkSeen || own.routerSeen) && !own.routed()
}

// RouterSilent is like OwnLinkDown, also if no probe has ever been answered, as after a boot or behind a firewall.
func (n *Network) RouterSilent() bool {
	own, probed := n.probes.byNode[n.node.Self()]
	return probed && !own.routed()
}

// hasPathTo reports that probes get through the routers to a peer's uplink or its router.
func (n *Network) hasPathTo(peer *cluster.NodeView) bool { return n.probes.byNode[peer.Name].routed() }

func (n *Network) hasPathToSite(site string) bool {
	routed := func(peer services.Node) bool { return peer.Site == site && n.probes.byNode[peer.Name].routed() }
	return slices.ContainsFunc(n.node.Model.Nodes, routed)
}

// siteAlive reports a sign of life from the site of a silent node: another node, or the node's router.
func (n *Network) siteAlive(silent *cluster.NodeView) bool {
	if n.OwnLinkDown() {
		return false
	}
	probes := n.probes.byNode[silent.Name]
	alive := silent.Site == n.node.Model.Self.Site || (probes.routerSeen && !probes.routerLost)
	for peer := range n.node.LivePeers {
		alive = alive || (peer.Site == silent.Site && peer != silent)
	}
	return alive
}

// Repairs counts how often a BGP session or this node's link has come back.
func (n *Network) Repairs() recovery.Repairs { return n.repairs }

// peerProbes is what path probes have shown about the network, apart from single VIPs.
type peerProbes struct {
	byNode      map[string]peerProbe
	ownIPv6     peerProbe                    // with VIPs of both families: a firewall may treat them differently
	open        map[cluster.ProbedSites]bool // learned by any node, until an operator has them forgotten
	published   []cluster.ProbedSites        // the same, sorted
	forgottenAt uint64                       // the Lamport time of that command
}

// peerProbe is the outcome of the probes of one node's own addresses.
type peerProbe struct {
	answers     bool                // at its node address
	silentSince time.Time           // when it stopped answering there
	troubles    *pathprobe.Troubles // see pathprobe.Result

	uplinkSeen, uplinkLost bool
	uplinkLostAt           time.Time // zero unless both of those hold
	uplinkRecoveredAt      time.Time
	routerSeen, routerLost bool
}

func (p peerProbe) uplinkAnswers() bool { return p.uplinkSeen && !p.uplinkLost }

func (p peerProbe) routed() bool { return p.uplinkAnswers() || (p.routerSeen && !p.routerLost) }

// runsUnheard reports that the node answers through the routers.
func (p peerProbe) runsUnheard() bool { return p.troubles != nil && p.uplinkAnswers() }

func (p peerProbe) unroutable() bool { return p.uplinkSeen && !p.routed() }

// pathOpen reports that probes have passed between two sites, or between each of them and a third.
func (p *peerProbes) pathOpen(between cluster.ProbedSites) bool {
	crossedBorder := func(site string) bool {
		return slices.ContainsFunc(p.published, func(known cluster.ProbedSites) bool {
			return known.IPv6 == between.IPv6 && (known.Sites[0] == site) != (known.Sites[1] == site)
		})
	}
	return p.open[between] || (crossedBorder(between.Sites[0]) && crossedBorder(between.Sites[1]))
}

// sharedRouters matches routers by address, or by name within a site. A daemon on another node's host is never shared.
func sharedRouters(m *model.Model) map[string][]sharedRouter {
	shared := make(map[string][]sharedRouter, len(m.Config.Nodes))
	for _, node := range m.Config.Nodes {
		for _, r := range m.Config.RoutersOf(node.Name) {
			i := slices.IndexFunc(m.Routers, func(own *model.Router) bool {
				sameAddress := r.Address.IsValid() && own.Conf.Address == r.Address
				return sameAddress || (own.Conf.Name == r.Name && node.Site == m.Self.Site)
			})
			if onOtherHost := node.Name != m.Self.Name && node.SharesHost(&r); i < 0 || onOtherHost {
				delete(shared, node.Name)
				break
			}
			shared[node.Name] = append(shared[node.Name], sharedRouter{r, m.Routers[i].Place})
		}
	}
	return shared
}

// lacksHoldTimer reports a router that never times a session out. It has the same setting for the other nodes, as a rule.
func (b *bgpTables) lacksHoldTimer() bool {
	for _, session := range b.sessions {
		if session.NoHoldTimer {
			return true
		}
	}
	return false
}
