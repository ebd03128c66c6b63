//go:build integration

package forward

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func forEachUnderlay(t *testing.T, test func(*testing.T, *network)) {
	for name, underlay := range map[string]string{"IPv4 underlay": underlay4, "IPv6 underlay": underlay6} {
		t.Run(name, func(t *testing.T) { test(t, newNetwork(t, underlay).startForwarding()) })
	}
}

func (n *network) waitForCount(host string, count int) {
	n.t.Helper()
	want := map[netip.Prefix]int{}
	for _, vip := range n.desired.VIPs {
		want[vip.Prefix] = count
	}
	n.waitForStatus(host, fmt.Sprint("each VIP counts ", count), func(s agentStatus) bool { return cmp.Equal(want, s.Connections) })
}

func TestConnectionsSurviveMovesAndECMPChanges(t *testing.T) {
	t.Parallel()
	forEachUnderlay(t, func(_ *testing.T, n *network) {
		conns := n.connect(5)
		n.waitForCount("a", 5)
		for _, announcers := range []string{"b", "c", "a b", "a b c", "b c", "a", "a c", "b"} {
			n.keepBusy(conns, func() { n.route(strings.Fields(announcers)...) })
			conns = append(conns, n.connect(5)...)
		}
		n.wantAlive(conns[:len(targets)], 2<<20)
		// The router's ICMP errors about a's replies go to b.
		n.shell("router", "ip route add 10.1.4.1 dev eth4 mtu lock 1300; ip route add fd00:4::1 dev eth4 mtu lock 1300")
		n.wantAlive(conns[:len(targets)], 64<<10)
		for _, conn := range conns {
			conn.Close()
		}
		for _, host := range hosts {
			n.waitForCount(host, 0)
		}
	})
}

func TestClientsAreResetInsteadOfHanging(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4).startForwarding()
	atA := n.connect(1)
	n.route("c")
	atC := n.connect(1)
	alsoAtC := n.connect(1)
	atDeadC := n.connect(1)
	n.route("b")

	t.Log("a loses the VIPs: it still relays to c, which resets what no host knows")
	n.changeVIPs("a", "del")
	n.wantAlive(atC, 1)
	n.wantReset(atA)

	t.Log("the last host of the chain loses the VIPs")
	n.changeVIPs("c", "del")
	n.wantReset(atC)
	n.changeVIPs("c", "add")

	t.Log("it no longer keeps connections for them")
	n.set("c", Desired{Peers: n.desired.Peers, VIPs: []VIP{{Prefix: netip.MustParsePrefix("10.254.0.1/32")}}})
	n.wantReset(alsoAtC)
	n.set("c", n.desired)

	n.wantAlive(atDeadC, 1)
	n.Blackhole("router:eth3")
	t.Log("dead peer left the chain after:", n.waitForStatus("b", "c is evicted", func(s agentStatus) bool { return !s.Peers["c"].Answers }))
	n.wantReset(atDeadC)
	n.Unblackhole("router:eth3")
	n.waitForPeers()
}

func TestGapOfTheWANResetsNothing(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.desired.Remote = []string{"a"}
	conns := n.startForwarding().connect(5)
	n.route("b")
	n.Node("router").Must("nft", `table ip line { set silent { type inet_service; flags timeout; }
		chain forward { type filter hook forward priority 0; udp dport @silent drop; }; }`)
	n.keepBusy(conns, func() {
		for range 3 {
			n.Node("router").Must("nft", fmt.Sprintf("add element ip line silent { %d timeout 1s }", DefaultPort))
			time.Sleep(2 * time.Second)
		}
	})
	if log := n.agents["b"].Output(); strings.Contains(log, "peer=a answers=false") {
		t.Errorf("b evicted a during a gap:\n%s", log)
	}

	t.Log("a silence that lasts still ends the connections")
	n.Blackhole("router:eth1")
	n.wantReset(conns)
}

