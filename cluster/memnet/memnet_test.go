package memnet

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

const port = 7946

type two struct {
	net  *Network
	a, b *Transport
}

func inNet(t *testing.T, p Path, f func(t *testing.T, w two)) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1, p)
		w := two{n, n.Transport(netip.MustParseAddr("10.0.0.1"), port), n.Transport(netip.MustParseAddr("10.0.0.2"), port)}
		f(t, w)
		for _, x := range []*Transport{w.a, w.b} {
			if err := x.Shutdown(); err != nil {
				t.Error(err)
			}
		}
	})
}

// got returns a packet's transit time, or -1 if it is lost.
func got(t *testing.T, from, to *Transport) time.Duration {
	t.Helper()
	began := time.Now()
	if _, err := from.WriteTo([]byte("x"), to.addr.String()); err != nil {
		t.Fatal(err)
	}
	select {
	case p := <-to.PacketCh():
		if p.From.String() != from.addr.String() {
			t.Errorf("from %s", p.From)
		}
		return time.Since(began)
	case <-time.After(time.Second):
		return -1
	}
}

func TestPacketDelayAndOneWayCut(t *testing.T) {
	inNet(t, Path{Delay: 20 * time.Millisecond}, func(t *testing.T, w two) {
		if d := got(t, w.a, w.b); d != 20*time.Millisecond {
			t.Errorf("after %s", d)
		}
		w.net.Set(w.a.addr.Addr(), w.b.addr.Addr(), Path{Cut: true})
		if there, back := got(t, w.a, w.b), got(t, w.b, w.a); there >= 0 || back != 20*time.Millisecond {
			t.Errorf("one way: %s there, %s back", there, back)
		}
		if _, err := w.b.DialTimeout(w.a.addr.String(), time.Second); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a connection needs both ways: %v", err)
		}
		w.net.SetAll(Path{Loss: 0.5})
		lost := 0
		for range 200 {
			if got(t, w.a, w.b) < 0 {
				lost++
			}
		}
		if lost < 70 || lost > 130 {
			t.Errorf("%d of 200 were lost", lost)
		}
	})
}

func TestConnectionLivesAsLongAsItsPath(t *testing.T) {
	inNet(t, Path{Delay: 20 * time.Millisecond}, func(t *testing.T, w two) {
		began := time.Now()
		c, err := w.a.DialTimeout(w.b.addr.String(), time.Second)
		if err != nil {
			t.Fatal(err)
		}
		s := <-w.b.StreamCh()
		if d := time.Since(began); d != 40*time.Millisecond || s.RemoteAddr().String() != w.a.addr.String() {
			t.Errorf("connected with %s after %s", s.RemoteAddr(), d)
		}
		write(t, c, "hello")
		write(t, c, " you")
		b := make([]byte, 9)
		if _, err := io.ReadFull(s, b); err != nil || string(b) != "hello you" || time.Since(began) != 60*time.Millisecond {
			t.Errorf("%q after %s: %v", b, time.Since(began), err)
		}
		w.net.Set(w.a.addr.Addr(), w.b.addr.Addr(), Path{CutStreams: true})
		write(t, c, "lost")
		synctest.Wait() // the write has reached the cut path
		w.net.SetAll(Path{})
		write(t, c, "and gone")
		if err := s.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
			t.Fatal(err)
		}
		if n, err := s.Read(b); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%q: %v", b[:n], err)
		}
		if err := w.a.Shutdown(); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if _, err := c.Write(b); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("written by a node that is gone: %v", err)
		}
	})
}

func write(t *testing.T, c net.Conn, text string) {
	t.Helper()
	if _, err := c.Write([]byte(text)); err != nil {
		t.Fatal(err)
	}
}

func TestShutdownClosesConnections(t *testing.T) {
	inNet(t, Path{}, func(t *testing.T, w two) {
		c, err := w.a.DialTimeout(w.b.addr.String(), time.Second)
		if err != nil {
			t.Fatal(err)
		}
		if err := w.b.Shutdown(); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("read: %v", err)
		}
		if _, err := w.a.DialTimeout(w.b.addr.String(), time.Second); !errors.Is(err, errRefused) {
			t.Errorf("dial: %v", err)
		}
	})
}
