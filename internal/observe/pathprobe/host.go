package pathprobe

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/conntrack"
	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/ippacket"
	"rhid/internal/sys/rawsock"
	"rhid/internal/sys/vrf"
)

// Host is the Network of this machine. It needs CAP_NET_RAW and CAP_NET_ADMIN.
//
// Probes leave through a packet socket, because the kernel would deliver one to a local VIP
// without asking the router. They arrive on UDP sockets, behind the host's firewall. Only this node's
// own path probes are read from the packet socket, because the kernel or a reverse-path filter drops them for their
// local source address. The answers to service probes are read there too, because they belong to no socket.
// Connection tracking is told about each probe, so that the firewall does not log its answer as invalid.
type Host struct {
	address  netip.Addr // the node address
	port     uint16
	vrf      vrf.Device     // of the VIPs and the routers
	udp      []*net.UDPConn // one for each address family in that VRF, and in the node address's VRF
	sender   *net.UDPConn   // the UDP socket for the node address
	packet   *os.File       // sends all probes, and receives IPv4
	packet6  *os.File       // receives IPv6
	netlink  *netlink.Handle
	local    *localAddresses
	replies  conntrack.Replies
	redirect atomic.Pointer[Redirect]

	alsoDeliver func(ServicePacket) // see RoutedSender.Listen; may be nil
}

// receiveBuffer holds the bursts of all peers during a sweep.
const receiveBuffer = 2 << 20

// Open binds the probe port on every address, so that it covers each VIP.
func Open(node string, address netip.AddrPort, in vrf.Name) (*Host, error) {
	device, err := in.Find()
	if err != nil {
		return nil, err
	}
	h := &Host{address: address.Addr().Unmap(), port: address.Port(), vrf: device}
	if err := h.open(idOf(node)); err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

func (h *Host) open(self nodeID) (err error) {
	if h.packet, err = openPacketSocket(unix.ETH_P_IP, ipv4Filter(h.port, self)); err == nil {
		h.packet6, err = openPacketSocket(unix.ETH_P_IPV6, ipv6Filter(h.port, self))
	}
	if err != nil {
		return fmt.Errorf("opening a packet socket (it needs CAP_NET_RAW): %w", err)
	}
	if err := h.listen(); err != nil {
		return err
	}
	if h.netlink, err = netlink.NewHandle(unix.NETLINK_ROUTE); err == nil {
		h.local, err = openLocalAddresses(h.vrf.Index)
	}
	if err != nil {
		return fmt.Errorf("opening the routing tables: %w", err)
	}
	return nil
}

// Close releases the sockets. Receive must have returned.
func (h *Host) Close() {
	h.closeSockets()
	if h.local != nil {
		h.local.close()
		h.local = nil
	}
	h.replies.Close()
	if h.netlink != nil {
		h.netlink.Close()
	}
}

func (h *Host) closeSockets() {
	h.packet.Close()
	h.packet6.Close()
	for _, conn := range h.udp {
		conn.Close()
	}
}

func (h *Host) listen() error {
	own := vrf.ReadLayout().OfAddress(h.address, "")
	for _, in := range slices.Compact([]vrf.Name{own, h.vrf.Name}) {
		for _, ipv4 := range []bool{true, false} {
			conn, err := listenUDP(ipv4, h.port, in, own != h.vrf.Name)
			if errors.Is(err, unix.EAFNOSUPPORT) && h.address.Is4() { // a host without IPv6
				continue
			}
			if err != nil {
				return err
			}
			h.udp = append(h.udp, conn)
			if in == own && ipv4 == h.address.Is4() {
				h.sender = conn
			}
		}
	}
	return nil
}

// listenUDP binds the probe port in a VRF. It shares the port if another VRF needs it
// too, because a socket of the default VRF would otherwise block the port in every VRF.
func listenUDP(ipv4 bool, port uint16, in vrf.Name, shared bool) (*net.UDPConn, error) {
	network := "udp6"
	level := unix.SOL_IPV6
	destinationOption := unix.IPV6_RECVORIGDSTADDR
	if ipv4 {
		network = "udp4"
		level = unix.SOL_IP
		destinationOption = unix.IP_RECVORIGDSTADDR
	}
	lc := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return rawsock.Control(raw, func(fd int) error {
			growReceiveBuffer(fd)
			if err := errors.Join(in.Bind(fd), unix.SetsockoptInt(fd, level, destinationOption, 1)); err != nil || !shared {
				return err
			}
			return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
		})
	}}
	conn, err := lc.ListenPacket(context.Background(), network, fmt.Sprint(":", port))
	udp, _ := conn.(*net.UDPConn) // nil after an error
	return udp, err
}

func growReceiveBuffer(fd int) {
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, receiveBuffer) // If this fails, the smaller buffer only costs retries.
}

// openPacketSocket opens a filtered packet socket. It attaches the filter before binding, so that no client traffic is ever queued.
func openPacketSocket(protocol uint16, filter []capture.Pattern) (*os.File, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	file := os.NewFile(uintptr(fd), "probes")
	growReceiveBuffer(fd)
	if err := capture.Attach(fd, filter...); err != nil {
		return file, err
	}
	return file, unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: networkOrder(protocol)})
}

