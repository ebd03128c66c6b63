package observed

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/times"
	"rhid/services"
)

// This file records the path probes of the nodes' own addresses. They show which parts of the
// network work, whoever announces a VIP.
//
// Capability: probes.

// NodeProbes has the results of three probes of one node: directly to its node address, through the
// routers to its uplink address, and to its router.
type NodeProbes struct {
	Answers     bool      // The node answers at its node address.
	SilentSince time.Time // when it stopped answering there
	// Troubles is the node's latest routed answer, which names the services that the node cannot serve or whose probes it has lost. It is nil
	// while gossip reaches the node; see [pathprobe.Result].
	Troubles *pathprobe.Troubles

	UplinkSeen        bool      // The node's uplink address has answered at some time, and no filter explains its loss.
	UplinkLost        bool      // Its uplink address does not answer now.
	UplinkLostAt      time.Time // when that address stopped answering; zero unless UplinkSeen and UplinkLost are both true
	UplinkRecoveredAt time.Time

	RouterSeen bool // The node's router has answered at some time, and no filter explains its loss.
	RouterLost bool // Its router does not answer now.

	// These two are set only for this node: its router drops the probe, and forwards service probes. See [pathprobe.Result].
	uplinkFiltered, routerFiltered bool
}

// UplinkAnswers reports whether probes get through the routers to the node.
func (p NodeProbes) UplinkAnswers() bool { return p.UplinkSeen && !p.UplinkLost }

// RouterAnswers reports whether probes get to the node's router.
func (p NodeProbes) RouterAnswers() bool { return p.RouterSeen && !p.RouterLost }

// Routed reports whether the routers have a path to the node, or at least to its router.
func (p NodeProbes) Routed() bool { return p.UplinkAnswers() || p.RouterAnswers() }

// Unroutable reports whether the routers had a path to the node, and have lost it.
func (p NodeProbes) Unroutable() bool { return (p.UplinkSeen || p.RouterSeen) && !p.Routed() }

// RunsUnheard reports whether the node answers through the routers, although gossip does not reach it.
func (p NodeProbes) RunsUnheard() bool { return p.Troubles != nil && p.UplinkAnswers() }

func (p *NodeProbes) recordUplink(result pathprobe.Result, clock *timing.Clock) {
	p.UplinkSeen = p.UplinkSeen || len(result.Nodes) > 0
	p.UplinkLost = result.Lost
	p.uplinkFiltered = result.Filtered
	clock.TrackSince(&p.UplinkLostAt, p.UplinkSeen && result.Lost)
}

// forgetFiltered makes a lost probe count as one that has never passed, if this node's router drops that kind of probe. The argument `own`
// has the results for this node.
func (p *NodeProbes) forgetFiltered(own NodeProbes) {
	if own.uplinkFiltered && p.UplinkLost {
		p.UplinkSeen = false
		p.UplinkLostAt = time.Time{}
	}
	if own.routerFiltered && p.RouterLost {
		p.RouterSeen = false
	}
}

// ApplyPeerProbe records the result of the probes of a node's own addresses.
func (n *Network) ApplyPeerProbe(target pathprobe.Target, result pathprobe.Result) {
	n.node.Recheck()
	answered := len(result.Nodes) > 0
	if target.VIP.IsValid() { // Only the probe of this node's IPv6 uplink names both a node and a prefix.
		n.ownIPv6Probes.recordUplink(result, &n.node.Clock)
		n.ownIPv6Probes.forgetFiltered(n.ownIPv6Probes)
		return
	}
	probes := n.nodeProbes[target.Node]
	switch target.Kind {
	case pathprobe.ToNode:
		n.node.TrackSince(&probes.SilentSince, probes.Answers && !answered)
		probes.Answers = answered
		probes.Troubles = result.Troubles
	case pathprobe.ToRouter:
		probes.RouterSeen = probes.RouterSeen || answered
		probes.RouterLost = result.Lost
		probes.routerFiltered = result.Filtered
	default:
		if answered && probes.UplinkLost {
			probes.UplinkRecoveredAt = n.node.Now
		}
		probes.recordUplink(result, &n.node.Clock)
	}
	n.nodeProbes[target.Node] = probes
	own := n.ProbesOf(n.node.Self())
	for node, theirs := range n.nodeProbes {
		theirs.forgetFiltered(own)
		n.nodeProbes[node] = theirs
	}
}

// TrackLinks updates what is known about this node's own link, and about the lines to the other sites. It must be called after each change
// of the peers' liveness, and after each batch of probe results. Within a batch, whose order is random, a fault of this node's link would
// look like a silence of the other sites.
func (n *Network) TrackLinks() {
	own := n.ProbesOf(n.node.Self())
	isUntested := own.uplinkFiltered && !own.RouterSeen
	isDown := own.Unroutable() || (isUntested && len(n.replyingVIPs) == 0 && n.haveAllPeersGoneSilent())
	if isDown != n.ownLinkDown {
		n.node.Recheck()
	}
	if n.ownLinkDown && !isDown {
		n.repairs.Link++
	}
	n.ownLinkDown = isDown
	n.node.TrackSince(&n.LinkFailedAt, isDown || !own.UplinkLostAt.IsZero())
	n.trackLines()
}

