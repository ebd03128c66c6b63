package doctor

import (
	"net"
	"net/netip"
	"testing"

	"rhid/internal/sys/sockets"
)

// acceptWithoutKeepalives returns the server's end of a connection on loopback.
func acceptWithoutKeepalives(t *testing.T) *net.TCPConn {
	t.Helper()
	listener, err := (&net.ListenConfig{KeepAlive: -1}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	client, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	accepted, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = accepted.Close() })
	server, isTCP := accepted.(*net.TCPConn)
	if !isTCP {
		t.Fatalf("the connection is a %T", accepted)
	}
	return server
}

func TestProxyGetsTimeToTurnOnKeepalives(t *testing.T) {
	for name, tt := range map[string]struct {
		meanwhile func(*net.TCPConn) error
		lacks     bool
	}{
		"the proxy turns them on":   {func(c *net.TCPConn) error { return c.SetKeepAlive(true) }, false},
		"the connection ends":       {(*net.TCPConn).Close, false},
		"the proxy leaves them off": {func(*net.TCPConn) error { return nil }, true},
	} {
		t.Run(name, func(t *testing.T) {
			server := acceptWithoutKeepalives(t)
			local := netip.MustParseAddrPort(server.LocalAddr().String())
			lacking, err := addressesWithoutKeepalives(func(s sockets.Socket) bool { return s.Local == local }, func() {
				if err := tt.meanwhile(server); err != nil {
					t.Error(err)
				}
			})
			if err != nil || lacking[local.Addr()] != tt.lacks {
				t.Errorf("the addresses without keepalives are %v, with the error %v; want %s among them: %t", lacking, err, local, tt.lacks)
			}
		})
	}
}
