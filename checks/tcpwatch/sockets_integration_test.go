//go:build integration

package tcpwatch

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks/checktest"
	"rhid/internal/test/lab"
)

// serve hands each connection to f, one after the other.
func serve(t *testing.T, addr string, f func(*net.TCPConn)) netip.AddrPort {
	t.Helper()
	at := checktest.Accept(t, "tcp", addr, func(c net.Conn) { f(c.(*net.TCPConn)) })
	return netip.MustParseAddrPort(at.String())
}

func reset(c *net.TCPConn) {
	_ = c.SetLinger(0)
	c.Close()
}

// httpGet makes one HTTP request on its own connection, with limit as the connect timeout.
func httpGet(to netip.AddrPort, limit time.Duration) error {
	d := net.Dialer{Timeout: limit, KeepAlive: -1}
	c, err := d.Dial("tcp", to.String())
	if err != nil {
		return err
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(30 * time.Second))
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\n\r\n"); err != nil {
		return err
	}
	_, err = io.ReadAll(c)
	return err
}

// abort is how HAProxy ends its own checks.
func abort(to netip.AddrPort) error {
	c, err := net.Dial("tcp", to.String())
	if err == nil {
		reset(c.(*net.TCPConn))
	}
	return err
}

// waitLimit bounds the operations that should finish.
const waitLimit = 30 * time.Second

// Both Sockets and Capture classify each outcome of a connection correctly, over both address families.
func TestOutcomes(t *testing.T) {
	for _, ip := range []string{"127.0.0.1", "::1"} {
		asked := 0
		third := func(c *net.TCPConn) {
			defer c.Close()
			if _, err := c.Read(make([]byte, 100)); err != nil {
				return
			}
			time.Sleep(20 * time.Millisecond) // on a busy machine the capture may measure less
			status := "200 OK"
			if asked++; asked%3 == 0 {
				status = "500 Oh no"
			}
			_, _ = fmt.Fprintf(c, "HTTP/1.1 %s\r\nContent-Length: 0\r\n\r\n", status)
		}
		resetLater := func(c *net.TCPConn) {
			_, _ = c.Read(make([]byte, 64))
			reset(c)
		}
		request := func(limit time.Duration) func(netip.AddrPort) error {
			return func(to netip.AddrPort) error { return httpGet(to, limit) }
		}
		tests := []struct {
			name string
			to   any // a port or a handler
			n    int
			act  func(netip.AddrPort) error
			want Seen
		}{
			{"500 to every third", third, 30, request(waitLimit), Seen{Good: 30, Status: [6]uint64{2: 20, 5: 10}}},
			{"resets at once", reset, 30, request(waitLimit), Seen{Reset: 30}},
			{"resets when asked", resetLater, 10, request(waitLimit), Seen{Reset: 10}},
			{"refuses", uint16(9), 30, request(waitLimit), Seen{Refused: 30}},
			{"silent", uint16(7), 10, request(50 * time.Millisecond), Seen{Unanswered: 10}},
			{"silent, and asked again", uint16(7), 2, request(2 * time.Second), Seen{Unanswered: 2}}, // the kernel retransmits the SYN after 1 s
			{"aborted by this host", resetLater, 10, abort, Seen{}},
		}
		for _, tt := range tests {
			lab.InNamespace(t, func(t *testing.T) {
				lab.Command(t, "nft add table inet t")
				lab.Command(t, "nft add chain inet t i { type filter hook input priority 0 ; }")
				lab.Command(t, "nft add rule inet t i tcp dport 7 drop")
				to := netip.AddrPortFrom(netip.MustParseAddr(ip), 0)
				switch at := tt.to.(type) {
				case func(*net.TCPConn):
					to = serve(t, to.String(), at)
				case uint16:
					to = netip.AddrPortFrom(to.Addr(), at)
				}
				w, err := openSockets(to)
				if err != nil {
					t.Error(err)
					return
				}
				defer w.Close()
				c, err := OpenCapture(Settings{Server: to, Interface: "lo", HTTP: true})
				if err != nil {
					t.Error(err)
					return
				}
				defer c.Close()
				if got, err := w.Read(); err != nil || got != (Seen{}) {
					t.Errorf("without traffic: %+v, %v", got, err)
				}
				for range tt.n {
					if err := tt.act(to); err != nil && tt.want.Bad() == 0 {
						t.Error(err)
					}
				}
				outcome := func(s Seen) Seen {
					return Seen{Good: s.Good, Unanswered: s.Unanswered, Refused: s.Refused, Reset: s.Reset, Status: s.Status}
				}
				packets := settled(t, c, func(s Seen) bool { return outcome(s) == tt.want && s.Packets >= uint64(tt.n) })
				t.Logf("%s, %s: packets %+v", ip, tt.name, packets)
				if outcome(packets) != tt.want || packets.Missed > 0 {
					t.Errorf("%s, %s: %+v, want %+v", ip, tt.name, packets, tt.want)
				}
				if (tt.want.Good > 0 && packets.FirstByte.Mean() < 5*time.Millisecond) ||
					(tt.name == "silent, and asked again" && packets.Retransmits < 2) {
					t.Errorf("%s, %s: %+v", ip, tt.name, packets)
				}
				tt.want.Status = [6]uint64{}
				for end := time.Now().Add(waitLimit); ; time.Sleep(time.Millisecond) {
					if err = w.look(time.Now()); outcome(w.seen) == tt.want || time.Now().After(end) {
						break
					}
				}
				t.Logf("%s, %s: sockets %+v", ip, tt.name, w.seen)
				if err != nil || outcome(w.seen) != tt.want {
					t.Errorf("%s, %s: %+v, %v; want %+v", ip, tt.name, w.seen, err, tt.want)
				}
			})
		}
	}
}

