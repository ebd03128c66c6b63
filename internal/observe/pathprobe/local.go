package pathprobe

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"sync"

	"github.com/mdlayher/netlink"
	rtnetlink "github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/rawsock"
)

// localAddresses asks the kernel which addresses this host accepts packets for, and which MAC address its gateway has.
// It runs for single probes, so it avoids netlink.RouteGet and netlink.NeighList, which allocate 64 KiB a call.
type localAddresses struct {
	conn *netlink.Conn
	vrf  []byte // the netlink attribute that selects the VRF

	routesMu sync.Mutex // The readers of both address families use routes.
	routes   rawsock.Descriptor
}

// messageTypeOffset is the place of nlmsg_type in a netlink message.
const messageTypeOffset = 4

func openLocalAddresses(vrfIndex int) (*localAddresses, error) {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, nil)
	if err != nil {
		return nil, err
	}
	routes, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		conn.Close()
		return nil, err
	}
	vrf := nl.NewRtAttr(unix.RTA_OIF, nl.Uint32Attr(uint32(vrfIndex))).Serialize()
	return &localAddresses{conn: conn, vrf: vrf, routes: rawsock.Descriptor(routes)}, nil
}

func (l *localAddresses) close() {
	l.conn.Close()
	unix.Close(int(l.routes))
}

// contains asks for the route to an address. The kernel answers that without a lock, before the request's call returns.
func (l *localAddresses) contains(address netip.Addr) bool {
	route := nl.RtMsg{Family: uint8(ipaddr.Family(address)), Dst_len: uint8(address.BitLen())} //nolint:gosec // small
	request := nl.NetlinkRequest{
		Type: unix.RTM_GETROUTE, Flags: unix.NLM_F_REQUEST,
		RawData: slices.Concat(route.Serialize(), nl.NewRtAttr(unix.RTA_DST, address.AsSlice()).Serialize(), l.vrf),
	}
	var reply [unix.SizeofNlMsghdr + unix.SizeofRtMsg]byte // The kernel drops the attributes that follow.
	l.routesMu.Lock()
	defer l.routesMu.Unlock()
	if l.routes.Write(request.Serialize()) != nil {
		return false
	}
	size, err := l.routes.Read(reply[:])
	isRoute := err == nil && size == len(reply) && binary.NativeEndian.Uint16(reply[messageTypeOffset:]) == unix.RTM_NEWROUTE
	return isRoute && nl.DeserializeRtMsg(reply[unix.SizeofNlMsghdr:]).Type == unix.RTN_LOCAL
}

// currentMAC returns the MAC address that the kernel would send a gateway's packets to. It returns "" if the neighbour table
// has none, and before Linux 5.0, which cannot look up a single entry.
func (l *localAddresses) currentMAC(gateway Gateway) string {
	entry := rtnetlink.Ndmsg{Family: uint8(ipaddr.Family(gateway.Address)), Index: uint32(gateway.Interface)} //nolint:gosec // small
	replies, err := l.conn.Execute(netlink.Message{
		Header: netlink.Header{Type: unix.RTM_GETNEIGH, Flags: netlink.Request},
		Data:   slices.Concat(entry.Serialize(), nl.NewRtAttr(unix.NDA_DST, gateway.Address.AsSlice()).Serialize()),
	})
	if err != nil || len(replies) == 0 || len(replies[0].Data) < unix.SizeofNdMsg {
		return ""
	}
	found, err := rtnetlink.NeighDeserialize(replies[0].Data)
	if err != nil {
		return ""
	}
	return string(found.HardwareAddr)
}
