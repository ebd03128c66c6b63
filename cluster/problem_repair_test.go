package cluster

import (
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"rhid/cluster/internal/events"
)

func TestRefusalEndsWithTheRepair(t *testing.T) {
	for code, mistake := range map[string]func(*Settings){
		"wrong-key":     func(s *Settings) { s.Keys = [][]byte{[]byte("fedcba9876543210fedcba9876543210")} },
		"wrong-cluster": func(s *Settings) { s.Cluster = "other" },
	} {
		t.Run(code, func(t *testing.T) {
			inWorld(t, 2, func(w *world) {
				first, second := w.start("n0"), w.start("n1", mistake)
				w.within(5*time.Second, "the problem", func() bool { return strings.Contains(first.problemSummary(), code+" n1") })
				second.kill()
				w.start("n1")
				w.within(2*time.Second, "its end", func() bool { return first.problemSummary() == "" })
			})
		})
	}
}

func TestWrongKeyBesideAnAnsweringNodeStays(t *testing.T) {
	inCluster(t, 2, func(w *world, list []*member) {
		w.pass(time.Second)
		list[0].reportRefusedMessage(events.Problem{Code: events.WrongKey, Evidence: "junk"}, "from=10.0.0.2:1")
		w.pass(10 * time.Second)
		if got := list[0].problemSummary(); !strings.Contains(got, "wrong-key n1") {
			t.Errorf("problems: %q", got)
		}
	})
}

func TestListenErrorNamesItsCause(t *testing.T) {
	tcp, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	defer udp.Close()
	port := func(a net.Addr) int { return int(netip.MustParseAddrPort(a.String()).Port()) }
	for _, tt := range []struct {
		name, address string
		port          int
		want, not     string
	}{
		{"TCP in use", "127.0.0.1", port(tcp.Addr()), "cluster.port", "really"},
		{"UDP in use", "127.0.0.1", port(udp.LocalAddr()), "cluster.port", "really"},
		{"another host's address", "192.0.2.1", port(tcp.Addr()), "really node a", "cluster.port"},
	} {
		nodes := []Node{{Name: "a", Address: netip.MustParseAddr(tt.address)}}
		_, err := Start(Settings{Cluster: "test", Self: "a", Nodes: nodes, Port: tt.port}, slog.New(slog.DiscardHandler))
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), tt.not) {
			t.Errorf("%s: %v, want %q and not %q", tt.name, err, tt.want, tt.not)
		}
	}
}
