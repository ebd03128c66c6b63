package tcpwatch

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
)

// message builds the kernel's sock_diag message for one socket.
func message(remote netip.AddrPort, state byte, cookie uint64, fill func(info []byte)) []byte {
	b := make([]byte, messageSize+unix.SizeofRtAttr+infoSize)
	b[0] = byte(ipaddr.Family(remote.Addr()))
	b[1] = state
	b[2] = timerRetransmit
	binary.NativeEndian.PutUint32(b[52:], 700)
	binary.BigEndian.PutUint16(b[6:], remote.Port())
	copy(b[24:40], remote.Addr().AsSlice())
	binary.NativeEndian.PutUint64(b[44:], cookie)
	binary.NativeEndian.PutUint16(b[messageSize:], unix.SizeofRtAttr+infoSize)
	binary.NativeEndian.PutUint16(b[messageSize+2:], netlink.INET_DIAG_INFO)
	if fill != nil {
		fill(b[messageSize+unix.SizeofRtAttr:])
	}
	return b
}

func TestParse(t *testing.T) {
	for _, text := range []string{"10.9.1.1:9100", "[fd00::1]:9100"} {
		remote := netip.MustParseAddrPort(text)
		got, err := parse(message(remote, netlink.TCP_ESTABLISHED, 1<<40+7, func(info []byte) {
			for at, v := range map[int]uint32{8: 1_000_000, 68: 1500, 100: 3, 140: 9, 156: 12} {
				binary.NativeEndian.PutUint32(info[at:], v)
			}
			for at, v := range map[int]uint64{120: 102, 128: 400, 200: 130, 208: 30} {
				binary.NativeEndian.PutUint64(info[at:], v)
			}
		}))
		want := Socket{
			Cookie: 1<<40 + 7, State: netlink.TCP_ESTABLISHED, Waits: 300 * time.Millisecond, RTT: 1500 * time.Microsecond,
			Retransmits: 3, SegsIn: 9, DataOut: 12, Acked: 102, Sent: 100, Received: 400,
		}
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Errorf("%s: %v (-want +got):\n%s", text, err, d)
		}
	}
}

// The short tcp_info of an old kernel is distinguished from a truncated message.
func TestParseRefuses(t *testing.T) {
	whole := message(netip.MustParseAddrPort("10.9.1.1:9100"), netlink.TCP_ESTABLISHED, 1, nil)
	for n := range len(whole) {
		if _, err := parse(whole[:n]); err == nil {
			t.Fatalf("%d bytes of %d were taken", n, len(whole))
		}
	}
	old := append([]byte(nil), whole[:len(whole)-8]...)
	binary.NativeEndian.PutUint16(old[messageSize:], unix.SizeofRtAttr+infoSize-8)
	if _, err := parse(old); err == nil || errors.Is(err, errShort) {
		t.Errorf("an old kernel's message: %v", err)
	}
}

