package latency

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/dns/policy"
)

// Settings configure one node.
type Settings struct {
	Paths        []policy.Path  `json:"paths"`   // of all sites
	Sources      []Source       `json:"sources"` // the paths that this node measures
	Allow        []netip.Prefix `json:"allow,omitempty"`
	Deny         []netip.Prefix `json:"deny,omitempty"`
	MaxResolvers int            `json:"max_resolvers"`
	Gap          time.Duration  `json:"gap"`      // least time between two probes of this node
	Interval     time.Duration  `json:"interval"` // least time between the starts of two rounds
	Rounds       int            `json:"rounds"`
	Margin       float64        `json:"margin"` // a fraction of the slower round trip
	MinMargin    time.Duration  `json:"min_margin"`

	// Challenges lets the DNS process challenge resolvers. Every plan of the coordinator sets it.
	Challenges bool `json:"challenges,omitempty"`
	// NonceSecret is the same on all nodes. It is nil in a cluster without a gossip key.
	NonceSecret *CookieSecret `json:"nonce_secret,omitempty"`
}

// Source is a path with its source addresses. Without any, the kernel selects one.
type Source struct {
	policy.Path
	Addresses []netip.Addr `json:"addresses,omitempty"`
}

// Permits reports whether an address may be probed. It must be a unicast address beyond the local
// link, or a loopback address that a loopback prefix allows: 0.0.0.0/0 does not.
func (s *Settings) Permits(address netip.Addr) bool {
	contains := func(p netip.Prefix) bool { return p.Contains(address) }
	switch {
	case address.Is4In6(), address.Zone() != "", slices.ContainsFunc(s.Deny, contains):
		return false
	case address.IsLoopback():
		return slices.ContainsFunc(s.Allow, func(p netip.Prefix) bool { return p.Addr().IsLoopback() && contains(p) })
	case !address.IsGlobalUnicast(), isReserved(address):
		return false
	}
	return len(s.Allow) == 0 || slices.ContainsFunc(s.Allow, contains)
}

// vouchesFor reports that the operator has named the resolver or its network, so that it needs no proof. A wider prefix,
// such as that of an ISP, also contains third parties.
func (s *Settings) vouchesFor(address netip.Addr) bool {
	return slices.ContainsFunc(s.Allow, func(p netip.Prefix) bool { return p.Contains(address) && p.Bits() >= Network(address).Bits() })
}

// isReserved matches 0.0.0.0/8 and 240.0.0.0/4.
func isReserved(address netip.Addr) bool {
	return address.Is4() && (address.As4()[0] == 0 || address.As4()[0] >= 240)
}

// Network returns the resolver network of an address. Its resolvers share one probe target and one choice.
func Network(address netip.Addr) netip.Prefix {
	if address.Is4() {
		return netip.PrefixFrom(address, policy.NetworkBitsIPv4).Masked()
	}
	return netip.PrefixFrom(address, policy.NetworkBitsIPv6).Masked()
}

// networkKey identifies a Network, and is faster as a map key.
type networkKey uint64

func keyOf(address netip.Addr) networkKey {
	if address.Is4() {
		b := address.As4()
		return networkKey(1<<63 | uint64(binary.BigEndian.Uint32(b[:])>>(32-policy.NetworkBitsIPv4)))
	}
	b := address.As16()
	return networkKey(binary.BigEndian.Uint64(b[:8]) >> (64 - policy.NetworkBitsIPv6))
}
