package bgp

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

const maxPrepend = 254 // an AS_PATH segment holds 255 ASNs

// Settings configures the speaker; the caller validates it and fills in defaults. ASN, RouterID, Port,
// ListenAddresses, VRF and BMP.Listen cannot change after Start.
type Settings struct {
	ASN             uint32
	RouterID        netip.Addr // IPv4 form
	Port            int
	ListenAddresses []netip.Addr // if empty, connections are outbound only
	NodeID          uint32       // identifies this node in large communities, which the caller adds
	NodeTag         uint32       // likewise, see NodeTag; takes precedence over NodeID on a tagged route
	Neighbours      []Neighbour
	Allowed         []netip.Prefix // all VIPs: only these can ever be exported
	ClusterVIPs     []netip.Prefix // the VIPs of all nodes; for NeighbourStatus.ReceivedVIPs
	BMP             Station
	VRF             string        // device of the sessions; empty for the default VRF
	AcceptTimeout   time.Duration // time allowed for a router that reports acceptance to accept a route
}

// Neighbour configures a BGP peer.
type Neighbour struct {
	Name         string // display name
	Address      netip.Addr
	ASN          uint32 // iBGP if equal to the session's local AS
	Port         int
	Passive      bool       // never dial
	Multihop     int        // TTL of eBGP packets; 0 is a direct neighbour
	TTLSecurity  bool       // GTSM (RFC 5082): TTL 255 sent and required
	Password     string     // TCP MD5 (RFC 2385), at most 80 bytes
	Source       netip.Addr // local address of the session
	Hold         time.Duration
	Keepalive    time.Duration
	ConnectRetry time.Duration
	IPv4, IPv6   bool       // families to exchange
	NextHop      netip.Addr // of IPv4 VIPs; IPv6 needs RFC 8950 on both sides
	NextHop6     netip.Addr // of IPv6 VIPs
	// MaxPrefixes limits the stored received prefixes that overlap VIPs. Any excess is counted and ignored.
	MaxPrefixes int
	// LocalASN replaces Settings.ASN in this session's OPEN and AS paths, unless it is 0.
	// The large communities that identify nodes keep Settings.ASN.
	LocalASN uint32
	// IntegerBandwidth encodes the link bandwidth as an integer instead of an IEEE float, for FRR before 8.1.
	IntegerBandwidth bool
	// Role is this host's role in an eBGP session (RFC 9234): customer, rs-client or peer. If it is empty, no role is offered.
	Role string
}

// localASN returns the speaker's AS number in the session with n.
func (n Neighbour) localASN(speakerASN uint32) uint32 { return cmp.Or(n.LocalASN, speakerASN) }

// checkSources verifies that each link-local session has a source address.
func (st Settings) checkSources() error {
	for _, n := range st.Neighbours {
		if _, err := n.source(); err != nil {
			return fmt.Errorf("bgp: neighbour %s: %w", n.Name, err)
		}
	}
	return nil
}

func (st Settings) vipSet() map[netip.Prefix]bool {
	set := make(map[netip.Prefix]bool, len(st.ClusterVIPs))
	for _, p := range slices.Concat(st.Allowed, st.ClusterVIPs) {
		set[p] = true
	}
	return set
}

// SameSession reports whether changing from n to m needs no session reset.
func (n Neighbour) SameSession(m Neighbour) bool {
	n.Name = ""
	m.Name = ""
	return n == m
}
