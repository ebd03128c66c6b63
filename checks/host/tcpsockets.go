package host

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// tcpSocket is a listener or a connection, from sock_diag(7).
type tcpSocket struct {
	local    netip.AddrPort // IPv4 addresses are unmapped
	state    uint8
	unread   int  // bytes, or the connections in a listener's accept queue
	backlog  int  // of a listener
	ipv6Only bool // a listener on :: that takes no IPv4 clients
	accepted bool // a process owns it

	sinceSent, sinceReceived time.Duration // of the last data
}

// Sizes and offsets from linux/inet_diag.h and linux/tcp.h.
const (
	diagRequestSize  = 56 // struct inet_diag_req_v2
	diagMessageSize  = 72 // struct inet_diag_msg
	lastDataSent     = 44 // in struct tcp_info
	lastDataReceived = 52
)

// eachTCPSocket visits the sockets in a set of states at a local port, or at any if it is 0, until
// visit returns false. The library would read a dump to its end, however long that takes.
func eachTCPSocket(states uint32, port uint16, visit func(tcpSocket) bool) error {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return fmt.Errorf("listing sockets: %w", os.NewSyscallError("socket", err))
	}
	defer unix.Close(fd)
	buf := make([]byte, 16<<10) // the kernel fills what the reader offers, and needs 8 KiB
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} {
		body := [diagRequestSize]byte{family, unix.IPPROTO_TCP, 1 << (netlink.INET_DIAG_INFO - 1)}
		binary.NativeEndian.PutUint32(body[4:], states)
		binary.BigEndian.PutUint16(body[8:], port)
		request := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP)
		request.AddRawData(body[:])
		if _, err := unix.Write(fd, request.Serialize()); err != nil {
			return fmt.Errorf("listing sockets: %w", os.NewSyscallError("write", err))
		}
		complete, err := readSocketDump(fd, buf, visit)
		if err != nil {
			return fmt.Errorf("listing sockets: %w", err)
		}
		if !complete {
			break
		}
	}
	return nil
}

// readSocketDump never waits: the kernel prepares each part of a dump within the call before.
func readSocketDump(fd int, buf []byte, visit func(tcpSocket) bool) (complete bool, err error) {
	for {
		n, _, err := unix.Recvfrom(fd, buf, unix.MSG_DONTWAIT)
		if err != nil {
			return false, os.NewSyscallError("recvfrom", err)
		}
		messages, err := syscall.ParseNetlinkMessage(buf[:n])
		if err != nil {
			return false, err
		}
		for _, m := range messages {
			if m.Header.Type == unix.NLMSG_DONE || m.Header.Type == unix.NLMSG_ERROR {
				return true, netlinkError(m.Data)
			}
			if socket, ok := parseTCPSocket(m.Data); ok && !visit(socket) {
				return false, nil
			}
		}
	}
}

// netlinkError decodes the negated errno that ends a dump.
func netlinkError(data []byte) error {
	if len(data) < 4 || binary.NativeEndian.Uint32(data) == 0 {
		return nil
	}
	return syscall.Errno(-binary.NativeEndian.Uint32(data))
}

func parseTCPSocket(message []byte) (s tcpSocket, ok bool) {
	if len(message) < diagMessageSize {
		return s, false
	}
	addr := netip.AddrFrom16([16]byte(message[8:])).Unmap()
	if message[0] == unix.AF_INET {
		addr = netip.AddrFrom4([4]byte(message[8:]))
	}
	number := binary.NativeEndian.Uint32
	s = tcpSocket{
		local: netip.AddrPortFrom(addr, binary.BigEndian.Uint16(message[4:])), state: message[1],
		unread: int(number(message[56:])), backlog: int(number(message[60:])), accepted: number(message[68:]) != 0,
	}
	for rest := message[diagMessageSize:]; len(rest) > unix.SizeofNlAttr; {
		length := min(max(int(binary.NativeEndian.Uint16(rest)), unix.SizeofNlAttr), len(rest))
		switch kind, value := binary.NativeEndian.Uint16(rest[2:]), rest[unix.SizeofNlAttr:length]; {
		case kind == netlink.INET_DIAG_SKV6ONLY && len(value) > 0:
			s.ipv6Only = value[0] != 0
		case kind == netlink.INET_DIAG_INFO && len(value) >= lastDataReceived+4:
			s.sinceSent = time.Duration(number(value[lastDataSent:])) * time.Millisecond
			s.sinceReceived = time.Duration(number(value[lastDataReceived:])) * time.Millisecond
		}
		rest = rest[min((length+3)&^3, len(rest)):]
	}
	return s, true
}