func TestFaultsAreFoundAtRest(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.resting = true
	n.plainTables = true
	n.startForwarding()
	n.set("a", Desired{Peers: n.desired.Peers, VIPs: []VIP{{Prefix: n.desired.VIPs[0].Prefix}}}) // no peer is in a chain

	n.Blackhole("router:eth3")
	for _, host := range []string{"b", "a"} {
		t.Log(host, "waited for", n.waitForStatus(host, "c is silent", func(s agentStatus) bool { return !s.Peers["c"].Answers }))
	}
	n.Unblackhole("router:eth3")
	n.waitForPeers()

	n.shell("b", "nft flush ruleset")
	n.waitForProblem("b", "flush only its own tables")
	n.shell("b", "ip link del "+Device)
	n.WaitFor("the device is back", deadline, func() bool { return strings.Contains(n.shell("b", "ip link"), Device) })

	n.Node("router").Must("nft", `table inet fragments { chain prerouting { type filter hook prerouting priority -500;
			ip frag-off & 0x3fff != 0 drop; }; }`)
	n.waitForStatus("a", "the MTU is measured", func(s agentStatus) bool { return s.Peers["b"].MaxPacket != 0 })
}

func TestSkippedNodeLosesOnlyItsConnectionsAtThatPort(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4).startForwarding()
	atA := n.connect(1)
	idleAtA := n.connect(1)
	n.route("c")
	atC := n.connect(1)
	n.route("b")
	skip := func(ports map[uint16][]string) {
		desired := Desired{Peers: n.desired.Peers}
		for _, vip := range n.desired.VIPs {
			vip.Skip = ports
			desired.VIPs = append(desired.VIPs, vip)
		}
		n.set("b", desired)
	}

	skip(map[uint16][]string{0: {"a"}, 80: nil, 443: {"a", "c"}})
	n.wantAlive(atA, 1)
	skip(map[uint16][]string{80: {"a"}})
	n.wantAlive(atC, 1)
	n.wantReset(atA)
	skip(map[uint16][]string{80: {"a", "c"}})
	n.wantReset(atC)
	skip(nil)
	n.wantAlive(idleAtA, 1)
}

func TestRestartsStallsAndRuleChangesLoseNothing(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	conns := n.connect(5) // older than the rules
	n.startForwarding().route("b")
	many := Desired{Peers: n.desired.Peers, VIPs: slices.Clone(n.desired.VIPs)}
	for address := netip.MustParseAddr("10.255.1.8"); len(many.VIPs) < 5000; address = address.Next() {
		many.VIPs = append(many.VIPs, VIP{Prefix: netip.PrefixFrom(address, 32), Chain: hosts[len(many.VIPs)%3:]})
	}
	countMaps := func() int { return strings.Count(n.shell("b", "nft -t list maps"), "map ") }
	n.keepBusy(conns, func() {
		n.agents["a"].Kill()
		n.agents["b"].Kill()
		n.startAgent("b")
		n.set("b", n.desired)
		n.agents["b"].Stop()
		time.Sleep(2 * maxUnanswered * probeInterval)
		n.agents["b"].Cont()
		for range 3 {
			n.set("b", many)
			n.set("b", n.desired)
		}
		n.WaitFor("old maps are pruned", deadline, func() bool { return countMaps() == 4*len(prefixes) })
	})
	if log := n.agents["b"].Output(); strings.Contains(log, "answers=false") || strings.Contains(log, "restoring") {
		t.Errorf("b evicted a peer or repaired intact rules:\n%s", log)
	}
}