func TestEnded(t *testing.T) {
	tests := []struct {
		name string
		s    Socket
		want Seen
	}{
		{"nothing came", Socket{}, Seen{Unanswered: 1}},
		{"reset of the SYN", Socket{SegsIn: 1}, Seen{Refused: 1}},
		{"answered", Socket{Acked: 12, Sent: 10, SegsIn: 5, Received: 100}, Seen{Good: 1}},
		{"answered, then reset", Socket{Acked: 11, Sent: 10, SegsIn: 5, Received: 100}, Seen{Good: 1}},
		{"one-way, ended in order", Socket{Acked: 12, Sent: 10, SegsIn: 4}, Seen{Good: 1}},
		{"closed without data", Socket{Acked: 2, SegsIn: 3}, Seen{Good: 1}},
		{"reset after the request", Socket{Acked: 11, Sent: 10, SegsIn: 3}, Seen{Reset: 1}},
		{"reset with the request under way", Socket{Acked: 1, Sent: 10, SegsIn: 2}, Seen{Reset: 1}},
		{"reset at once", Socket{Acked: 1, SegsIn: 2}, Seen{Reset: 1}},
		{"aborted here", Socket{Acked: 1, SegsIn: 1}, Seen{}},
	}
	for _, tt := range tests {
		var got Seen
		if got.ended(&tt.s); got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

// A connection is counted once, however often it is seen. Connections older than the watch are not
// counted.
func TestWatcherCounts(t *testing.T) {
	now := time.Now()
	w := &Sockets{known: map[uint64]known{}}
	w.see(Socket{Cookie: 1, State: netlink.TCP_ESTABLISHED, Received: 50, DataOut: 100, Retransmits: 9}, now) // older than the watch
	w.begun = true
	w.seen = Seen{}
	w.see(Socket{Cookie: 1, State: netlink.TCP_ESTABLISHED, Received: 60, DataOut: 110, Retransmits: 10}, now)
	w.see(Socket{Cookie: 2, State: netlink.TCP_SYN_SENT}, now)
	w.see(Socket{Cookie: 2, State: netlink.TCP_SYN_SENT, Timeouts: 1, Retransmits: 1}, now)
	w.see(Socket{Cookie: 2, State: netlink.TCP_SYN_SENT, Timeouts: 2, Retransmits: 2}, now)
	w.see(Socket{Cookie: 3, State: netlink.TCP_ESTABLISHED}, now)
	w.see(Socket{Cookie: 3, State: netlink.TCP_ESTABLISHED, Received: 1, DataOut: 1}, now)
	w.end(Socket{Cookie: 3, Acked: 2, Sent: 1, SegsIn: 3, Received: 1, DataOut: 2})
	w.end(Socket{Cookie: 2, Retransmits: 3})
	w.end(Socket{Cookie: 1, Acked: 200, Received: 70, DataOut: 111, Retransmits: 10})
	w.end(Socket{Cookie: 4, SegsIn: 1})
	w.see(Socket{Cookie: 5, State: netlink.TCP_SYN_SENT, Waits: synTimeout - 1}, now)
	w.see(Socket{Cookie: 6, State: netlink.TCP_SYN_SENT, Waits: synTimeout}, now)
	w.see(Socket{Cookie: 5, State: netlink.TCP_ESTABLISHED, Received: 1}, now)
	w.end(Socket{Cookie: 5, Acked: 2, SegsIn: 1, Received: 1})
	w.end(Socket{Cookie: 6})
	want := Seen{Good: 2, Unanswered: 2, Refused: 1, Segments: 13, Retransmits: 4}
	if w.seen != want || len(w.known) != 0 {
		t.Errorf("%+v, %d known; want %+v", w.seen, len(w.known), want)
	}
	w.see(Socket{Cookie: 5, State: netlink.TCP_ESTABLISHED}, now)
	w.forget(now.Add(forgetAfter + 1))
	if len(w.known) != 0 {
		t.Error("a connection that was in no dump for long is remembered")
	}
	for c := range uint64(maxKnown + 10) {
		w.see(Socket{Cookie: c, State: netlink.TCP_ESTABLISHED}, now)
	}
	if len(w.known) != maxKnown {
		t.Errorf("%d connections are remembered", len(w.known))
	}
}

func FuzzMessages(f *testing.F) {
	for _, text := range []string{"10.9.1.1:9100", "[fd00::1]:9100"} {
		f.Add(message(netip.MustParseAddrPort(text), netlink.TCP_SYN_SENT, 7, nil))
	}
	f.Add([]byte{})
	f.Add(append(make([]byte, messageSize), 7, 0, 9, 0, 1, 2, 3)) // without the padding
	f.Add(append([]byte{unix.AF_INET, 1}, append(make([]byte, messageSize-2), 7, 0, 9, 0, 1, 2, 3)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		w := &Sockets{known: map[uint64]known{}, begun: true}
		s, err := parse(b)
		if err == nil {
			w.see(s, time.Unix(1, 0))
			w.end(s)
		}
		if n := w.seen.Good + w.seen.Bad(); n > 1 || (err != nil && n > 0) {
			t.Errorf("%+v of %d bytes", w.seen, len(b))
		}
	})
}