// An unanswered SYN must count while its connection is still open: a client that aborts it, as HAProxy
// does, leaves no counters.
func TestUnansweredSYNCountsWhileOpen(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		lab.Command(t, "nft add table ip t")
		lab.Command(t, "nft add chain ip t i { type filter hook input priority 0 ; }")
		lab.Command(t, "nft add rule ip t i tcp dport 7 drop")
		to := netip.MustParseAddrPort("127.0.0.1:7")
		w, err := openSockets(to)
		if err != nil {
			t.Error(err)
			return
		}
		defer w.Close()
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Error(err)
			return
		}
		defer unix.Close(fd)
		_ = unix.Connect(fd, &unix.SockaddrInet4{Addr: to.Addr().As4(), Port: int(to.Port())}) // returns EINPROGRESS
		var got Seen
		for end := time.Now().Add(waitLimit); got.Unanswered == 0 && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			if got, err = w.Read(); err != nil {
				t.Error(err)
				return
			}
		}
		if got.Unanswered != 1 {
			t.Errorf("%+v", got)
		}
		// Read does not block.
		best := time.Hour
		for range 10 {
			begin := time.Now()
			if _, err := w.Read(); err != nil {
				t.Error(err)
			}
			best = min(best, time.Since(begin))
		}
		if best > 100*time.Millisecond {
			t.Errorf("a reading takes %s at the best", best)
		}
	})
}

// Measures a Read with many connections to the server, and as many to another one.
func TestCost(t *testing.T) {
	const n = 1000
	lab.InNamespace(t, func(t *testing.T) {
		hold := func(c *net.TCPConn) { t.Cleanup(func() { c.Close() }) }
		sink := serve(t, "127.0.0.1:0", hold)
		other := serve(t, "127.0.0.1:0", hold)
		w, err := openSockets(sink)
		if err != nil {
			t.Error(err)
			return
		}
		defer w.Close()
		for range n {
			for _, to := range []netip.AddrPort{sink, other} {
				c, err := net.Dial("tcp", to.String())
				if err != nil {
					t.Error(err)
					return
				}
				t.Cleanup(func() { c.Close() })
			}
		}
		const readings = 20
		begin := time.Now()
		var seen Seen
		for range readings {
			if seen, err = w.Read(); err != nil {
				t.Error(err)
			}
		}
		t.Logf("%d connections to the server, %d to another: a reading took %s", seen.Open, n, time.Since(begin)/readings)
		if seen.Open != n {
			t.Errorf("%d connections were seen, there are %d", seen.Open, n)
		}
	})
}
