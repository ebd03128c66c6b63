package lanwatch

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/rawsock"
)

const (
	readSize   = 128
	maxAnswers = 8192 // that are read from a socket in one round, so that a flood cannot keep the round from ending
)

// sockets has a packet socket for each EtherType that could be opened. Such a socket needs no rule in the host's firewall.
type sockets map[uint16]int

// answer says that a host claims an address.
type answer struct {
	address netip.Addr
	link    int
	sender  net.HardwareAddr // of the frame
	mac     net.HardwareAddr // to which clients are told to send. A VRRP router may have its virtual MAC address only here.
}

func openSockets() (sockets, error) {
	var reply, advertised capture.Pattern
	reply.Must(bpf.JumpEqual, uint32(arpReply[1]), bpf.LoadAbsolute{Off: uint32(len(arpHeader)), Size: 2})
	advertised.Must(bpf.JumpEqual, unix.IPPROTO_ICMPV6, bpf.LoadAbsolute{Off: nextHeaderOffset, Size: 1})
	advertised.Must(bpf.JumpEqual, advertisement, bpf.LoadAbsolute{Off: ipv6HeaderSize, Size: 1})
	s := sockets{}
	return s, errors.Join(s.open(unix.ETH_P_ARP, reply.Pass(readSize)), s.open(unix.ETH_P_IPV6, advertised.Pass(readSize)))
}

// open attaches the filter before it binds the socket, so that no client traffic is ever queued.
func (s sockets) open(etherType uint16, filter capture.Pattern) error {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	s[etherType] = fd
	if err := capture.Attach(fd, filter); err != nil {
		return err
	}
	return unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, etherType))})
}

func (s sockets) close() {
	for _, fd := range s {
		unix.Close(fd)
	}
}

func (s sockets) request(from hostnet.LANAddress, target netip.Addr) {
	var etherType uint16 = unix.ETH_P_IPV6
	if target.Is4() {
		etherType = unix.ETH_P_ARP
	}
	if fd, isOpen := s[etherType]; isOpen {
		packet, to := buildRequest(from.MAC, from.Prefix.Addr(), target)
		_ = rawsock.Descriptor(fd).SendOnLink(from.Link, string(to), etherType, packet) //nolint:errcheck // it counts as unanswered
	}
}

// receive returns the answers that have arrived since the last call.
func (s sockets) receive() (answers []answer) {
	buffer := make([]byte, readSize)
	for _, fd := range s {
		for range maxAnswers {
			size, from, err := unix.Recvfrom(fd, buffer, 0)
			sender, isPacket := from.(*unix.SockaddrLinklayer)
			if err != nil || !isPacket {
				break
			}
			if a, ok := parseAnswer(buffer[:size]); ok {
				a.link = sender.Ifindex
				a.sender = slices.Clone(sender.Addr[:ethernetAddressLen])
				answers = append(answers, a)
			}
		}
	}
	return answers
}
