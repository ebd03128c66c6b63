package rawsock

import (
	"syscall"
	"unsafe" //nolint:depguard // x/sys has no raw form of these calls

	"golang.org/x/sys/unix"
)

// Batch receives datagrams and replies to them, several in a system call and without allocating. One goroutine uses it.
type Batch struct {
	conn          syscall.RawConn
	receive       func(fd uintptr) bool
	send          func(fd uintptr)
	slots         []slot
	in, out       []multiHeader
	read, replies int
}

// slot has the memory of one received datagram, and of one reply.
type slot struct {
	from                     unix.RawSockaddrAny
	inVector, outVector      unix.Iovec
	payload, control, answer []byte
}

// multiHeader is struct mmsghdr.
type multiHeader struct {
	header unix.Msghdr
	size   uint32
}

// NewBatch prepares for count datagrams at a time. See NewReader for the sizes.
func NewBatch(socket syscall.Conn, count, size, controlSize int) (*Batch, error) {
	conn, err := socket.SyscallConn()
	b := &Batch{conn: conn, slots: make([]slot, count), in: make([]multiHeader, count), out: make([]multiHeader, count), read: count}
	for i := range b.slots {
		b.slots[i] = slot{payload: make([]byte, size), control: make([]byte, controlSize), answer: make([]byte, size)}
	}
	b.receive = func(fd uintptr) (done bool) {
		var errno syscall.Errno
		b.read, errno = multiCall(unix.SYS_RECVMMSG, fd, b.in)
		return errno != unix.EAGAIN
	}
	b.send = func(fd uintptr) {
		for unsent := b.out[:b.replies]; len(unsent) > 0; {
			sent, _ := multiCall(unix.SYS_SENDMMSG, fd, unsent)
			unsent = unsent[max(sent, 1):]
		}
	}
	return b, err
}

func multiCall(call, fd uintptr, headers []multiHeader) (int, syscall.Errno) {
	n, _, errno := unix.RawSyscall6(call, fd, uintptr(unsafe.Pointer(&headers[0])), uintptr(len(headers)), unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), 0
}

// Read waits for datagrams, and returns their number. That is 0 after an error such as an
// ICMP message about an earlier packet. It reports false once the socket is closed.
func (b *Batch) Read() (count int, open bool) {
	for i := range b.read { // the kernel has changed only these
		s := &b.slots[i]
		b.in[i].header = message(&s.inVector, s.payload, s.control, unsafe.Pointer(&s.from), unix.SizeofSockaddrAny)
	}
	if b.conn.Read(b.receive) != nil {
		return 0, false
	}
	return b.read, true
}

// Datagram returns the datagram with index i from the last Read.
func (b *Batch) Datagram(i int) Datagram {
	s := &b.slots[i]
	in := &b.in[i]
	return Datagram{Payload: s.payload[:in.size], Control: s.control[:in.header.Controllen], From: addressOf(&s.from)}
}

// ReplyBuffer returns memory for the next Reply.
func (b *Batch) ReplyBuffer() []byte { return b.slots[b.replies].answer }

// Reply queues the reply to a datagram, at most one for each.
func (b *Batch) Reply(i int, payload, control []byte) {
	to := unsafe.Pointer(&b.slots[i].from)
	size := uintptr(b.in[i].header.Namelen)
	b.out[b.replies].header = message(&b.slots[b.replies].outVector, payload, control, to, size)
	b.replies++
}

// Flush sends the replies. It skips one that cannot be sent, so that an unreachable client does not delay the others.
func (b *Batch) Flush() {
	_ = b.conn.Control(b.send) // fails only on a closed socket
	b.replies = 0
}
