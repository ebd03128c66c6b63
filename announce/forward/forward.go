// Package forward keeps TCP connections alive when a VIP moves between nodes.
//
// A packet that this host's TCP would answer with a reset goes through a VXLAN tunnel
// to the nodes that may have its connection. The kernel does all of that, so forwarding
// continues for a [Lease] after the process has ended. A [Forwarder] reconciles the tunnel
// and the nftables rules, probes the peers and counts local connections. It needs
// CAP_NET_ADMIN and CAP_NET_RAW; a network namespace can have only one.
//
// See docs/how-to/connections.md for the requirements, and maintainers/limits.md for the packet path.
package forward

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math/bits"
	"net/netip"
	"time"

	"rhid/internal/sys/conncount"
	"rhid/internal/sys/owned"
)

// Names of the kernel objects.
const (
	Device = owned.TunnelDevice // the VXLAN device
	Table  = owned.ForwardTable // the nftables table, in the families ip and ip6
)

// Defaults for the zero values of [Options].
const (
	DefaultPort = 4151
	DefaultVNI  = 151
	DefaultMark = owned.DefaultForwardMark
)

// Options are fixed for the life of a [Forwarder]. Port and VNI must match on all nodes.
type Options struct {
	Self Peer
	Port uint16       // UDP port of the tunnel
	VNI  uint32       // VXLAN network identifier (RFC 7348)
	Mark uint32       // exactly two bits of the packet mark that nothing else on the host uses
	VRF  string       // device of the VIPs; empty for the default VRF. The tunnel runs in the one that has Self.Address
	Log  *slog.Logger // nil discards

	// Counter lets rhid's daemon share the counts of the connections. With nil, the Forwarder has a counter of its own.
	Counter *conncount.Counter
	// Phase is the offset of the periodic work from each full second, so that it can share the wake-ups of other jobs.
	Phase time.Duration
}

// Peer is a node and its tunnel endpoint.
type Peer struct {
	Name    string
	Address netip.Addr
}

// VIP is an address or prefix whose connections are kept.
type VIP struct {
	Prefix netip.Prefix
	// Chain names the nodes that may have connections, in any order.
	// This node and names that are not among the peers are ignored.
	Chain []string
	// Skip names, for some TCP ports, the nodes of Chain that get none of that port's packets. Their connections at that
	// port are reset when they next send. The entry of port 0 applies to every port that has no entry of its own.
	Skip map[uint16][]string
}

// Desired is the complete desired state. Without VIPs, the tunnel and the rules are removed.
type Desired struct {
	// Peers may use the tunnel and are probed. Include nodes whose daemon is stopped,
	// because their hosts still serve and forward. This node is ignored.
	Peers []Peer
	// VIPs must include those with an empty chain: tunnelled packets for any other address are reset.
	VIPs []VIP
	// Remote names the peers in other sites. A WAN may be silent for a moment, so these stay in their chains for longer
	// without an answer.
	Remote []string
}

// Status is a snapshot. Its slices and maps are shared and must not be modified.
type Status struct {
	Pending  bool     // the latest Set has not been attempted yet, or a new member of a chain awaits its first probes
	Err      error    // why the kernel does not have the desired state; retried every second at first, and later every minute
	Warnings []string // problems that affect only some peers or connections
	Notices  []string // problems that forwarding copes with
	// NarrowPaths has the paths that lose packets which this host's link would carry, sorted by peer.
	NarrowPaths []NarrowPath
	// OutputBlocked and ReversePathFiltered say what the self-test has found: the host's firewall drops the packets that
	// this node forwards, or those that are forwarded to it. Each also has a warning. The rules then reset those connections.
	OutputBlocked, ReversePathFiltered bool
	filteredFamilies                   []string // the titles of the families that ReversePathFiltered is about

	Peers map[string]PeerStatus
	// Connections counts this host's TCP connections with remote clients, those of IPVS included.
	// A VIP has no entry until it has been counted.
	Connections map[netip.Prefix]int
	// Incomplete means that the count was cut short or failed, so that there may be more connections.
	// A VIP at which it has found none then has no entry in Connections.
	Incomplete bool
	CountedAt  time.Time // when that count started; advances without a signal on Changed, except after Recount
}

// PeerStatus is the result of probing a peer through the tunnel.
type PeerStatus struct {
	Answers        bool // the peer belongs in chains; presumed until Probed
	Probed         bool // it has answered or timed out at least once
	DropsFragments bool // small probes arrive and full-size probes do not
	MaxPacket      int  // with DropsFragments: the largest client packet that arrives; 0 until it is measured
}

func (o Options) withDefaults() Options {
	o.Self.Address = o.Self.Address.Unmap()
	o.Port = cmp.Or(o.Port, DefaultPort)
	o.VNI = cmp.Or(o.VNI, DefaultVNI)
	o.Mark = cmp.Or(o.Mark, DefaultMark)
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Counter = cmp.Or(o.Counter, new(conncount.Counter))
	return o
}

func (o Options) validate() error {
	switch {
	case o.Self.Name == "":
		return errors.New("this node has no name")
	case !o.Self.Address.IsGlobalUnicast():
		return fmt.Errorf("%s cannot be a tunnel endpoint: give this node a routable unicast address", o.Self.Address)
	case o.VNI >= 1<<24:
		return fmt.Errorf("VNI %d is too large: use 1 to 16777215", o.VNI)
	case bits.OnesCount32(o.Mark) != 2:
		return fmt.Errorf("mark %#x must have exactly two bits set, such as %#x", o.Mark, DefaultMark)
	}
	return nil
}

// copyMark returns the mark of a packet's copy, which waits on the loopback device until TCP has accepted or refused the
// original. The host's rules may overwrite any mark, so no mark decides where a packet is forwarded.
func (o Options) copyMark() uint32 { return 1 << bits.TrailingZeros32(o.Mark) }

// tunnelMark marks a packet that arrived through the tunnel.
func (o Options) tunnelMark() uint32 { return o.Mark &^ o.copyMark() }

// canFragment reports whether the tunnel's packets can be fragmented. They cannot over IPv6, where Linux drops oversized
// VXLAN packets.
func (o Options) canFragment() bool { return o.Self.Address.Is4() }

// unfragmentedSize is the largest IP packet that fits in an Ethernet frame after encapsulation.
func (o Options) unfragmentedSize() uint16 {
	const vxlanOverIPv4, vxlanOverIPv6 = 50, 70
	if o.Self.Address.Is4() {
		return ethernetMTU - vxlanOverIPv4
	}
	return ethernetMTU - vxlanOverIPv6
}
