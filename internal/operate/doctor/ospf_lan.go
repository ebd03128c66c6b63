package doctor

import (
	"fmt"
	"net/netip"
	"slices"

	"rhid/announce/kernel/readback"
	"rhid/internal/api/alarm"
)

// This file compares a host that has an adjacency with what the LSAs say of its LAN.

const whyIgnored = "it probably has another key or other timers than this host, or a filter drops IP protocol 89 between the two"

// checkLANs finds the adjacencies that the routers cannot use, and the routers that ignore this host.
func (c *ospfCheck) checkLANs(in *readback.Instance) {
	for i := range in.Interfaces {
		if link := &in.Interfaces[i]; in.IsUnlinked(link) {
			c.explainUnlinked(in, link)
		} else if isAdjacent(*link) && link.Broadcast {
			c.checkEveryRouter(in, link)
		}
	}
}

// explainUnlinked says why no LSA leads back to this host. Without a sign of the cause, the adjacency may just be new.
func (c *ospfCheck) explainUnlinked(in *readback.Instance, link *readback.Interface) {
	const sameType = "give both ends the same network type, and state it in the file as ospf.network"
	var reason string
	pointToPoint := slices.IndexFunc(link.Neighbours, func(n readback.Neighbour) bool { return n.PointToPoint })
	switch designated := missingDesignatedRouter(in, link); {
	case link.Broadcast && pointToPoint >= 0:
		reason = fmt.Sprintf("router %s has the network type point-to-point, and this host broadcast; %s",
			link.Neighbours[pointToPoint].ID, sameType)
	case link.PointToPoint && in.NetworkOf(link) != nil:
		reason = fmt.Sprintf("router %s has the network type broadcast, and this host point-to-point; %s",
			in.NetworkOf(link).DesignatedRouter, sameType)
	case link.Broadcast && designated.IsValid():
		reason = fmt.Sprintf("the designated router %s ignores this host; %s", designated, whyIgnored)
	default:
		c.report.warn(codeAdjacency, c.compareCommand(), "%s has an %s adjacency on %s, but no router's LSA leads back to this host; "+
			"if that lasts for 15 s, the likely causes are different network types, a designated router that ignores this host, "+
			"or a router ID that is in use",
			in.Name, versionOf(in), link.Name)
		return
	}
	c.report.problem(codeAdjacency, c.compareCommand(), "%s has an %s adjacency on %s, but the routers cannot use its routes: %s",
		in.Name, versionOf(in), link.Name, reason).Cause = string(alarm.CauseNoAdjacency)
}

// missingDesignatedRouter returns the designated router of an interface's LAN, if it is no fully adjacent neighbour.
// The routers may share other LANs too, so it takes the network LSA that lists most of the interface's neighbours.
func missingDesignatedRouter(in *readback.Instance, link *readback.Interface) netip.Addr {
	var designated netip.Addr
	most := 0
	for _, network := range in.Networks {
		listed := 0
		for _, n := range link.Neighbours {
			if slices.Contains(network.Attached, n.ID) {
				listed++
			}
		}
		if listed > most {
			most = listed
			designated = network.DesignatedRouter
		}
	}
	isAdjacent := func(n readback.Neighbour) bool { return n.ID == designated && n.State == readback.StateFull }
	if designated == in.RouterID || slices.ContainsFunc(link.Neighbours, isAdjacent) {
		return netip.Addr{}
	}
	return designated
}

// checkEveryRouter warns of each router on a LAN that ignores this host. The host is cut off when only that router is left.
// The cluster's other hosts are left out, because this one needs no adjacency with them.
func (c *ospfCheck) checkEveryRouter(in *readback.Instance, link *readback.Interface) {
	warn := func(router netip.Addr, reason string) {
		if router != in.RouterID && c.nodeWithID(router) == "" {
			c.report.warn(codeAdjacency, c.compareCommand(),
				"%s has an %s adjacency on %s, but router %s ignores this host, which will be cut off if only that router is left: %s",
				in.Name, versionOf(in), link.Name, router, reason)
		}
	}
	for _, n := range link.Neighbours {
		switch n.State {
		case readback.StateInit:
			warn(n.ID, "it is in Init, so it does not accept this host's hellos; "+
				"the likely causes are another key, or a filter of IP protocol 89")
		case readback.StateExStart, readback.StateExchange:
			warn(n.ID, fmt.Sprintf("it is in %s; if it stays there, the likely cause is that the two MTUs differ%s",
				n.State, c.sequenceNumberAdvice(in)))
		case readback.StateTwoWay, readback.StateLoading, readback.StateFull:
		}
	}
	network := in.NetworkOf(link)
	if network == nil {
		return
	}
	for _, member := range network.Attached {
		hears := func(other readback.Interface) bool { // With two uplinks to one router, the LSA may be that of the other.
			return slices.ContainsFunc(other.Neighbours, func(n readback.Neighbour) bool { return n.ID == member })
		}
		if !slices.ContainsFunc(in.Interfaces, hears) {
			warn(member, "the designated router lists it, and this host does not hear it; "+whyIgnored)
		}
	}
}