// haveAllPeersGoneSilent reports whether this node hears no peer, and has lost a site peer and a node of another site within loss_time of
// each other. No single fault of another host, or of the WAN, does that.
func (n *Network) haveAllPeersGoneSilent() bool {
	var sitePeerLostAt, remotePeerLostAt time.Time
	for peer := range n.node.Peers {
		switch {
		case peer.Liveness == cluster.Alive:
			return false
		case peer.Liveness != cluster.Dead:
		case n.node.IsRemote(peer.Name):
			remotePeerLostAt = times.Max(remotePeerLostAt, peer.Since)
		default:
			sitePeerLostAt = times.Max(sitePeerLostAt, peer.Since)
		}
	}
	return !sitePeerLostAt.IsZero() && sitePeerLostAt.Sub(remotePeerLostAt).Abs() < n.node.Config().Cluster.LossTime
}

// recordServiceReplies notes whether anything comes back for the service probes of a VIP, which shows that this node's link works.
func (n *Network) recordServiceReplies(vip netip.Prefix, service pathprobe.ServiceResult) {
	if !service.Answered.With(service.Refused).With(service.Proxied).IsEmpty() || service.Returned {
		n.replyingVIPs[vip] = true
	} else {
		delete(n.replyingVIPs, vip)
	}
}

// ProbesOf returns the results for a node, which may be this one.
func (n *Network) ProbesOf(node string) NodeProbes { return n.nodeProbes[node] }

// OwnProbes returns the results for this node's own address, in the address family of a VIP.
func (n *Network) OwnProbes(vip netip.Prefix) NodeProbes {
	if vip.Addr().Is6() && (n.ownIPv6Probes.UplinkSeen || n.ownIPv6Probes.uplinkFiltered) {
		return n.ownIPv6Probes
	}
	return n.ProbesOf(n.node.Self())
}

// OwnProbesDropped decides whether the routers have stopped returning this node's probes of its own address.
//
// Either a new firewall rule drops all path probes, or this node's uplink is dead. A route of this node would help in neither case, so this
// node's lost path probes of a VIP then prove nothing. Its service probes still count, unless the link is down.
//
// Without this rule, a firewall rule against path probes would cause backup routes and alarms for a service that works.
//
// Script: new-firewall.
func (n *Network) OwnProbesDropped(vip netip.Prefix) bool {
	own := n.OwnProbes(vip)
	return own.uplinkFiltered || (own.UplinkSeen && own.UplinkLost) || n.OwnLinkDown()
}

// OwnLinkDown decides whether this node has lost its own link.
//
// The link is lost when this node's router used to answer or return this node's probes, and now does neither. All of this node's probes are
// then lost, which says nothing about any other node.
//
// A probe that the router drops while it forwards service probes does not test the link, and counts as one that has never passed. If that
// leaves no probe of the link, the link is lost when no service probe gets a reply, and the peers of this site and of the other sites have
// gone silent together.
//
// Without this rule, a standby with a dead link would announce, and its route would move the clients when the link returns. And a node
// would take a router's access list for a dead link, and ignore every later fault.
//
// Scripts: standby-link-silent, access-list-hides-no-fault, standby-link-silent-behind-access-list.
func (n *Network) OwnLinkDown() bool { return n.ownLinkDown }

// RouterSilent reports whether this node's router neither answers this node's probes nor sends them back. Unlike [Network.OwnLinkDown], it
// is also true if no probe has ever been answered, as after a boot or behind a firewall.
func (n *Network) RouterSilent() bool {
	own, probed := n.nodeProbes[n.node.Self()]
	return probed && !own.Routed()
}

// HasPathTo reports whether probes get through the routers to a peer's uplink or its router.
func (n *Network) HasPathTo(peer *cluster.NodeView) bool { return n.ProbesOf(peer.Name).Routed() }

// IsCutOffFromPeers reports whether this node's own link works, and the routers have lost their path to every peer.
func (n *Network) IsCutOffFromPeers() bool {
	mayBeRouted := func(peer services.Node) bool {
		return peer.Name != n.node.Self() && !n.ProbesOf(peer.Name).Unroutable()
	}
	return n.ProbesOf(n.node.Self()).UplinkAnswers() && len(n.node.Model.Nodes) > 1 && !slices.ContainsFunc(n.node.Model.Nodes, mayBeRouted)
}

// HasPathToSite reports whether HasPathTo is true for any node of a site.
func (n *Network) HasPathToSite(site string) bool {
	routed := func(peer services.Node) bool { return peer.Site == site && n.ProbesOf(peer.Name).Routed() }
	return slices.ContainsFunc(n.node.Model.Nodes, routed)
}

// LastUplinkRecovery returns when the path to some node last came back, or zero.
func (n *Network) LastUplinkRecovery() (last time.Time) {
	for _, probes := range n.nodeProbes {
		last = times.Max(last, probes.UplinkRecoveredAt)
	}
	return last
}
