package pathprobe

import (
	"net/netip"
	"slices"

	"github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
)

// localAddresses asks the kernel which addresses this host accepts packets for. It runs for each
// of the node's own probes, so it avoids netlink.RouteGet, which allocates 64 KiB a call.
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
