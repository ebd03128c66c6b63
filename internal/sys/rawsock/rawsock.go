// Package rawsock uses sockets without entering the Go scheduler.
//
// Every ordinary system call wakes the runtime's monitor thread, which then polls for a while. That is most of
// what a packet costs a process at rest. A call on a non-blocking socket returns at once, and needs no monitor.
package rawsock

import (
	"encoding/binary"
	"net/netip"
	"syscall"
	"unsafe" //nolint:depguard // x/sys has no raw form of these calls

	"golang.org/x/sys/unix"
)

// Datagram is a received datagram. Its slices are valid until the next Read.
type Datagram struct {
	Payload, Control []byte
	From             netip.AddrPort // without a zone; zero unless the socket is an IP socket
	Zone             int            // the interface of a link-local IPv6 sender; only a Reader sets it
}

// Reader reads one non-blocking socket from one goroutine.
type Reader struct {
	conn             syscall.RawConn
	payload, control []byte
	receive          func(fd uintptr) bool

	from   unix.RawSockaddrAny
	vector unix.Iovec
	header unix.Msghdr
	size   uintptr
	errno  syscall.Errno
}

// NewReader returns a reader of datagrams with up to size bytes, and up to controlSize bytes of control messages.
func NewReader(socket syscall.Conn, size, controlSize int) (*Reader, error) {
	conn, err := socket.SyscallConn()
	r := &Reader{conn: conn, payload: make([]byte, size), control: make([]byte, controlSize)}
	r.receive = func(fd uintptr) (done bool) {
		r.header = message(&r.vector, r.payload, r.control, unsafe.Pointer(&r.from), unix.SizeofSockaddrAny)
		r.size, _, r.errno = unix.RawSyscall(unix.SYS_RECVMSG, fd, uintptr(unsafe.Pointer(&r.header)), unix.MSG_DONTWAIT)
		return r.errno != unix.EAGAIN
	}
	return r, err
}

// Read waits for a datagram. It reports false once the socket is closed, and skips errors such as
// an ICMP message about an earlier packet.
func (r *Reader) Read() (Datagram, bool) {
	for r.conn.Read(r.receive) == nil {
		if r.errno == 0 {
			return r.datagram(), true
		}
	}
	return Datagram{}, false
}

// Poll returns the next datagram without waiting. It reports false if there is none, and after an error.
func (r *Reader) Poll() (Datagram, bool) {
	if r.conn.Control(func(fd uintptr) { r.receive(fd) }) != nil || r.errno != 0 {
		return Datagram{}, false
	}
	return r.datagram(), true
}

func (r *Reader) datagram() Datagram {
	d := Datagram{Payload: r.payload[:r.size], Control: r.control[:r.header.Controllen], From: addressOf(&r.from)}
	if r.from.Addr.Family == unix.AF_INET6 {
		d.Zone = int((*unix.RawSockaddrInet6)(unsafe.Pointer(&r.from)).Scope_id)
	}
	return d
}

// Address is an IP address and port in the kernel's form.
type Address struct {
	raw  unix.RawSockaddrInet6
	size uintptr
}

// NewAddress converts an address to the kernel's form. The argument zone is the index of the address's interface, or 0.
func NewAddress(to netip.AddrPort, zone uint32) Address {
	port := binary.NativeEndian.Uint16([]byte{byte(to.Port() >> 8), byte(to.Port())})
	a := Address{
		raw:  unix.RawSockaddrInet6{Family: unix.AF_INET6, Port: port, Addr: to.Addr().As16(), Scope_id: zone},
		size: unix.SizeofSockaddrInet6,
	}
	if to.Addr().Is4() {
		*(*unix.RawSockaddrInet4)(unsafe.Pointer(&a.raw)) = unix.RawSockaddrInet4{Family: unix.AF_INET, Port: port, Addr: to.Addr().As4()}
		a.size = unix.SizeofSockaddrInet4
	}
	return a
}

// Connect starts to connect a non-blocking socket. A repeated call returns the state of that attempt, as connect(2) does.
func Connect(fd int, to *Address) error {
	if _, _, errno := unix.RawSyscall(unix.SYS_CONNECT, uintptr(fd), uintptr(unsafe.Pointer(&to.raw)), to.size); errno != 0 {
		return errno
	}
	return nil
}

// Send sends a datagram with optional control messages. If the socket's buffer is full, it fails with EAGAIN.
// The address must have the socket's family, and its zone is ignored.
func Send(socket syscall.Conn, to netip.AddrPort, payload, control []byte) error {
	address := NewAddress(to, 0)
	return WithDescriptor(socket, func(fd int) error {
		return Descriptor(fd).send(unsafe.Pointer(&address.raw), address.size, payload, control)
	})
}

// SendOnLink is Send for a packet socket of the type SOCK_DGRAM. The protocol is an EtherType.
func SendOnLink(socket syscall.Conn, ifindex int, hardwareAddress string, protocol uint16, packet []byte) error {
	return WithDescriptor(socket, func(fd int) error { return Descriptor(fd).SendOnLink(ifindex, hardwareAddress, protocol, packet) })
}

func message(vector *unix.Iovec, payload, control []byte, address unsafe.Pointer, addressSize uintptr) unix.Msghdr {
	vector.Base = unsafe.SliceData(payload)
	vector.SetLen(len(payload))
	header := unix.Msghdr{Name: (*byte)(address), Namelen: uint32(addressSize), Iov: vector, Iovlen: 1, Control: unsafe.SliceData(control)}
	header.SetControllen(len(control))
	return header
}

func addressOf(raw *unix.RawSockaddrAny) netip.AddrPort {
	v4 := (*unix.RawSockaddrInet4)(unsafe.Pointer(raw))
	v6 := (*unix.RawSockaddrInet6)(unsafe.Pointer(raw))
	port := binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&v4.Port))[:]) // at the same offset in both
	switch raw.Addr.Family {
	case unix.AF_INET:
		return netip.AddrPortFrom(netip.AddrFrom4(v4.Addr), port)
	case unix.AF_INET6:
		return netip.AddrPortFrom(netip.AddrFrom16(v6.Addr), port)
	default:
		return netip.AddrPort{}
	}
}
