package transport

import (
	"net/netip"
	"testing"
	"time"
)

// listenOnLoopback admits only its own address, and fails the test if it reports any other.
func listenOnLoopback(t *testing.T, address string) (tr *Transport, tcp, udp netip.AddrPort) {
	t.Helper()
	gate := NewGate(func(from netip.Addr, why string) { t.Errorf("refused %s: %s", from, why) })
	gate.Allow(map[netip.Addr]string{netip.MustParseAddr(address): "self"})
	tr, err := Listen(netip.MustParseAddr(address), 0, gate)
	if err != nil {
		t.Fatal(err)
	}
	return tr, netip.MustParseAddrPort(tr.tcp.Addr().String()), netip.MustParseAddrPort(tr.udp.LocalAddr().String())
}

func shutDown(t *testing.T, tr *Transport) {
	t.Helper()
	if err := tr.Shutdown(); err != nil {
		t.Error(err)
	}
}

func TestHandshakeNeedsAListener(t *testing.T) {
	for _, address := range []string{"127.0.78.1", "::1"} {
		tr, tcp, _ := listenOnLoopback(t, address)
		finish := tr.StartHandshake(tcp)
		stream := <-tr.StreamCh()
		if first, again := finish(), finish(); !first || !again {
			t.Errorf("%s: established with a listener: %t, then %t", address, first, again)
		}
		stream.Close()
		shutDown(t, tr)
		if tr.StartHandshake(tcp)() {
			t.Errorf("%s: established without a listener", address)
		}
	}
}

func TestHeartbeatIsRecordedButNotDelivered(t *testing.T) {
	tr, _, udp := listenOnLoopback(t, "127.0.78.1")
	defer shutDown(t, tr)
	stranger, _, _ := listenOnLoopback(t, "127.0.78.2")
	defer shutDown(t, stranger)

	stranger.SendHeartbeat(udp)
	tr.SendHeartbeat(udp)
	poll := time.Tick(time.Millisecond)
	deadline := time.After(time.Minute)
	recorded := func(from netip.Addr) bool {
		packet, heartbeat := tr.LastPacket(from)
		return !packet.IsZero() && !heartbeat.IsZero()
	}
	for !recorded(tr.address) {
		select {
		case <-poll:
		case <-deadline:
			t.Fatal("the heartbeat was not recorded")
		}
	}
	if _, err := tr.WriteTo([]byte("gossip"), udp.String()); err != nil {
		t.Fatal(err)
	}
	if got := string((<-tr.PacketCh()).Buf); got != "gossip" {
		t.Errorf("first packet: got %q, want the one after the heartbeats", got)
	}
	if recorded(stranger.address) {
		t.Error("a stranger's heartbeat was recorded")
	}
}
