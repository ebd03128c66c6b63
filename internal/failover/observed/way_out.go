package observed

import (
	"net/netip"
	"time"

	"rhid/internal/observe/pathprobe"
)

// This file records whether this host has a way out of its LAN: a gateway that forwards, and the routes of its OSPF daemon.

// Gap is the latest period in which something that used to work failed. The zero value means that there has been no gap.
type Gap struct{ Began, Ended time.Time }

// Lasts reports whether the gap has begun, and has not ended.
func (g Gap) Lasts() bool { return !g.Began.IsZero() && g.Ended.IsZero() }

func (g *Gap) record(lost bool, now time.Time) {
	switch {
	case lost && !g.Lasts():
		*g = Gap{Began: now}
	case !lost && g.Lasts():
		g.Ended = now
	}
}

// WayOut records, for one address family, when this host could not send packets out of its LAN.
type WayOut struct {
	// Gateway is the latest period in which path probes sent through the host's gateway were lost, although the same probes passed when they
	// were sent directly to the node's routers.
	Gateway Gap
	// Routes is the latest period in which the kernel had no route from a routing daemon, except perhaps routes to VIPs.
	Routes Gap

	toSite, toVIP gatewayTest
}

// gatewayTest is the result of one kind of probe through the gateway.
type gatewayTest struct {
	passes    bool
	hasPassed bool // The probes have passed at some time. A gateway that has always dropped them may be a firewall.
	lost      bool // The probes have passed before, and are lost now.
}

// WayOut returns the facts for the address family of a VIP.
func (n *Network) WayOut(vip netip.Prefix) *WayOut {
	if vip.Addr().Is4() {
		return &n.ipv4WayOut
	}
	return &n.ipv6WayOut
}

// ApplyGatewayProbe records the result of a probe through the host's gateway. The gateway counts as working if a probe reaches another site
// through it, even if the probes of a VIP are lost: it may lack only the VIP's route, which the answers to clients do not need.
func (n *Network) ApplyGatewayProbe(target pathprobe.Target, result pathprobe.Result) {
	way := n.WayOut(target.VIP)
	test := &way.toSite
	if target.Kind == pathprobe.GatewayToVIP {
		test = &way.toVIP
	}
	test.passes = len(result.Nodes) > 0
	test.hasPassed = test.hasPassed || test.passes
	// After this host has given its VIP up, it may have no probe of that VIP left to send through the gateway. The result is then neither
	// passed nor lost, which does not mean that the gateway has recovered.
	isUntested := target.Kind == pathprobe.GatewayToVIP && !test.passes && !result.Lost
	test.lost = test.hasPassed && (result.Lost || (isUntested && test.lost))
	if lost := way.toSite.lost || (way.toVIP.lost && !way.toSite.passes); lost != way.Gateway.Lasts() {
		way.Gateway.record(lost, n.node.Now)
		n.node.Recheck()
	}
}

// forgetGateways clears the history of the probes through the gateways, and keeps only what passes now.
func (n *Network) forgetGateways() {
	for _, way := range []*WayOut{&n.ipv4WayOut, &n.ipv6WayOut} {
		way.Gateway = Gap{}
		for _, test := range []*gatewayTest{&way.toSite, &way.toVIP} {
			*test = gatewayTest{passes: test.passes, hasPassed: test.passes}
		}
	}
}
