package rawsock

import (
	"net"
	"net/netip"
	"testing"
)

func TestDatagramsArriveWithTheirSource(t *testing.T) {
	for _, loopback := range []string{"127.0.0.1:0", "[::1]:0"} {
		conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.MustParseAddrPort(loopback)))
		if err != nil {
			t.Fatal(err)
		}
		self := netip.MustParseAddrPort(conn.LocalAddr().String())
		reader, err := NewReader(conn, 4, 0)
		if err != nil {
			t.Fatal(err)
		}
		for sent, want := range map[string]string{"abc": "abc", "": "", "too long": "too "} {
			failed := make(chan error)
			go func() { failed <- Send(conn, self, []byte(sent), nil) }()
			if got, ok := reader.Read(); <-failed != nil || !ok || string(got.Payload) != want || got.From != self {
				t.Errorf("%s: sent %q, received %+v", self, sent, got)
			}
		}
		go conn.Close()
		if got, ok := reader.Read(); ok || Send(conn, self, nil, nil) == nil {
			t.Errorf("a closed socket sends, or has received %+v", got)
		}
	}
}

func TestBatchRepliesToEachSender(t *testing.T) {
	server, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	var clients []*net.UDPConn
	for i := range 7 {
		client, err := net.DialUDP("udp", nil, server.LocalAddr().(*net.UDPAddr))
		if err == nil {
			_, err = client.Write(make([]byte, i))
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })
		clients = append(clients, client)
	}
	batch, err := NewBatch(server, 3, 16, 0)
	for left := len(clients); left > 0 && err == nil; batch.Flush() {
		count, _ := batch.Read()
		for i := range count {
			if d := batch.Datagram(i); len(d.Payload) != 1 { // that one gets no reply
				batch.Reply(i, append(batch.ReplyBuffer()[:0], d.From.String()...), nil)
			}
		}
		left -= count
	}
	for _, client := range append(clients[:1], clients[2:]...) {
		reply := make([]byte, 32)
		if n, err := client.Read(reply); err != nil || string(reply[:n]) != client.LocalAddr().String() {
			t.Errorf("%v got %q: %v", client.LocalAddr(), reply[:n], err)
		}
	}
}