// Send implements Network.
func (h *Host) Send(to netip.Addr, payload []byte) error {
	source := unix.PktInfo6(&unix.Inet6Pktinfo{Addr: h.address.As16()})
	if h.address.Is4() {
		source = unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: h.address.As4()})
	}
	// A full send buffer, as behind an unresolved next hop, must drop the datagram and not block.
	return rawsock.Send(h.sender, netip.AddrPortFrom(to, h.port), payload, source)
}

// SendVia implements Network.
func (h *Host) SendVia(gateway Gateway, to netip.Addr, payload []byte) error {
	from := netip.AddrPortFrom(gateway.Source, cmp.Or(gateway.SourcePort, h.port))
	h.replies.Expect(unix.IPPROTO_UDP, conntrack.Flow{From: from, To: netip.AddrPortFrom(to, h.port)})
	if gateway.Fallback && gateway.MAC != "" { // Without a virtual MAC address, VRRP changes the gateway's at every failover.
		gateway.MAC = cmp.Or(h.local.currentMAC(gateway), gateway.MAC)
	}
	return h.sendPacket(gateway, to, buildPacket(from.Addr(), to, from.Port(), h.port, payload))
}

// SendService implements Network.
func (h *Host) SendService(gateway Gateway, packet ServicePacket) error {
	if packet.Kind == Request {
		h.expectAnswer(gateway.Source, packet)
	}
	return h.sendPacket(gateway, packet.Server, buildServicePacket(gateway.Source, packet))
}

func (h *Host) expectAnswer(source netip.Addr, request ServicePacket) {
	from := netip.AddrPortFrom(source, request.ClientPort)
	flow := conntrack.Flow{From: from, To: netip.AddrPortFrom(request.Server, cmp.Or(request.Port, request.ClientPort))}
	switch {
	case request.Port != 0:
		h.replies.Expect(unix.IPPROTO_TCP, flow)
	case request.Server.Is4():
		h.replies.Expect(unix.IPPROTO_ICMP, flow)
	default:
		h.replies.Expect(unix.IPPROTO_ICMPV6, flow)
	}
}

func (h *Host) sendPacket(gateway Gateway, to netip.Addr, packet []byte) error {
	var protocol uint16 = unix.ETH_P_IPV6
	if to.Is4() {
		protocol = unix.ETH_P_IP
	}
	return rawsock.SendOnLink(h.packet, gateway.Interface, gateway.MAC, protocol, packet)
}

// Redirect is an ICMP redirect that a router has sent to this host.
type Redirect struct {
	Router, Destination netip.Addr
	At                  time.Time
}

// LastRedirect returns the latest ICMP redirect, or nil if no router has sent any. A router that redirects this node's
// probes also tells the clients on its link to bypass it. Those clients then stay with the old node after a move.
func (h *Host) LastRedirect() *Redirect { return h.redirect.Load() }

const readSize = 128

// Receive implements Network.
func (h *Host) Receive(ctx context.Context, to Receiver) {
	var readers sync.WaitGroup
	packet := func(d rawsock.Datagram) { h.deliverPacket(d.Payload, to) }
	udp := func(d rawsock.Datagram) { to.Deliver(destinationOf(d.Control), d.Payload) }
	readers.Go(func() { read(h.packet, packet) })
	readers.Go(func() { read(h.packet6, packet) })
	for _, conn := range h.udp {
		readers.Go(func() { read(conn, udp) })
	}
	<-ctx.Done()
	h.closeSockets()
	readers.Wait()
}

// read passes on a socket's datagrams until it is closed.
func read(socket syscall.Conn, deliver func(rawsock.Datagram)) {
	if reader, err := rawsock.NewReader(socket, readSize, readSize); err == nil {
		for d, open := reader.Read(); open; d, open = reader.Read() {
			deliver(d)
		}
	}
}

func (h *Host) deliverPacket(data []byte, receiver Receiver) {
	if packet, ok := parseServicePacket(data); ok {
		receiver.DeliverService(packet)
		if h.alsoDeliver != nil {
			h.alsoDeliver(packet)
		}
	} else if router, destination, ok := parseRedirect(data); ok {
		h.redirect.Store(&Redirect{Router: router, Destination: destination, At: time.Now()})
	} else if to, payload, ok := parseProbe(data); ok && h.local.contains(to) {
		// This node's own path probe counts only while the VIP is local, as another node's path probe would.
		receiver.Deliver(to, payload)
	}
}

func destinationOf(control []byte) netip.Addr {
	messages, err := unix.ParseSocketControlMessage(control)
	if err != nil || len(messages) == 0 {
		return netip.Addr{}
	}
	destination, _ := unix.ParseOrigDstAddr(&messages[0]) // nil on an error
	return ipaddr.OfSocket(destination).Addr()
}

func networkOrder(v uint16) uint16 { return binary.NativeEndian.Uint16(ippacket.Words(v)) }
