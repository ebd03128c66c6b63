package probe

import (
	"context"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks/checktest"
)

func TestConnectFailures(t *testing.T) {
	reset := func(c net.Conn) {
		_, _ = c.Read(make([]byte, 1))
		_ = c.(*net.TCPConn).SetLinger(0)
	}
	wantStates(t, []state{
		{"tcp, refused", &tcpOptions{}, checktest.ClosedPort(t), "refused: connection refused"},
		{"tcp, black hole", &tcpOptions{}, blackHole(t), "timeout: no answer within 300ms (SYN not answered)"},
		{"http, refused", &httpOptions{}, checktest.ClosedPort(t), "refused: connection refused"},
		{"http, black hole", &httpOptions{}, blackHole(t), "timeout: no answer within 300ms (SYN not answered)"},
		{"http, reset", &httpOptions{}, reset, "network: connection reset by the target"},
	})
}

// A remote target answers after startConnect has returned. Here a full accept queue delays the answer.
func TestDelayedHandshake(t *testing.T) {
	listener, to := checktest.BoundSocket(t)
	if err := unix.Listen(listener, 0); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := (dialer{}).handshake(ctx, to); err != nil {
		t.Fatal(err)
	}
	checktest.Eventually(t, "the accept queue is full", func() bool {
		n, _ := unix.Poll([]unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}, 0)
		return n == 1
	})
	sock, err := dialer{}.startConnect(ctx, unix.SOCK_STREAM, 0, to, nil)
	if err != nil || !sock.pending {
		t.Fatalf("got %+v, %v; want a pending handshake", sock, err)
	}
	if err := unix.Listen(listener, 8); err != nil {
		t.Fatal(err)
	}
	f, err := sock.await(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := unix.Getpeername(sock.fd); err != nil {
		t.Errorf("not connected: %v", err)
	}
}
