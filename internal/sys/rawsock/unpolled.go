package rawsock

import (
	"encoding/binary"
	"unsafe" //nolint:depguard // x/sys has no raw form of these calls

	"golang.org/x/sys/unix"
)

// Descriptor is a socket that is used without waiting. If Go's poller does not know it, what arrives there wakes nothing.
type Descriptor int

// Read returns the size of the next datagram, or fails with EAGAIN.
func (d Descriptor) Read(payload []byte) (int, error) {
	header := message(new(unix.Iovec), payload, nil, nil, 0)
	size, _, errno := unix.RawSyscall(unix.SYS_RECVMSG, uintptr(d), uintptr(unsafe.Pointer(&header)), unix.MSG_DONTWAIT)
	if errno != 0 {
		return 0, errno
	}
	return int(size), nil
}

// Write sends a datagram to the socket's peer. For netlink that is the kernel, which then must not have to wait for a lock.
func (d Descriptor) Write(payload []byte) error { return d.send(nil, 0, payload, nil) }

// SendOnLink sends a packet through a packet socket of the type SOCK_DGRAM. The protocol is an EtherType.
func (d Descriptor) SendOnLink(ifindex int, hardwareAddress string, protocol uint16, packet []byte) error {
	// This is struct sockaddr_ll with room for any hardware address. The kernel refuses one that is shorter than the
	// device's, and the usual 8 bytes hold neither that of an IPv6 tunnel nor that of InfiniBand.
	var link struct {
		Family   uint16
		Protocol [2]byte
		Ifindex  int32
		Hatype   uint16
		Pkttype  uint8
		Halen    uint8
		Addr     [32]byte
	}
	link.Family = unix.AF_PACKET
	link.Ifindex = int32(ifindex)                           //nolint:gosec // small
	link.Halen = uint8(copy(link.Addr[:], hardwareAddress)) //nolint:gosec // small
	binary.BigEndian.PutUint16(link.Protocol[:], protocol)
	return d.send(unsafe.Pointer(&link), unsafe.Sizeof(link), packet, nil)
}

func (d Descriptor) send(address unsafe.Pointer, addressSize uintptr, payload, control []byte) error {
	header := message(new(unix.Iovec), payload, control, address, addressSize)
	if _, _, errno := unix.RawSyscall(unix.SYS_SENDMSG, uintptr(d), uintptr(unsafe.Pointer(&header)), unix.MSG_DONTWAIT); errno != 0 {
		return errno
	}
	return nil
}
