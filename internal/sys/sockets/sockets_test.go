package sockets

import (
	"bytes"
	"net"
	"net/netip"
	"testing"

	"github.com/vishvananda/netlink"
)

func TestListsListenersAndConnections(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	server := netip.MustParseAddrPort(listener.Addr().String())
	client := netip.MustParseAddrPort(conn.LocalAddr().String())
	var listening, connected bool
	err = EachTCP(Listening|Connected, func(s Socket) {
		listening = listening || (s.Local == server && s.State == Listening)
		connected = connected || (s.Local == client && s.Remote == server)
	})
	if err != nil || !listening || !connected {
		t.Errorf("found the listener: %v, the connection: %v; error %v", listening, connected, err)
	}
}

func TestSearchTCPSelectsAPortAndStops(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	server := netip.MustParseAddrPort(listener.Addr().String())
	var found []Socket
	err = SearchTCP(Listening|Established, server.Port(), func(s Socket) bool {
		found = append(found, s)
		return false
	})
	if err != nil || len(found) != 1 || found[0].Local.Port() != server.Port() || !found[0].Owned || found[0].Backlog == 0 {
		t.Errorf("found %+v instead of the listener; error %v", found, err)
	}
}

func TestSearchTCPFindsBothFamilies(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv6loopback})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ipv4Listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ipv4Listener.Close()
	for _, server := range []net.Addr{listener.Addr(), ipv4Listener.Addr()} {
		conn, err := net.Dial("tcp", server.String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		client := netip.MustParseAddrPort(conn.LocalAddr().String())
		found := false
		err = SearchTCP(Established, client.Port(), func(s Socket) bool {
			found = found || (s.Local == client && s.Remote.String() == server.String())
			return true
		})
		if err != nil || !found {
			t.Errorf("found the connection to %s: %v; error %v", server, found, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(make([]byte, messageSize))
	f.Add(bytes.Repeat([]byte{2, 1, 3}, messageSize/3))
	f.Add(append(make([]byte, messageSize), 5, 0, netlink.INET_DIAG_SKV6ONLY, 0, 1, 0, 0, 0))
	f.Add(append(make([]byte, messageSize), 4, 0, netlink.INET_DIAG_SKV6ONLY, 0, 0))
	f.Add(append(make([]byte, messageSize), 200, 0, netlink.INET_DIAG_INFO, 0, 1))
	f.Fuzz(func(t *testing.T, message []byte) {
		s, ok := parse(message)
		if ok != (len(message) >= messageSize) {
			t.Errorf("%d bytes: ok is %v", len(message), ok)
		}
		if ok && (!s.Local.IsValid() || s.Local.Addr().Is4In6()) {
			t.Errorf("the local address in %x is %v", message, s.Local)
		}
	})
}

func TestKeepalivesShowAsATimer(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	for want, dialer := range map[bool]*net.Dialer{true: {}, false: {KeepAlive: -1}} {
		conn, err := dialer.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		var timers []bool
		err = EachTCP(Established, func(s Socket) {
			if s.Local.String() == conn.LocalAddr().String() && s.Remote.String() == conn.RemoteAddr().String() {
				timers = append(timers, s.HasTimer)
			}
		})
		conn.Close()
		if err != nil || len(timers) != 1 || timers[0] != want {
			t.Errorf("with keepalives %v: got %v, %v", want, timers, err)
		}
	}
}
