// Package owned lists everything that rhid puts into the host's network stack.
//
// The features that create these objects take their names from here, and package hostnet leaves them out when it
// describes the host. One feature therefore cannot mistake the objects of another for the operator's.
//
// The values are the same in every release, so they also identify the objects of a second daemon, and those that an
// earlier release has left behind. They must not change.
package owned

import (
	"net/netip"
	"strconv"
)

// These are the nftables tables. Package nft refuses to create any other.
const (
	// ForwardTable has the rules of keep_connections, in the families ip and ip6.
	ForwardTable = "rhid-forward"
	// StandbyTable has the rules of the standby probes, in the family inet.
	StandbyTable = "rhid-standby"
	// TrialTable exists only within one transaction, which tries out a feature of the kernel.
	TrialTable = "rhid-test"
)

// IsTable reports whether an nftables table is rhid's. It compares whole names, because an operator may name a table after rhid.
func IsTable(name string) bool {
	return name == ForwardTable || name == StandbyTable || name == TrialTable
}

// These are the devices of keep_connections.
const (
	// TunnelDevice is the VXLAN device.
	TunnelDevice = "rhid-forward"
	// UnderlayDevice selects the VRF of the tunnel's own packets.
	UnderlayDevice = "rhid-underlay"
)

// TierDevice returns the name that `rhid init` gives to the device of a tier's IPv6 routes. Such a device has no
// subnet, and its routes have rhid's protocol number.
func TierDevice(index int) string { return "rhid-t" + strconv.Itoa(index) }

// These values deliver a standby probe to a host that does not have the VIP, and report its way.
const (
	// StandbyRoutingTable has one route for each family, which makes every destination local.
	StandbyRoutingTable = 7847
	// StandbyRulePriority is the priority of the routing rule that selects that table. The rule must precede that of the
	// VRFs, at 1000. The kernel gives a rule that is added without a priority the place before this one, so there must
	// be room for those too.
	StandbyRulePriority = 900
	// StandbyMark is the bit of the packet mark that the rule asks for.
	StandbyMark = 0x04000000
	// StandbyLogGroup is the nflog group through which the rules of StandbyTable report a probe.
	StandbyLogGroup = 7847
)

// IsRoutingRule reports whether the routing rule with a table and a mark is rhid's.
func IsRoutingRule(table int, mark uint32) bool {
	return table == StandbyRoutingTable && mark == StandbyMark
}

// These values together identify the routes by which bgp.track_gateways leads around a dead router.
const (
	// DetourProtocol differs from the protocol of the announcement routes, which routing daemons redistribute.
	DetourProtocol = 178
	// DetourMetric is high, so that the operator's own route to the same prefix wins.
	DetourMetric = 7847000
)

// These are the defaults of the marks that the configuration can change, as it must for a second daemon on a host.
const (
	// DefaultProtocol is the protocol number of the announcement routes, the AnyIP routes and the VIPs' addresses.
	DefaultProtocol = 151
	// DefaultLabel is the label of the VIPs' IPv4 addresses.
	DefaultLabel = "lo:rhid"
	// DefaultForwardMark has the two bits of the packet mark that keep_connections uses.
	DefaultForwardMark = 0x03000000
)

// LeaseAddress returns the address on lo that expires unless the daemon renews it.
func LeaseAddress() netip.Prefix { return netip.MustParsePrefix("169.254.151.1/32") }

// TunnelSubnet returns the subnet that is reserved for TunnelDevice.
func TunnelSubnet() netip.Prefix { return netip.MustParsePrefix("169.254.152.0/22") }

// TierGateway returns the next hop of a tier's IPv4 routes. No host has that address.
func TierGateway(tier int) netip.Addr { return netip.AddrFrom4([4]byte{169, 254, 100, byte(tier)}) }

// IsAddress reports whether an address of the host, with the length of its subnet, exists only for rhid's own use.
// A VIP is no such address, because programs on the host use it.
func IsAddress(address netip.Prefix) bool {
	if !address.Addr().IsLinkLocalUnicast() {
		return false
	}
	return address == LeaseAddress() || (TunnelSubnet().Contains(address.Addr()) && address.Bits() >= TunnelSubnet().Bits())
}
