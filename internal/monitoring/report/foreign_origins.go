package report

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"rhid/announce/kernel/readback"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

// This file tells a stranger's OSPF route from the cluster's own. OSPF has no communities, so the advertising router decides.

// An origin that no node accounts for is a stranger after one of these waits.
const (
	// divertingOriginWait applies while the path probes are lost. It lets a peer's gossip catch up with its LSA.
	divertingOriginWait = 2 * time.Second
	// idleOriginWait applies while they are not. It covers the retransmission of a withdrawal.
	idleOriginWait = 15 * time.Second
	// formerOriginWait applies to the route of a node that has died, or has left the file. It covers the default dead interval.
	formerOriginWait = time.Minute
)

// VIPOrigins follows the routers that advertise one VIP in OSPF. The zero value is ready for use.
type VIPOrigins struct {
	origins []originState
	// identified has the peers whose present route has been seen under their own router ID or address.
	identified map[string]bool
}

type originState struct {
	readback.Origin

	wasOurs          bool
	unexplainedSince time.Time // zero while a node accounts for it
	isStranger       bool      // Only the end of the route ends this.
}

// OriginContext is what the cluster knows about a VIP when its origins are read.
type OriginContext struct {
	Now     time.Time
	Model   *model.Model
	Service *model.Service
	VIP     netip.Prefix
	Nodes   []cluster.NodeView // nil for a single node
}

// Update judges the origins that the routing daemon shows now.
func (v *VIPOrigins) Update(c *OriginContext, origins []readback.Origin) {
	v.identifyPeers(c, origins)
	previous := v.origins
	v.origins = nil
	for _, origin := range origins {
		var state originState
		if i := slices.IndexFunc(previous, func(old originState) bool { return old.Type == origin.Type && old.Router == origin.Router }); i >= 0 {
			state = previous[i]
		}
		state.Origin = origin
		v.judge(c, &state)
		v.origins = append(v.origins, state)
	}
}

func (v *VIPOrigins) identifyPeers(c *OriginContext, origins []readback.Origin) {
	if v.identified == nil {
		v.identified = map[string]bool{}
	}
	for _, origin := range origins {
		if node := c.nodeOf(origin); node != "" {
			v.identified[node] = true
		}
	}
	maps.DeleteFunc(v.identified, func(name string, _ bool) bool {
		return !slices.ContainsFunc(c.Nodes, func(n cluster.NodeView) bool { return n.Name == name && c.announces(&n) })
	})
}

func (v *VIPOrigins) judge(c *OriginContext, state *originState) {
	switch {
	case c.nodeOf(state.Origin) != "", !state.isStranger && v.mayBeOurs(c, state.Origin):
		*state = originState{Origin: state.Origin, wasOurs: true}
		return
	case !state.isStranger && v.mayBeUnheardNodes(c, state.Origin):
		state.unexplainedSince = time.Time{}
		return
	case state.unexplainedSince.IsZero():
		state.unexplainedSince = c.Now
	}
	wait := idleOriginWait
	if state.wasOurs {
		wait = formerOriginWait
	} else if c.probesAreLost() {
		wait = divertingOriginWait
	}
	state.isStranger = state.isStranger || c.Now.Sub(state.unexplainedSince) >= wait
}

// mayBeOurs reports that an unknown router may advertise a node's route. A border router translates a type 7 LSA under its own ID,
// a host's ID may differ from the file's, and a router may redistribute the cluster's BGP route. The active node still
// finds every stranger, because it knows its own LSA.
func (v *VIPOrigins) mayBeOurs(c *OriginContext, origin readback.Origin) bool {
	if origin.IsExternal() && c.Service.Conf.HasVia(config.ViaBGP) && !c.probesAreLost() {
		return true
	}
	return (origin.IsExternal() || !c.probesAreLost()) && v.anyUnidentifiedPeer(c, func(peer *cluster.NodeView) bool {
		return c.announces(peer) && (peer.Liveness == cluster.Alive || c.Now.Sub(peer.Since) < formerOriginWait)
	})
}

