package diagnose

import (
	"errors"
	"net/netip"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// captureOnLoopback holds one packet from 127.0.0.1. It uses UDP, because a raw socket needs root.
func captureOnLoopback(t *testing.T, packet []byte) Capture {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	file := os.NewFile(uintptr(fd), "capture")
	t.Cleanup(func() { _ = file.Close() })
	bindErr := unix.Bind(fd, sockaddr(netip.MustParseAddr("127.0.0.1")))
	own, err := unix.Getsockname(fd)
	if err = errors.Join(bindErr, err, unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_RECVTTL, 1)); err != nil {
		t.Fatal(err)
	}
	if err = unix.Sendto(fd, packet, 0, own); err != nil {
		t.Fatal(err)
	}
	for {
		if _, _, err = unix.Recvfrom(fd, make([]byte, 1), unix.MSG_PEEK); err == nil {
			return Capture{file}
		} else if !errors.Is(err, unix.EINTR) {
			t.Fatal(err)
		}
	}
}

func TestSegmentsOfOtherNeighboursAreIgnored(t *testing.T) {
	unsigned := make([]byte, 40)
	unsigned[0], unsigned[32] = 0x45, 0x50 // the lengths of the IPv4 and TCP headers
	for neighbour, want := range map[string]string{
		"127.0.0.1": "the neighbour has no MD5 password for this host, and one is configured here",
		"127.0.0.2": "",
	} {
		n := Neighbour{Address: netip.MustParseAddr(neighbour), Password: "secret"}
		if got := captureOnLoopback(t, unsigned).Explain(n, NotConnected); got != want {
			t.Errorf("neighbour %s: got %q, want %q", neighbour, got, want)
		}
	}
}
