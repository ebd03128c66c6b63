package forward

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"syscall"

	"github.com/google/nftables"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

const (
	transactionBufferSize = 32 << 20 // a transaction is one datagram

	// ownedTable is NFT_TABLE_F_OWNER and NFT_TABLE_F_PERSIST (Linux 6.9). Other programs can neither change
	// nor flush such a table while the socket that made it is open, and it stays when that is closed.
	ownedTable = 0x2 | 0x4
)

// session commits nftables transactions over one socket. The library cannot set a table's flags, so it only encodes them.
type session struct {
	socket int
	open   bool
}

// commit applies what build queues, all or nothing. The tables that it adds get tableFlags.
func (s *session) commit(tableFlags uint32, build func(*nftables.Conn) error) error {
	batch, err := encodeTransaction(tableFlags, build)
	if err != nil || batch == nil {
		return err
	}
	if !s.open {
		if s.socket, err = unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_NETFILTER); err != nil {
			return err
		}
		s.open = true
		_ = unix.SetsockoptInt(s.socket, unix.SOL_NETLINK, unix.NETLINK_CAP_ACK, 1)
		if unix.SetsockoptInt(s.socket, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, transactionBufferSize) != nil { // in a user namespace
			_ = unix.SetsockoptInt(s.socket, unix.SOL_SOCKET, unix.SO_SNDBUF, transactionBufferSize)
		}
	}
	if err := unix.Sendto(s.socket, batch, 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK}); err != nil {
		return err
	}
	return s.firstError()
}

func encodeTransaction(tableFlags uint32, build func(*nftables.Conn) error) (batch []byte, err error) {
	conn := &nftables.Conn{TestDial: func(messages []netlink.Message) ([]netlink.Message, error) {
		for _, m := range messages {
			if m.Header.Type == unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_NEWTABLE { // the flags are its last attribute
				m.Data = binary.BigEndian.AppendUint32(slices.Clone(m.Data[:len(m.Data)-4]), tableFlags)
			}
			m.Header.Flags &^= netlink.Acknowledge | netlink.Echo
			encoded, marshalErr := m.MarshalBinary()
			batch = append(batch, encoded...)
			err = errors.Join(err, marshalErr)
		}
		return nil, nil
	}}
	if buildErr := build(conn); buildErr != nil {
		return nil, buildErr
	}
	flushErr := conn.Flush()
	return batch, errors.Join(err, flushErr)
}

// firstError reads all replies to a transaction and returns the first error; the later errors follow from it. The kernel
// replies only to errors, and has queued those replies when the send returns.
func (s *session) firstError() (first error) {
	buffer := make([]byte, 1<<16)
	for overflowed := error(nil); ; {
		n, _, err := unix.Recvfrom(s.socket, buffer, unix.MSG_DONTWAIT)
		switch {
		case errors.Is(err, unix.EAGAIN):
			return cmp.Or(first, overflowed)
		case errors.Is(err, unix.ENOBUFS):
			overflowed = err
			continue
		case err != nil:
			return err
		}
		replies, _ := syscall.ParseNetlinkMessage(buffer[:n]) //nolint:errcheck // the kernel's are well-formed
		for _, reply := range replies {
			if reply.Header.Type == unix.NLMSG_ERROR && len(reply.Data) >= 4 && first == nil {
				if code := int32(binary.NativeEndian.Uint32(reply.Data)); code != 0 {
					first = unix.Errno(-code)
				}
			}
		}
	}
}

// supportsOwnership reports whether the kernel accepts the flags of ownedTable. It tries them on a table that is deleted
// in the same transaction.
func (s *session) supportsOwnership() bool {
	return s.commit(ownedTable, func(conn *nftables.Conn) error {
		conn.DelTable(conn.AddTable(&nftables.Table{Name: Table + "-test", Family: nftables.TableFamilyIPv4}))
		return nil
	}) == nil
}

func (s *session) close() {
	if s.open {
		unix.Close(s.socket)
		s.open = false
	}
}
