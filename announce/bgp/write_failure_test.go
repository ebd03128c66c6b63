package bgp

import (
	"bytes"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rhid/announce/bgp/internal/codec"

	"github.com/google/go-cmp/cmp"
)

// A router's reset can fail a write before the receive loop has read the NOTIFICATION that preceded it.
func TestNotificationExplainsFailedWrite(t *testing.T) {
	type reason struct {
		Kind          DownKind
		Code, Subcode uint8
	}
	writeUpdate := (*session).writeUpdatesLoop
	writeKeepalive := func(x *session) {
		x.n.conf.Hold = 3 * time.Second
		x.open.Hold = 3
		x.sendKeepalives()
	}
	prefixLimit := codec.Pack(codec.MsgNotification, []byte{6, 1})

	for _, tt := range []struct {
		name   string
		write  func(*session)
		unread []byte
		want   reason
	}{
		{"UPDATE, then a NOTIFICATION", writeUpdate, prefixLimit, reason{DownReceived, 6, 1}},
		{"KEEPALIVE, then a NOTIFICATION", writeKeepalive, prefixLimit, reason{DownReceived, 6, 1}},
		{"UPDATE, then silence", writeUpdate, nil, reason{Kind: DownClosed}},
		{"KEEPALIVE, then silence", writeKeepalive, nil, reason{Kind: DownClosed}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			conn := closedConn(t)
			synctest.Test(t, func(t *testing.T) {
				x := establishedSession(conn)
				go tt.write(x)
				if strings.HasPrefix(tt.name, "KEEPALIVE") {
					<-time.After(minKeepalive)
				}
				synctest.Wait()
				if tt.unread != nil {
					_, f := x.read(bytes.NewReader(tt.unread), make([]byte, codec.MaxMessage))
					x.end(f)
				}
				<-x.connClosed
				down := x.n.ended
				if diff := cmp.Diff(tt.want, reason{down.Kind, down.Code, down.Subcode}); diff != "" {
					t.Errorf("the session ended with %q (-want +got):\n%s", down.Text, diff)
				}
			})
		})
	}
}

// closedConn returns a connection on which every write fails at once.
func closedConn(t *testing.T) *net.TCPConn {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	conn, err := net.DialTCP("tcp", nil, listener.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	_ = conn.Close()
	return conn
}

func establishedSession(conn *net.TCPConn) *session {
	n := newNeighbour(Neighbour{Address: netip.MustParseAddr("192.0.2.1"), IPv4: true}, ourASN)
	s := &Speaker{log: discard(), seen: newSightings(nil), neighbours: []*neighbour{n}, news: make(chan struct{})}
	n.session = &session{s: s, n: n, conn: conn, over: make(chan struct{}), connClosed: make(chan struct{})}
	n.sessionUp(time.Now(), codec.OpenMessage{V4: true})
	return n.session
}