func TestDeviceOfAnEarlierReleaseIsAdopted(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.shell("a", fmt.Sprintf("ip link add %s address %s type vxlan id %d dstport %d local %s nolearning udpcsum", // with Linux's source ports
		Device, macOf("a"), DefaultVNI, DefaultPort, n.desired.Peers[0].Address))
	index := func() string { return n.shell("a", "ip -oneline link show "+Device+" | cut -d: -f1") }
	before := index()
	conns := n.startForwarding().connect(2)
	n.route("b")
	n.keepBusy(conns, func() { n.waitForCount("a", 2) })
	if after := index(); after != before {
		t.Errorf("the device %s was replaced by %s, which interrupts its connections", before, after)
	}
}

func macOf(host string) net.HardwareAddr {
	mac := tunnelMAC(host)
	return mac[:]
}

func TestDamageIsRepairedAndCleanupRemovesEverything(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.plainTables = true
	conns := n.startForwarding().connect(1)
	n.route("b")
	for _, damage := range []string{
		"nft flush ruleset",
		"nft insert rule ip6 rhid-forward output accept",
		"nft 'add table ip rhid-forward { flags dormant; }'",
		"nft list chain ip rhid-forward resets | sed -n 's/.*@/flush map ip rhid-forward /p' | nft -f -",
	} {
		repairs := func() int { return strings.Count(n.agents["b"].Output(), "restoring") }
		before := repairs()
		n.shell("b", damage)
		n.WaitFor("repair after "+damage, deadline, func() bool { return repairs() > before })
		slices.Reverse(n.desired.VIPs) // the same plan, so this only waits for the repair to finish
		n.set("b", n.desired)
		n.wantAlive(conns, 1)
	}
	n.waitForProblem("b", "flush only its own tables")
	n.shell("b", "ip link del "+Device)
	n.wantAlive(conns, 1)

	n.set("b", Desired{})
	n.wantReset(conns)
	n.agents["a"].Kill()
	for _, want := range []int{3, 0} {
		n.Node("a").Go(func() {
			if removed, err := Cleanup(); err != nil || len(removed) != want {
				t.Errorf("Cleanup() = %q, %v, want %d objects", removed, err, want)
			}
		})
	}
	for _, host := range []string{"a", "b"} {
		if left := n.shell(host, "nft list tables; ip link"); strings.Contains(left, Device) {
			t.Errorf("left on %s:\n%s", host, left)
		}
	}

	n.shell("b", "ip link add other type vxlan id 151 dstport 4151")
	if status := n.ask("b", &n.desired); !strings.Contains(status.Err, "VXLAN device") {
		t.Errorf("with the VNI in use, the error is %q", status.Err)
	}
	n.shell("b", "ip link del other")
	n.waitForStatus("b", "the retry succeeds", func(s agentStatus) bool { return s.Err == "" })
}

func TestForwardingThroughStatefulFirewalls(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	for _, host := range hosts {
		n.Node(host).Must("nft", `table inet firewall { chain input { type filter hook input priority 0; policy drop;
			iif lo accept; meta l4proto ipv6-icmp accept; ct state established,related accept; ct state invalid drop;
			tcp dport 80 tcp flags & (syn|ack) == syn accept; udp dport 4151 accept; }; }`)
	}
	n.startForwarding()
	var conns []*connection
	for _, host := range []string{"a", "c", "b", "a"} {
		n.route(host)
		conns = append(conns, n.connect(2)...)
		n.wantAlive(conns, 20000)
	}
}

func TestDroppedFragmentsAreDetectedAndAvoided(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4).startForwarding()
	n.Node("router").Must("nft", `table inet fragments { chain prerouting { type filter hook prerouting priority -500;
			ip frag-off & 0x3fff != 0 drop; }; }`)
	n.shell("client", "ip link set eth1 gso_max_segs 1")
	n.waitForStatus("a", "b drops fragments", func(s agentStatus) bool { return s.Peers["b"].DropsFragments })
	conns := n.connect(1)
	n.route("b")
	n.wantAlive(conns, 256<<10)
	n.shell("router", "nft delete table inet fragments")
	n.waitForStatus("a", "fragments arrive", func(s agentStatus) bool { return !s.Peers["b"].DropsFragments })
}

