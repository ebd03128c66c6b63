package sockets

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/nlattr"
)

// Constants from linux/inet_diag.h and linux/tcp.h that x/sys/unix lacks.
const (
	idSize           = 48  // struct inet_diag_sockid
	messageSize      = 72  // struct inet_diag_msg
	infoSize         = 216 // struct tcp_info of Linux 4.19
	lastDataSent     = 44  // in struct tcp_info
	lastDataReceived = 52
	cgroupAttribute  = 21 // INET_DIAG_CGROUP_ID
	timerRetransmit  = 1  // a value of idiag_timer
)

// diagMessage is a struct inet_diag_msg with the attributes that follow it. Its methods need at least messageSize bytes.
type diagMessage []byte

func (m diagMessage) family() byte           { return m[0] }
func (m diagMessage) state() byte            { return m[1] }
func (m diagMessage) timer() byte            { return m[2] }
func (m diagMessage) timeouts() byte         { return m[3] }
func (m diagMessage) id() [idSize]byte       { return [idSize]byte(m[4:]) }
func (m diagMessage) local() netip.AddrPort  { return m.endpoint(m[4:], m[8:]) }
func (m diagMessage) remote() netip.AddrPort { return m.endpoint(m[6:], m[24:]) }
func (m diagMessage) interfaceIndex() uint32 { return binary.NativeEndian.Uint32(m[40:]) }
func (m diagMessage) cookie() uint64         { return binary.NativeEndian.Uint64(m[44:]) }
func (m diagMessage) timerMillis() uint32    { return binary.NativeEndian.Uint32(m[52:]) }
func (m diagMessage) receiveQueue() uint32   { return binary.NativeEndian.Uint32(m[56:]) }
func (m diagMessage) sendQueue() uint32      { return binary.NativeEndian.Uint32(m[60:]) }
func (m diagMessage) uid() uint32            { return binary.NativeEndian.Uint32(m[64:]) }
func (m diagMessage) inode() uint32          { return binary.NativeEndian.Uint32(m[68:]) }

func (m diagMessage) attribute(kind uint16) []byte { return nlattr.Find(m[messageSize:], kind) }

func (m diagMessage) endpoint(port, address []byte) netip.AddrPort {
	if m.family() == unix.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(address)), binary.BigEndian.Uint16(port))
	}
	return netip.AddrPortFrom(netip.AddrFrom16([16]byte(address)).Unmap(), binary.BigEndian.Uint16(port))
}

// parse reads the addresses, the state and the queues of a socket.
func parse(m diagMessage) (s Socket, ok bool) {
	if len(m) < messageSize {
		return s, false
	}
	s = Socket{family: m.family(), State: 1 << m.state(), Retransmits: int(m.timeouts()), id: m.id()}
	s.Local = m.local()
	s.Remote = m.remote()
	s.Interface = int(m.interfaceIndex())
	s.Owned = m.inode() != 0
	s.HasTimer = m.timer() != 0
	s.Owner = m.uid()
	s.Unread = int(m.receiveQueue())
	s.Backlog = int(m.sendQueue())
	s.QueueFull = s.State == Listening && s.Unread > s.Backlog
	v6Only := m.attribute(netlink.INET_DIAG_SKV6ONLY)
	s.IPv6Only = len(v6Only) > 0 && v6Only[0] != 0
	if cgroup := m.attribute(cgroupAttribute); len(cgroup) == 8 {
		s.Cgroup = binary.NativeEndian.Uint64(cgroup)
	}
	if info := m.attribute(netlink.INET_DIAG_INFO); len(info) >= lastDataReceived+4 {
		s.SinceSent = time.Duration(binary.NativeEndian.Uint32(info[lastDataSent:])) * time.Millisecond
		s.SinceReceived = time.Duration(binary.NativeEndian.Uint32(info[lastDataReceived:])) * time.Millisecond
	}
	return s, true
}

// Statistics are the counters of one TCP socket.
type Statistics struct {
	Cookie   uint64 // unique for the socket's lifetime
	State    uint8
	Timeouts uint8         // consecutive retransmission timeouts
	Waits    time.Duration // time since the unacknowledged segment was last sent; 0 if there is none
	RTT      time.Duration

	Retransmits uint32 // retransmitted segments, including SYNs
	SegsIn      uint32
	DataOut     uint32 // data segments sent, including retransmissions
	Acked       uint64 // bytes the other side acknowledged; SYN and FIN count as one each
	Sent        uint64 // bytes sent for the first time
	Received    uint64 // bytes received
}

var errShort = errors.New("the kernel's message is too short")

// parseStatistics reads the counters of a TCP socket, most of which are in its struct tcp_info.
func parseStatistics(m diagMessage) (Statistics, error) {
	if len(m) < messageSize {
		return Statistics{}, errShort
	}
	s := Statistics{State: m.state(), Timeouts: m.timeouts(), Cookie: m.cookie()}
	if m.family() != unix.AF_INET && m.family() != unix.AF_INET6 {
		return s, fmt.Errorf("the kernel's message is of address family %d", m.family())
	}
	info := m.attribute(netlink.INET_DIAG_INFO)
	if info == nil {
		return s, errShort
	}
	if len(info) < infoSize {
		return s, errors.New("this kernel reports too few TCP statistics; it must be Linux 4.19 or newer")
	}
	u32 := func(at int) uint32 { return binary.NativeEndian.Uint32(info[at:]) }
	u64 := func(at int) uint64 { return binary.NativeEndian.Uint64(info[at:]) }
	s.RTT = time.Duration(u32(68)) * time.Microsecond
	if m.timer() == timerRetransmit { // the timer counts down from the timeout
		timeout := time.Duration(u32(8)) * time.Microsecond
		s.Waits = max(0, timeout-time.Duration(m.timerMillis())*time.Millisecond)
	}
	s.Retransmits = u32(100)
	s.SegsIn = u32(140)
	s.DataOut = u32(156)
	s.Acked = u64(120)
	s.Received = u64(128)
	sent := u64(200)
	retransmitted := u64(208)
	if sent > retransmitted {
		s.Sent = sent - retransmitted
	}
	return s, nil
}
