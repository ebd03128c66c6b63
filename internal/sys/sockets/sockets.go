// Package sockets lists, watches and resets the TCP and UDP sockets of this network namespace, through sock_diag(7).
package sockets

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// States is a set of TCP states.
type States uint32

// The states of interest. An unconnected UDP socket is Bound.
const (
	Listening   States = 1 << netlink.TCP_LISTEN
	Bound       States = 1 << netlink.TCP_CLOSE
	Opening     States = 1 << netlink.TCP_SYN_RECV
	Closing     States = 1<<netlink.TCP_LAST_ACK | 1<<netlink.TCP_CLOSING
	Closed      States = 1 << netlink.TCP_TIME_WAIT
	CloseWait   States = 1 << netlink.TCP_CLOSE_WAIT
	FinWait2    States = 1 << netlink.TCP_FIN_WAIT2
	Established States = 1 << netlink.TCP_ESTABLISHED
	Connected   States = Established | CloseWait | 1<<netlink.TCP_FIN_WAIT1 | FinWait2
)

// Socket is one end of a connection, or a listener.
type Socket struct {
	Local, Remote netip.AddrPort // IPv4 addresses are unmapped
	State         States
	Retransmits   int
	Interface     int  // the index of the device that it is bound to, such as a VRF; 0 for none
	IPv6Only      bool // a listener on :: that takes no IPv4 clients
	QueueFull     bool // a TCP listener whose accept queue is full
	Owned         bool // a process has accepted the connection, and has not closed it
	HasTimer      bool // a timer runs, such as that of the keepalives or of a retransmission
	Unread        int  // bytes, or the connections in a listener's accept queue
	Backlog       int  // of a listener

	Owner  uint32 // the user ID of the process that has made or accepted it, if it is Owned
	Cgroup uint64 // the control group of the process that made the socket or its listener; 0 before Linux 5.7

	SinceSent, SinceReceived time.Duration // time since the last data; only SearchTCP sets them

	family     byte
	extensions byte // of a request: the attributes that it asks for
	id         [idSize]byte
}

const (
	destroyMessage = 21                                // SOCK_DESTROY
	withTCPInfo    = 1 << (netlink.INET_DIAG_INFO - 1) // the extension that asks for struct tcp_info
)

// MissingModuleError names a kernel module that could not be loaded.
type MissingModuleError string

func (m MissingModuleError) Error() string {
	return "the kernel module " + string(m) + " is not loaded"
}

// EachTCP calls visit for each TCP socket that is in one of the states.
func EachTCP(states States, visit func(Socket)) error { return each(unix.IPPROTO_TCP, states, visit) }

// EachUDP calls visit for each UDP socket that is bound but not connected.
func EachUDP(visit func(Socket)) error { return each(unix.IPPROTO_UDP, Bound, visit) }

func each(protocol byte, states States, visit func(Socket)) error {
	err := searchSockets(protocol, Socket{State: states}, func(s Socket) bool {
		visit(s)
		return true
	})
	if errors.Is(err, unix.ENOENT) {
		if protocol == unix.IPPROTO_UDP {
			return MissingModuleError("udp_diag")
		}
		return MissingModuleError("tcp_diag")
	}
	return err
}

// Accepts reports whether a listener takes the packets for some address of a prefix.
func (s Socket) Accepts(prefix netip.Prefix) bool {
	local := s.Local.Addr()
	dualStack := local.Is6() && !s.IPv6Only
	return prefix.Contains(local) || (local.IsUnspecified() && (local.Is4() == prefix.Addr().Is4() || dualStack))
}

// Cookie returns the number by which the kernel identifies the socket. No later socket gets the same one.
func (s Socket) Cookie() uint64 { return binary.NativeEndian.Uint64(s.id[idSize-8:]) }

// Reset aborts a TCP connection, so that both ends get an error. It needs CAP_NET_ADMIN, and fails
// with EOPNOTSUPP without CONFIG_INET_DIAG_DESTROY. A connection that has ended is no error.
func (s Socket) Reset() error {
	_, err := newRequest(destroyMessage, unix.NLM_F_ACK, unix.IPPROTO_TCP, s).Execute(unix.NETLINK_INET_DIAG, 0)
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("resetting the connection of %s to %s: %w", s.Remote, s.Local, err)
	}
	return nil
}

// CanReset reports whether the kernel supports Reset, by resetting a connection that does not exist. It returns true
// even if the caller lacks CAP_NET_ADMIN.
func CanReset() bool { return !errors.Is(Socket{family: unix.AF_INET}.Reset(), unix.EOPNOTSUPP) }

func newRequest(message, flags int, protocol byte, s Socket) *nl.NetlinkRequest {
	request := nl.NewNetlinkRequest(message, flags)
	request.AddRawData(append(binary.NativeEndian.AppendUint32([]byte{s.family, protocol, s.extensions, 0}, uint32(s.State)), s.id[:]...))
	return request
}
