package bgp

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"time"

	"rhid/announce/bgp/internal/codec"
)

// checkOpen validates a neighbour's OPEN. It returns the NOTIFICATION that rejects it, or nil.
func checkOpen(o codec.OpenMessage, n Neighbour, asn uint32, own [4]byte) *codec.Notification {
	switch {
	case o.ID == own && o.ASN == asn && n.ASN != asn:
		return &codec.Notification{Code: 2, Subcode: 2,
			Detail: fmt.Sprintf("at %v is rhid itself: give the port of the other daemon on this host", n.Address)}
	case o.ASN != n.ASN:
		return &codec.Notification{Code: 2, Subcode: 2, Detail: fmt.Sprintf("it says AS %d, and AS %d is configured here", o.ASN, n.ASN)}
	case o.ID == [4]byte{}, o.ID == own && n.ASN == asn:
		return &codec.Notification{Code: 2, Subcode: 3, Detail: fmt.Sprintf("it says %v", netip.AddrFrom4(o.ID))}
	case o.Hold == 1 || o.Hold == 2:
		return &codec.Notification{Code: 2, Subcode: 6, Detail: fmt.Sprintf("it says %d s", o.Hold)}
	case !o.V4 && !o.V6:
		return &codec.Notification{Code: 2, Subcode: 7, Detail: "it offers neither IPv4 nor IPv6 unicast", Data: codec.UnicastCapabilities()}
	case n.Role != "" && o.Role != "" && o.Role != counterpartRole(n.Role):
		return &codec.Notification{Code: 2, Subcode: 11, Detail: fmt.Sprintf("it says %s, and role is %s here", o.Role, n.Role)}
	default:
		return nil
	}
}

const rolePeer = "peer"

// counterpartRole returns the role that a router must have towards a host with the given role (RFC 9234, 4.2).
func counterpartRole(role string) string {
	return map[string]string{"customer": "provider", "rs-client": "rs", rolePeer: rolePeer}[role]
}

// ownOpen returns this host's OPEN. Once the router has refused a capability, the OPEN leaves out those that the session
// can do without (RFC 5492, 3).
func (x *session) ownOpen() codec.OpenMessage {
	n := &x.n.conf
	host, _ := os.Hostname()
	open := codec.OpenMessage{
		ASN: x.localASN(), ID: x.s.routerID, Hold: uint16(n.Hold / time.Second), //nolint:gosec // validated
		V4: n.IPv4, V6: n.IPv6, Extended: n.IPv4, FourOctet: true, Refresh: true, Host: host, Role: n.Role,
	}
	if x.n.refusedCapability.Load() {
		open.Host = ""
		open.Extended = n.IPv4 && cmp.Or(n.NextHop, n.Address).Is6()
	}
	return open
}

func validRefresh(o codec.OpenMessage, b []byte, n Neighbour) bool {
	return b[0] == 0 && b[2] == 0 && b[3] == codec.SAFIUnicast &&
		((b[1] == codec.AFIIPv4 && o.V4 && n.IPv4) || (b[1] == codec.AFIIPv6 && o.V6 && n.IPv6))
}
