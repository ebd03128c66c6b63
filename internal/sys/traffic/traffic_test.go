package traffic

import (
	"encoding/binary"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// The labs test the Watcher against the kernel: TestProgressOfClientsOutranksLostProbes.

func TestFirstResultComesPromptlyAfterSlowDumps(t *testing.T) {
	const slow = 400 * time.Millisecond
	for name, tt := range map[string]struct {
		dumpTime, after time.Duration
		bytesPerDump    uint64
		served, idle    int
	}{
		"served":         {0, interval, 1, 1, 0},
		"idle":           {0, idleAfter, 0, 0, 1},
		"served, slowly": {slow, 2*slow + interval, 1, 1, 0},
		"idle, slowly":   {slow, 3*slow + 2*interval, 0, 0, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, client, began := NewWatcher(slog.New(slog.DiscardHandler)), connection{cookie: 7}, time.Now()
			w.dump = func(vips []netip.Prefix, visit func(netip.Prefix, connection)) error {
				<-time.After(tt.dumpTime)
				client.acked += tt.bytesPerDump
				visit(vips[0], client)
				return nil
			}
			w.Watch(map[netip.Prefix]bool{netip.MustParsePrefix("192.0.2.1/32"): true})
			<-w.wake              // as if Run had been waiting
			go w.Run(t.Context()) //nolint:errcheck // always nil
			<-w.Changed()
			if served, idle := w.Collect(); len(served) != tt.served || len(idle) != tt.idle || time.Since(began) != tt.after {
				t.Errorf("%s: served %v and idle %v after %v, want %+v", name, served, idle, time.Since(began), tt)
			}
		})
	}
}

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
