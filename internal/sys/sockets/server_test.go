package sockets

import (
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSelectListeners(t *testing.T) {
	listener := func(addr string) Socket { return Socket{Local: netip.AddrPortFrom(netip.MustParseAddr(addr), 443)} }
	ipv6Only := listener("::")
	ipv6Only.IPv6Only = true
	for name, tt := range map[string]struct {
		to        string
		listeners []Socket
		want      []string
	}{
		"the address before a wildcard": {"10.0.0.1", []Socket{listener("0.0.0.0"), listener("10.0.0.1")}, []string{"10.0.0.1"}},
		"another address":               {"10.0.0.1", []Socket{listener("10.0.0.2")}, nil},
		"dual stack":                    {"10.0.0.1", []Socket{listener("::")}, []string{"::"}},
		"IPv4 at an IPv6-only listener": {"10.0.0.1", []Socket{ipv6Only}, nil},
		"IPv6":                          {"fd00::1", []Socket{listener("0.0.0.0"), ipv6Only}, []string{"::"}},
		"SO_REUSEPORT":                  {"10.0.0.1", []Socket{listener("0.0.0.0"), listener("0.0.0.0")}, []string{"0.0.0.0", "0.0.0.0"}},
	} {
		var got []string
		for _, s := range selectListeners(netip.MustParseAddr(tt.to), tt.listeners) {
			got = append(got, s.Local.Addr().String())
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// The test's own network namespace stands in for a container.
func TestContainerShowsItsAcceptQueue(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "[::1]"} {
		listener, err := net.Listen("tcp", host+":0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { listener.Close() })
		client, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })

		address := netip.MustParseAddrPort(listener.Addr().String())
		waiting := 0
		for _, container := range containersWith("/proc", address.Addr()) {
			listeners, _ := Server{Address: address, Container: container}.Listeners() // Other namespaces may end meanwhile.
			for _, s := range listeners {
				waiting += s.Unread
			}
		}
		if waiting != 1 {
			t.Errorf("%s: %d connections wait, want 1", address, waiting)
		}
	}
}

func FuzzTCPTable(f *testing.F) {
	f.Add("0: 0100007F:01BB 00000000:0000 0A 00000000:00000003 00:00000000 00000000 0 0 4711 1\n")
	f.Add("1: 00000000000000000000000001000000:01BB 00000000000000000000000001000000:C350 01 00000000:00000000 00:00000000 00000000 0 0 0\n")
	f.Fuzz(func(t *testing.T, table string) {
		_, _ = searchTCPTable(strings.NewReader(table), Listening|Established, 443, func(s Socket) bool { // A long line is an error.
			if s.Local.Port() != 443 || s.Unread < 0 {
				t.Errorf("got %+v", s)
			}
			return true
		})
	})
}

func FuzzTranslation(f *testing.F) {
	f.Add([]byte{16, 0, 1, 128, 12, 0, 2, 128, 5, 0, 1, 0, 6, 0, 0, 0})
	f.Fuzz(func(t *testing.T, entry []byte) {
		if original, _ := parseTranslation(entry); !original.IsValid() && original.Port() != 0 {
			t.Errorf("got a port without an address: %v", original)
		}
	})
}