func TestFullSizePacketsPassWithoutOffload(t *testing.T) {
	t.Parallel()
	forEachUnderlay(t, func(_ *testing.T, n *network) {
		n.shell("client", "ip link set eth1 gso_max_segs 1")
		conns := n.connect(1)
		n.route("b")
		n.wantAlive(conns, 1<<20)
	})
}

func TestOnlyPeersCanUseTheTunnel(t *testing.T) {
	t.Parallel()
	forEachUnderlay(t, func(t *testing.T, n *network) {
		conns := n.connect(1)
		n.route("c")
		n.wantAlive(conns, 1)
		// Host c keeps a working tunnel and its rules, but leaves a's cluster.
		n.agents["b"].Kill()
		n.agents["c"].Kill()
		n.set("a", Desired{Peers: n.desired.Peers[:2], VIPs: n.desired.VIPs})
		for _, conn := range conns {
			fmt.Fprint(conn, "\n")
			_ = conn.SetDeadline(time.Now().Add(150 * time.Millisecond))
			if got, _ := conn.Read(make([]byte, 2)); got > 0 {
				t.Errorf("a answered a packet for %s from a host outside the cluster", conn.RemoteAddr())
			}
		}
		n.set("a", n.desired)
		for _, conn := range conns {
			_ = conn.SetDeadline(time.Now().Add(deadline))
			if _, err := conn.Read(make([]byte, 2)); err != nil {
				t.Errorf("with c as a peer again: %v", err)
			}
		}

		// Even a peer cannot open a connection through the tunnel.
		endpoints, _ := newEndpoints(n.desired.Peers[2], n.desired.Peers, nil)
		n.route("a")
		n.changeVIPs("c", "del")
		n.shell("c", fmt.Sprintf("ip route add %s via %s dev %s onlink src 10.1.3.1", prefixes[0], endpoints["a"].gateway4, Device))
		n.Node("c").Sysctl("net.ipv4.conf.all.rp_filter", "2")
		if conn, err := n.Node("c").Dial(netip.MustParseAddrPort(targets[0]), 300*time.Millisecond); err == nil {
			conn.Close()
			t.Error("a accepted a SYN from the tunnel")
		}
	})
}

func TestFullFlowSetResetsAndWarns(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4)
	n.flowLimit = 1
	n.plainTables = true
	conns := n.startForwarding().connect(1)
	n.shell("b", "nft 'add element ip rhid-forward refused { 10.1.4.1 . 1 . 10.255.0.10 . 80 timeout 1h }'")
	n.route("b")
	n.wantReset(conns[:1])
	n.connect(1)
	n.waitForStatus("b", "it warns", func(s agentStatus) bool { return len(s.Warnings) == 1 })
}

func TestNewConnectionsStayLocalWithSYNCookiesAndReusedPorts(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, underlay4).startForwarding()
	n.Node("b").Sysctl("net.ipv4.tcp_syncookies", "2")
	for _, target := range targets[:2] {
		n.route("a")
		for _, host := range []string{"a", "b"} {
			conn := &connection{host: host}
			// A child process of a parallel test can hold the closed socket, and so the port, until it execs.
			n.WaitFor("a connection from a fixed port", deadline, func() bool {
				dialer := net.Dialer{LocalAddr: &net.TCPAddr{Port: 5000}, Timeout: deadline}
				n.Node("client").Go(func() { conn.Conn, _ = dialer.Dial("tcp", target) })
				return conn.Conn != nil
			})
			n.wantAlive([]*connection{conn}, 1)
			n.route("b")
			n.wantAlive([]*connection{conn}, 1)
			if err := conn.Conn.(*net.TCPConn).SetLinger(0); err != nil {
				t.Fatal(err)
			}
			conn.Close()
		}
	}
	n.waitForCount("a", 0) // the clients' resets were forwarded too
}