// mayBeUnheardNodes reports that a candidate which gossip does not reach may have begun to announce, unless the clients are lost.
func (v *VIPOrigins) mayBeUnheardNodes(c *OriginContext, origin readback.Origin) bool {
	return origin.IsExternal() && !c.probesAreLost() && v.anyUnidentifiedPeer(c, func(peer *cluster.NodeView) bool {
		return peer.Liveness != cluster.Alive && peer.Liveness != cluster.Left && slices.Contains(c.Service.Conf.Order, peer.Name)
	})
}

func (v *VIPOrigins) anyUnidentifiedPeer(c *OriginContext, matches func(*cluster.NodeView) bool) bool {
	for i := range c.Nodes {
		if peer := &c.Nodes[i]; peer.Name != c.Model.Self.Name && !v.identified[peer.Name] && matches(peer) {
			return true
		}
	}
	return false
}

// nodeOf returns the node that has the router ID or the forwarding address of an origin, or "".
func (c *OriginContext) nodeOf(origin readback.Origin) string {
	for i := range c.Model.Config.Nodes {
		n := &c.Model.Config.Nodes[i]
		if origin.Router == n.RouterID || origin.Router == n.Address || (origin.ForwardTo.IsValid() && origin.ForwardTo == n.Address) {
			return n.Name
		}
	}
	return ""
}

func (c *OriginContext) announces(n *cluster.NodeView) bool {
	return n.Service(c.Service.Name).Announcing
}

// probesAreLost reports that this node sends path probes to the VIP, and that no node answers them.
func (c *OriginContext) probesAreLost() bool {
	for i := range c.Nodes {
		if n := &c.Nodes[i]; n.Name == c.Model.Self.Name {
			path, isProbed := n.Service(c.Service.Name).PathTo(c.VIP)
			return isProbed && len(path.Nodes) == 0
		}
	}
	return false
}

// IsUnsettled reports that no node accounts for some origin.
func (v *VIPOrigins) IsUnsettled() bool {
	return slices.ContainsFunc(v.origins, func(s originState) bool { return !s.unexplainedSince.IsZero() })
}

// Suspects describes the strangers, and the origins that will be strangers after their wait. It returns "" if there are none.
func (v *VIPOrigins) Suspects() string {
	return describeOrigins(v.matching(func(s originState) bool { return s.isStranger || (!s.wasOurs && !s.unexplainedSince.IsZero()) }))
}

// AddAlarm adds the alarm vip-stranger, if a stranger advertises the VIP.
func (v *VIPOrigins) AddAlarm(to ForeignRoutes, vip netip.Prefix) {
	if strangers := v.matching(func(s originState) bool { return s.isStranger }); strangers != nil {
		to[ForeignRoute{Prefix: vip}] = control.Alarm{
			Code: control.AlarmStranger, What: vip.String(),
			Detail: describeOrigins(strangers) + ": an old appliance, a hijack, or a separately configured node",
			Router: strangers[0].Router.String(),
		}
	}
}

func (v *VIPOrigins) matching(matches func(originState) bool) (origins []readback.Origin) {
	for _, state := range v.origins {
		if matches(state) {
			origins = append(origins, state.Origin)
		}
	}
	return origins
}

func describeOrigins(origins []readback.Origin) string {
	var parts []string
	for _, origin := range origins {
		var how string
		switch origin.Type {
		case readback.IntraArea:
			how = "from one of its interfaces"
		case readback.InterArea:
			how = "for a router in another area"
		case readback.External1:
			how = fmt.Sprintf("as an external route of type 1 with metric %d", origin.Metric)
		case readback.External2:
			how = fmt.Sprintf("as an external route of type 2 with metric %d", origin.Metric)
		}
		if origin.ForwardTo.IsValid() {
			how += ", which leads to " + origin.ForwardTo.String()
		}
		parts = append(parts, fmt.Sprintf("OSPF router %s advertises this VIP %s", origin.Router, how))
	}
	return strings.Join(parts, "; ")
}
