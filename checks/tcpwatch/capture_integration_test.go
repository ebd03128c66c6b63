//go:build integration

package tcpwatch

import (
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// settled polls the capture until done is satisfied, or 30 s have passed.
func settled(t *testing.T, c *Capture, done func(Seen) bool) Seen {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		c.mu.Lock()
		got := c.tracker.seen
		err := c.err
		c.mu.Unlock()
		if err != nil {
			t.Error(err)
		}
		if done(got) || time.Now().After(end) {
			return got
		}
	}
}

// The capture sees the zero window of a receiver that does not read, and the retransmission of lost
// segments.
func TestCaptureWindowsAndLoss(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		seen := make(chan struct{})
		lazy := serve(t, "127.0.0.1:0", func(c *net.TCPConn) {
			_ = c.SetReadBuffer(4096)
			<-seen
			c.Close()
		})
		c, err := OpenCapture(Settings{Server: lazy, Interface: "lo"})
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		conn, err := net.Dial("tcp", lazy.String())
		if err != nil {
			t.Error(err)
			return
		}
		go func() { _, _ = conn.Write(make([]byte, 8<<20)) }() // until it is closed
		got := settled(t, c, func(d Seen) bool { return d.ZeroWindows > 0 })
		conn.Close()
		close(seen)
		t.Logf("a server that does not read: %+v", got)
		if got.ZeroWindows == 0 {
			t.Errorf("no closed window seen: %+v", got)
		}

		sink := serve(t, "127.0.0.1:0", func(c *net.TCPConn) { _, _ = io.Copy(io.Discard, c); c.Close() })
		lossy, err := OpenCapture(Settings{Server: sink, Interface: "lo"})
		if err != nil {
			t.Error(err)
			return
		}
		defer lossy.Close()
		lab.Command(t, "nft add table inet t")
		lab.Command(t, "nft add chain inet t i { type filter hook input priority 0 ; }")
		lab.Command(t, fmt.Sprintf("nft add rule inet t i tcp dport %d numgen inc mod 10 5 drop", sink.Port()))
		if conn, err = net.Dial("tcp", sink.String()); err != nil {
			t.Error(err)
			return
		}
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		for range 300 {
			if _, err := conn.Write(make([]byte, 1000)); err != nil {
				t.Error(err)
				break
			}
			time.Sleep(time.Millisecond) // a segment of its own
		}
		conn.Close()
		got = settled(t, lossy, func(d Seen) bool { return d.Retransmits > 0 })
		share := 100 * float64(got.Retransmits) / float64(got.Segments)
		t.Logf("each tenth packet lost towards the server: %d of %d segments sent again (%.1f %%)", got.Retransmits, got.Segments, share)
		if share < 4 || share > 30 {
			t.Errorf("%.1f %% of the segments were sent again", share)
		}
	})
}

// Above MaxPackets the capture samples fewer connections, so that its CPU usage stays small.
func TestCaptureIsBounded(t *testing.T) {
	lab.InNamespace(t, func(t *testing.T) {
		echo := serve(t, "127.0.0.1:0", func(c *net.TCPConn) {
			go func() { _, _ = io.Copy(c, c); c.Close() }()
		})
		const limit, connections = 1000, 16
		c, err := OpenCapture(Settings{Server: echo, Interface: "lo", MaxPackets: limit})
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		var conns []net.Conn
		for range connections {
			conn, err := net.Dial("tcp", echo.String())
			if err != nil {
				t.Error(err)
				return
			}
			conns = append(conns, conn)
		}
		begin := time.Now()
		rounds := 0
		buf := make([]byte, 64)
		for ; time.Since(begin) < 3*time.Second; rounds++ {
			for _, conn := range conns {
				if _, err := conn.Write(buf); err != nil {
					t.Error(err)
					return
				}
				if _, err := io.ReadFull(conn, buf); err != nil {
					t.Error(err)
					return
				}
			}
		}
		took := time.Since(begin)
		for _, conn := range conns {
			conn.Close()
		}
		got, err := c.Read()
		if err != nil {
			t.Error(err)
		}
		sent := rounds * connections * 2
		t.Logf("at least %d packets in %s, %d looked at with a limit of %d a second; one connection in %d in the end; %d missed",
			sent, took, got.Packets, limit, got.Sample, got.Missed)
		// The limit for each started second, and ten more times the limit until the sample is down to one
		// in 1,024.
		if most := uint64((took/time.Second + 11) * limit); got.Packets > most {
			t.Errorf("%d packets were looked at, at most %d may be", got.Packets, most)
		}
		if got.Bad() > 0 {
			t.Errorf("healthy connections were called bad: %+v", got)
		}
	})
}
