package traffic

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// The labs test the Watcher against the kernel: TestProgressOfClientsOutranksLostProbes.

func encode(c connection) []byte {
	message, info := make([]byte, messageSize), make([]byte, unix.SizeofRtAttr+bytesAckedOffset+8)
	if message[0] = unix.AF_INET6; c.local.Is4() {
		message[0] = unix.AF_INET
	}
	copy(message[8:], c.local.AsSlice())
	copy(message[24:], c.remote.AsSlice())
	binary.NativeEndian.PutUint64(message[44:], c.cookie)
	binary.NativeEndian.PutUint16(info, uint16(len(info)))
	binary.NativeEndian.PutUint16(info[2:], netlink.INET_DIAG_INFO)
	binary.NativeEndian.PutUint64(info[unix.SizeofRtAttr+bytesAckedOffset:], c.acked)
	unaligned := binary.NativeEndian.AppendUint16(nil, unix.SizeofRtAttr+1)
	return slices.Concat(message, unaligned, make([]byte, 6), info)
}

func FuzzParseConnection(f *testing.F) {
	for _, pair := range [][2]string{{"192.0.2.1", "192.0.2.2"}, {"2001:db8::1", "2001:db8::2"}, {"::ffff:192.0.2.1", "::ffff:192.0.2.2"}} {
		want := connection{netip.MustParseAddr(pair[0]), netip.MustParseAddr(pair[1]), 7, 1 << 40}
		message := encode(want)
		want.local, want.remote = want.local.Unmap(), want.remote.Unmap()
		if got, ok := parseConnection(message); !ok || got != want {
			f.Errorf("%+v is read as %+v, %v", want, got, ok)
		}
		if _, ok := parseConnection(message[:len(message)-1]); ok {
			f.Error("a truncated message is accepted")
		}
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		if c, ok := parseConnection(message); ok {
			if again, _ := parseConnection(encode(c)); again != c && c.local.Is4() == c.remote.Is4() {
				t.Errorf("%+v is read back as %+v", c, again)
			}
		}
	})
}
