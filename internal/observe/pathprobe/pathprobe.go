// Package pathprobe finds out which node the network delivers a VIP's traffic to, and whether it works there.
//
// A path probe is a small authenticated UDP packet to the VIP through each of this node's routers. The node
// that receives it answers from its node address to the sender's. While that path is down, it also answers through
// its routers. A service probe is a TCP SYN that is never completed, or an ICMP echo request. It takes
// the same way as a path probe, and the kernel answers it as it would answer a client. Every second one
// comes from a new source port. If those are lost, a survey measures which share of the flows is.
//
// The package reports changes in the answers; internal/failover decides what they mean.
package pathprobe

import (
	"context"
	"net/netip"
	"time"
)

// Kind is what a probe tests.
type Kind uint8

// The kinds of probe.
const (
	// ToVIP goes through a router to a VIP.
	ToVIP Kind = iota
	// ToNode goes to a peer's node address, like gossip. It shows that the peer answers probes
	// at all, which tells a host firewall or a gossip partition from a missing route.
	ToNode
	// ToUplink goes through a router to the address of a peer's uplink. It shows when the routed
	// path to the peer recovers, which a VIP probe cannot while this node's own route is preferred.
	// Sent to this node's own uplink, it shows whether the router forwards probes at all.
	ToUplink
	// Sampled marks the result of sampling a VIP; see Prober.SetSampling.
	Sampled
	// ToRouter is an ICMP echo request to a node's router, which shows that the router is up even if path probes are filtered.
	ToRouter
	// Reverse is an echo request from a VIP to another node's router. The reply shows that the router routes the VIP to this host.
	Reverse
	// GatewayToSite repeats the ToUplink probe of a node in another site through the host's gateway, which the answers to clients take.
	// Its result is Lost only while the same probe is answered through the routers.
	GatewayToSite
	// GatewayToVIP does the same with a VIP that is in this site, and so needs no other site.
	GatewayToVIP
	// OwnHost marks the result that has the HostState.
	OwnHost
)

// Target is a VIP or a peer to probe.
type Target struct {
	Kind   Kind
	VIP    netip.Prefix // of ToVIP and Reverse; a /0 gives the family of a gateway's test, or of this node's second uplink probe
	Router netip.Addr   // of Reverse
	Node   string       // of ToNode, ToUplink and ToRouter
}

// Result is the outcome of the recent probes of a target. The zero value means unknown.
type Result struct {
	Nodes []string // the nodes that answer through any router; sorted
	Lost  bool     // probes go unanswered through every router
	// Filtered means that the probes of this node's own uplink or router are Lost, although the same router has forwarded service probes.
	Filtered bool
	// Confirmed means that the path probes of a VIP have been lost for Settings.LossTime.
	Confirmed bool
	Routers   []netip.Addr // the routers through which the probes are lost, if other nodes can ping them

	Service ServiceResult // of a VIP
	Flows   FlowLoss      // of a VIP
	Sample  Sample        // of a Sampled target
	Host    HostState     // of the target OwnHost
	// Troubles is what the peer of a ToNode target said in its last routed answer.
	// It is nil unless the peer's gossip is lost and it has sent such an answer.
	Troubles *Troubles
}

// ServiceResult is the outcome of the service probes of a VIP.
type ServiceResult struct {
	Answered  PortSet // by another host, through some router
	Lost      PortSet // unanswered or reset through every router, at least on every fresh flow
	Confirmed PortSet // lost for Settings.LossTime
	Refused   PortSet // lost, and reset
	Returned  bool    // a router has sent a service probe back to this host, where it tests nothing
	Proxied   PortSet // answered only as a SYN proxy does, which proves nothing; neither Answered nor Lost
	Received  bool    // the service probes of other nodes arrive at this host
}

// Rate is how often a VIP is probed.
type Rate uint8

// The rates.
const (
	Off    Rate = iota // not at all; the result is unknown
	Steady             // in turn with the other VIPs
	Fast               // at every fast tick, as far as the rate limit allows
	Urgent             // at every fast tick, before all others
)

// Settings are the parts of the configuration that a reload may change.
type Settings struct {
	Nodes    map[string]netip.Addr // all node addresses, by name
	Routers  map[string]netip.Addr // one router of each node that needs a ToRouter target
	VIPs     map[netip.Prefix]Egress
	LossTime time.Duration // how long a loss must last to be confirmed
}

// Egress says through which routers a VIP is announced, and what it serves.
type Egress struct {
	Routers []netip.Addr // BGP neighbours
	IGP     bool         // also the neighbours of a local routing daemon
	Ports   []uint16     // TCP; at most 64
	Shared  bool         // several nodes may announce it, so that the source port can decide where a probe goes

	// SpreadsFlows means that the routers divide the flows of a shared VIP between its announcers.
	SpreadsFlows bool

	NextHops []netip.Addr // the next hops that are announced to Routers, if the configuration names any
}

// Gateway is a first hop for probes of one address family.
type Gateway struct {
	Interface int        // index
	Address   netip.Addr // of the router, possibly of the other family
	MAC       string     // raw bytes; empty on a link without hardware addresses
	Source    netip.Addr

	SourcePort uint16 // selects an ECMP path; 0 is the probe port
	Fallback   bool   // from a FallbackNetwork
}

func (g Gateway) sameRouter(other Gateway) bool {
	return g.Interface == other.Interface && g.MAC == other.MAC
}

// Network carries probes: the host's sockets, or a simulated network.
type Network interface {
	// Gateways resolves the first hops for vip. complete is false if it is worth asking again soon.
	Gateways(vip netip.Prefix, settings Settings) (gateways []Gateway, complete bool)
	// SendVia hands a datagram to a router, even if its destination is local.
	SendVia(gateway Gateway, to netip.Addr, payload []byte) error
	// Send sends a datagram from the node address.
	Send(to netip.Addr, payload []byte) error
	// SendService hands a packet of a service probe to a router.
	SendService(gateway Gateway, packet ServicePacket) error
	// Receive passes on what arrives until ctx ends.
	Receive(ctx context.Context, to Receiver)
}

// Receiver takes packets from a Network. A Prober is one.
type Receiver interface {
	// Deliver takes a datagram that arrived for the address to.
	Deliver(to netip.Addr, payload []byte)
	DeliverService(packet ServicePacket)
}

// PacketKind is the role that a packet has in a service probe.
type PacketKind uint8

// The packets of a service probe.
const (
	Request PacketKind = iota // SYN, or echo request
	Accept                    // SYN-ACK, or echo reply
	Refuse                    // reset by the server
	Abort                     // reset by the prober, which ends the handshake
	Proxy                     // SYN-ACK with a window of 0, as a SYN proxy sends
)

// ServicePacket is a packet of a service probe. All packets of one probe differ only in Kind.
type ServicePacket struct {
	Kind       PacketKind
	Server     netip.Addr
	Port       uint16 // 0 for ICMP
	ClientPort uint16 // or the ICMP identifier
	Sequence   uint32 // of the SYN, or the ICMP payload
}

// probeAddress is the address that stands for a VIP prefix.
func probeAddress(vip netip.Prefix) netip.Addr {
	if vip.IsSingleIP() {
		return vip.Addr()
	}
	return vip.Addr().Next()
}
