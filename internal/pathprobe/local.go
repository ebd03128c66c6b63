package pathprobe

import (
	"net/netip"
	"slices"

	"github.com/mdlayher/netlink"
	rtnetlink "github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
)

// localAddresses asks the kernel which addresses this host accepts packets for, and which MAC address its gateway has.
// It runs for single probes, so it avoids netlink.RouteGet and netlink.NeighList, which allocate 64 KiB a call.
type localAddresses struct {
	conn *netlink.Conn
	vrf  []byte // the netlink attribute that selects the VRF
}

func openLocalAddresses(vrfIndex int) (localAddresses, error) {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
	vrf := nl.NewRtAttr(unix.RTA_OIF, nl.Uint32Attr(uint32(vrfIndex))).Serialize()
	return localAddresses{conn: conn, vrf: vrf}, err
}

func (l localAddresses) close() {
	if l.conn != nil {
		l.conn.Close()
	}
}

func (l localAddresses) contains(address netip.Addr) bool {
	route := nl.RtMsg{RtMsg: unix.RtMsg{Family: uint8(ipaddr.Family(address)), Dst_len: uint8(address.BitLen())}} //nolint:gosec // small
	replies, err := l.conn.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.RTM_GETROUTE, Flags: netlink.Request},
		Data:   slices.Concat(route.Serialize(), nl.NewRtAttr(unix.RTA_DST, address.AsSlice()).Serialize(), l.vrf),
	})
	if err != nil || len(replies) == 0 || len(replies[0].Data) < unix.SizeofRtMsg {
		return false
	}
	return nl.DeserializeRtMsg(replies[0].Data).Type == unix.RTN_LOCAL
}

// neighbourMAC returns the MAC address that the kernel would send a gateway's packets to. It returns "" if the neighbour table
// has none, and before Linux 5.0, which cannot look up a single entry.
func (l localAddresses) neighbourMAC(gateway Gateway) string {
	entry := rtnetlink.Ndmsg{Family: uint8(ipaddr.Family(gateway.Address)), Index: uint32(gateway.Interface)} //nolint:gosec // small
	replies, err := l.conn.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.RTM_GETNEIGH, Flags: netlink.Request},
		Data:   slices.Concat(entry.Serialize(), nl.NewRtAttr(unix.NDA_DST, gateway.Address.AsSlice()).Serialize()),
	})
	if err != nil || len(replies) == 0 || len(replies[0].Data) < unix.SizeofNdMsg {
		return ""
	}
	neighbour, err := rtnetlink.NeighDeserialize(replies[0].Data)
	if err != nil {
		return ""
	}
	return string(neighbour.HardwareAddr)
}
