//go:build integration

package forward

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/ippacket"
)

// counted returns the first counter of a table.
func (n *network) counted(host, table string) string {
	return regexp.MustCompile(`packets (\d+)`).FindStringSubmatch(n.shell(host, "nft list table "+table))[1]
}

func (n *network) sendDatagram(from, to string, payload []byte) {
	n.t.Helper()
	var err error
	n.Node(from).Go(func() {
		var conn net.Conn
		if conn, err = net.Dial("udp", net.JoinHostPort(to, fmt.Sprint(DefaultPort))); err == nil {
			defer conn.Close()
			_, err = conn.Write(payload)
		}
	})
	if err != nil {
		n.t.Fatal(err)
	}
}

// sendPacket sends an IPv6 packet as it is.
func (n *network) sendPacket(from string, header ippacket.Header, payload []byte) {
	n.t.Helper()
	var err error
	n.Node(from).Go(func() {
		var socket int
		if socket, err = unix.Socket(unix.AF_INET6, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW); err == nil {
			defer unix.Close(socket)
			err = unix.Sendto(socket, header.Packet(payload), 0, &unix.SockaddrInet6{Addr: header.To.As16()})
		}
	})
	if err != nil {
		n.t.Fatal(err)
	}
}

func frameForA(f family, packet []byte) []byte {
	return Options{Self: Peer{Name: "a"}}.withDefaults().encapsulate(f, packet)
}

func TestTunnelAdmitsOnlyItsOwnFrames(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay6).startForwarding()
	ipv4 := families()[0]
	a := n.desired.Peers[0].Address
	client := netip.MustParseAddr("fd00:4::1")
	// Each frame has a source of its own, and the set records those that are unwrapped.
	n.Node("a").Must("nft", `table netdev seen { set sources { type ether_addr; flags dynamic; };
		chain ingress { type filter hook ingress device rhid-forward priority 0; add @sources { ether saddr }; }; }`)
	labelled := func(label byte, frame []byte) []byte {
		return slices.Concat(frame[:14], []byte{2, 0, 0, 0, 0, label}, frame[20:])
	}
	packet := frameForA(ipv4, testPacket(netip.MustParseAddr("10.1.4.1"), netip.MustParseAddr("10.255.0.10"), []byte{1, 1}))
	datagram := func(from netip.Addr, frame []byte) []byte {
		udp := slices.Concat(ippacket.Words(DefaultPort, DefaultPort, uint16(8+len(frame)), 0), frame)
		binary.BigEndian.PutUint16(udp[6:], ippacket.Header{From: from, To: a, Protocol: unix.IPPROTO_UDP}.TransportChecksum(udp))
		return udp
	}

	n.sendDatagram("b", "fd00:255::10", labelled(1, packet)) // to a VIP
	request := []byte(arpRequestHeader + "sender\x0a\x01\x02\x01target\x0a\x01\x01\x01")
	n.sendDatagram("b", a.String(), labelled(2, frameForA(family{etherType: unix.ETH_P_ARP}, request)))
	n.sendDatagram("b", a.String(), labelled(3, frameForA(family{etherType: unix.ETH_P_MPLS_UC}, request)))
	n.sendPacket("client", ippacket.Header{From: a, To: a, Protocol: unix.IPPROTO_UDP, HopLimit: 64}, datagram(a, labelled(4, packet)))
	udp := datagram(client, labelled(5, packet))
	fragment := ippacket.Header{From: client, To: a, Protocol: unix.IPPROTO_FRAGMENT, HopLimit: 64}
	n.sendPacket("client", fragment, slices.Concat([]byte{unix.IPPROTO_UDP, 0, 0, 1, 0, 0, 0, 1}, udp[:8]))
	n.sendPacket("client", fragment, slices.Concat([]byte{unix.IPPROTO_UDP, 0, 0, 8, 0, 0, 0, 1}, udp[8:]))
	n.sendDatagram("b", a.String(), labelled(6, packet))

	var seen []string
	n.WaitFor("the last frame, which is in order, is unwrapped", deadline, func() bool {
		seen = regexp.MustCompile(`02:00:00:00:00:0\d`).FindAllString(n.shell("a", "nft list set netdev seen sources"), -1)
		return slices.Contains(seen, "02:00:00:00:00:06")
	})
	if len(seen) != 1 {
		t.Errorf("the tunnel unwrapped the frames from %v", seen)
	}
}

func TestPacketLikeTheSelfTestsReachesNoSocket(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.plainTables = true
	n.startForwarding()
	n.stopAgent("a")
	n.Node("a").Must("nft", `table ip arrived { chain early { type filter hook prerouting priority -400; tcp sport 5000 counter; }; }
		table ip delivered { chain input { type filter hook input priority 0; tcp sport 5000 counter; }; }`)
	n.shell("a", fmt.Sprintf(`for i in $(seq 1024); do echo "add element ip %s %s { $i timeout 1h }"; done >/tmp/full
		while nft list set ip %[1]s %[2]s | grep -q elements; do sleep 0.1; done
		for try in $(seq 100); do nft -f /tmp/full && exit; sleep 0.1; done; exit 1`, Table, fromTunnelSet))
	const flagsOffset = 20 + 13
	for _, flags := range []byte{flagACK, flagSYN} {
		packet := testPacket(netip.MustParseAddr("10.1.4.1"), n.desired.Peers[0].Address, ippacket.Words(5000))
		packet[flagsOffset] = flags
		n.sendDatagram("b", "10.1.1.1", frameForA(families()[0], packet))
	}
	n.WaitFor("both packets have arrived", deadline, func() bool { return n.counted("a", "ip arrived") == "2" })
	if count := n.counted("a", "ip delivered"); count != "0" {
		t.Errorf("%s packets reached the input chain", count)
	}
}

func TestFailedSetupLeavesNothing(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	conns := n.connect(1)
	n.route("b")
	n.Node("b").Go(func() {
		// The device and the rules are installed before the port turns out to be taken.
		other, err := net.ListenPacket("udp4", fmt.Sprint(":", DefaultPort))
		if err != nil {
			t.Error(err)
			return
		}
		defer other.Close()
		r := newReconciler(Options{Self: n.desired.Peers[1]}.withDefaults(), defaultFlowLimit)
		defer r.close()
		for range 10 {
			if err := r.reconcile(n.desired).Err; err == nil || !strings.Contains(err.Error(), "opening UDP port") {
				t.Errorf("the error is %v", err)
			}
		}
		if r.failures.count != 1 {
			t.Errorf("%d attempts were made without a pause", r.failures.count)
		}
	})
	if left := n.shell("b", "nft list tables; ip link"); strings.Contains(left, Device) {
		t.Errorf("left on b:\n%s", left)
	}
	n.wantReset(conns)
}
