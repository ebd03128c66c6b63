//go:build integration

package clientwatch

import (
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/owned"
)

// eachFamily gives each VIP a rig with an echo server on port 80, and with its neighbour table filled.
func eachFamily(t *testing.T, stack string, test func(*testing.T, *rig, netip.Prefix)) {
	t.Parallel()
	for name, vip := range map[string]netip.Prefix{"IPv4": vip4, "IPv6": vip6} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, stack)
			r.host.echo(80)
			r.served("udp", vip, 80)
			test(t, r, vip)
		})
	}
}

func testServedAndDropped(t *testing.T, r *rig, vip netip.Prefix) {
	if first := r.watch(vip, Packets, web); first.Connections || first.Packets || first.Blind != "" {
		t.Errorf("at rest: %+v", first)
	}
	for range 3 {
		r.served("tcp", vip, 80).Close()
	}
	r.expect(vip, web, PortReport{Completed: 3, Working: 3, Listener: Listens})

	old := r.served("tcp", vip, 80)
	r.host.rules("filter", "input", 0, "tcp flags syn / syn,ack drop")
	if !r.watch(vip, Packets, web).Connections {
		t.Error("the first report lacks the connection")
	}
	r.attempt(vip, 80)
	r.attempt(vip, 80)
	r.request(r.request(old))
	r.expect(vip, web, PortReport{Failed: 2, Working: 1, Ignored: true, Listener: Listens})
}

func TestServedThenNewConnectionsDropped(t *testing.T) { eachFamily(t, "", testServedAndDropped) }

func TestBridge(t *testing.T) {
	eachFamily(t, "ip link add up0 up type bridge; ip link set eth0 master up0", testServedAndDropped)
}

func TestRefused(t *testing.T) {
	eachFamily(t, "", func(_ *testing.T, r *rig, vip netip.Prefix) {
		closed := Port{Number: 81}
		closedUDP := Port{Number: 81, UDP: true}
		r.host.rules("filter", "input", 0, "tcp dport 80 reject with icmpx admin-prohibited")
		r.watch(vip, Packets, web, closed, closedUDP)
		r.attempt(vip, 80)
		r.attempt(vip, 81)
		r.attempt(vip, 82)
		must(r.client.dial("udp", vip, 81, waitLimit).Write([]byte("ping")))
		r.expect(vip, web, PortReport{Refused: 1, Listener: Listens})
		r.expect(vip, closed, PortReport{Refused: 1, Listener: NoListener})
		r.expect(vip, closedUDP, PortReport{Refused: 1, Listener: NoListener})
		r.expect(vip, Port{}, PortReport{Refused: 1})
	})
}

func TestRepliesDropped(t *testing.T) {
	eachFamily(t, "", func(_ *testing.T, r *rig, vip netip.Prefix) {
		old := r.served("tcp", vip, 80)
		r.client.rules("filter", "input", 0, "tcp sport 80 drop")
		r.watch(vip, Packets, web)
		r.attempt(vip, 80)
		must(old.Write([]byte("ping")))
		r.expect(vip, web, PortReport{Failed: 1, Stalled: 1, Listener: Listens})
	})
}

func TestIgnoredTerminal(t *testing.T) {
	eachFamily(t, "", func(_ *testing.T, r *rig, vip netip.Prefix) {
		old := r.served("tcp", vip, 80)
		r.host.rules("filter", "input", 0, "tcp dport 80 drop")
		r.watch(vip, Packets, web)
		must(old.Write([]byte("ping")))
		r.expect(vip, web, PortReport{Stalled: 1, Unacknowledged: 1, Unanswered: 1, Ignored: true, Listener: Listens})
	})
}

// A terminal restarts without closing its connection, and connects again from the same port.
func TestRestartedTerminal(t *testing.T) {
	eachFamily(t, "", func(_ *testing.T, r *rig, vip netip.Prefix) {
		r.client.sh("echo 50000 50000 >/proc/sys/net/ipv4/ip_local_port_range")
		old := r.served("tcp", vip, 80).(*net.TCPConn)
		must(0, must(old.SyscallConn()).Control(func(fd uintptr) { // In repair mode, a socket closes without a packet.
			must(0, unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_REPAIR, 1))
		}))
		old.Close()
		r.watch(vip, Packets, web)
		r.served("tcp", vip, 80)
		r.expect(vip, web, PortReport{Completed: 1, Working: 1, Listener: Listens})
	})
}

func TestSilentPortShowsItsEarlierClients(t *testing.T) {
	eachFamily(t, "", func(t *testing.T, r *rig, vip netip.Prefix) {
		old := r.served("tcp", vip, 80)
		r.watch(vip, Packets, web)
		first := r.until(vip, func(Report) bool { return true })
		if got := first.Before[web]; got != (Established{All: 1, Active: 1}) || first.Senders[web]&Probes != 0 {
			t.Errorf("the first report has %+v, and packets of %v", got, first.Senders[web])
		}
		r.request(old)
		r.until(vip, func(report Report) bool { return report.Senders[web] == Clients })
	})
}

func TestFullAcceptQueue(t *testing.T) {
	eachFamily(t, "", func(_ *testing.T, r *rig, vip netip.Prefix) {
		r.host.do(func() { // dual-stack, and with room for two connections
			fd := must(unix.Socket(unix.AF_INET6, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0))
			r.t.Cleanup(func() { unix.Close(fd) })
			must(0, unix.Bind(fd, &unix.SockaddrInet6{Port: 90}))
			must(0, unix.Listen(fd, 1))
		})
		port := Port{Number: 90}
		r.watch(vip, Packets, port)
		r.client.dial("tcp", vip, 90, waitLimit)
		must(r.client.dial("tcp", vip, 90, waitLimit).Write([]byte("ping")))
		r.attempt(vip, 90)
		r.expect(vip, port, PortReport{Completed: 2, Failed: 1, Waiting: 1, Ignored: true, Listener: Listens, QueueFull: true})
	})
}

func TestDNAT(t *testing.T) {
	eachFamily(t, "", func(t *testing.T, r *rig, vip netip.Prefix) {
		container := r.container()
		port := Port{Number: 90}
		container.echo(90, "10.1.0.2", "fd01::2")
		r.host.rules("nat", "postrouting", 100, "ip daddr 203.0.113.1 snat ip to 10.0.0.1")
		if got := r.watch(vip, Sockets, port).Ports[port].Listener; got != NoListener {
			t.Errorf("with SNAT only: listener %d", got)
		}
		r.host.rules("nat", "prerouting", -100, "th dport 90 meta l4proto {tcp, udp} dnat ip to 10.1.0.2",
			"th dport 90 meta l4proto {tcp, udp} dnat ip6 to fd01::2")
		r.served("udp", vip, 90)
		if r.watch(vip, Packets, port).Connections {
			t.Error("connections before the first client")
		}
		r.served("tcp", vip, 90)
		r.expect(vip, port, PortReport{Completed: 1, Working: 1, Listener: MayListen})
		if !r.watch(vip, Packets, port).Connections {
			t.Error("the first report lacks the translated connection")
		}
	})
}

func TestUDP(t *testing.T) {
	eachFamily(t, "", func(t *testing.T, r *rig, vip netip.Prefix) {
		port := Port{Number: 80, UDP: true}
		r.host.echo(81)
		if !r.watch(vip, Packets, port).Connections {
			t.Error("a UDP port may have sessions")
		}
		c := r.request(r.served("udp", vip, 80))
		r.served("udp", vip, 81)
		r.host.rules("filter", "input", 0, "meta l4proto udp drop")
		must(r.client.dial("udp", vip, 81, waitLimit).Write([]byte("ping")))
		must(c.Write([]byte("ping")))
		r.expect(vip, port, PortReport{Completed: 2, Failed: 1, Listener: Listens})
		r.expect(vip, Port{}, PortReport{Completed: 1})
	})
}

func TestSYNProxy(t *testing.T) {
	eachFamily(t, "", func(t *testing.T, r *rig, vip netip.Prefix) {
		dead := Port{Number: 81}
		r.host.rules("filter", "prerouting", -300, "iifname up0 tcp flags syn notrack")
		r.host.rules("filter", "input", 0, "iifname up0 meta l4proto tcp ct state invalid,untracked synproxy mss 1460 wscale 7",
			"ct state invalid drop")
		r.host.sh("echo 0 >/proc/sys/net/netfilter/nf_conntrack_tcp_loose")
		r.watch(vip, Packets, web, dead)
		r.served("tcp", vip, 80)
		r.client.dial("tcp", vip, 81, waitLimit)
		r.expect(vip, web, PortReport{Completed: 1, Working: 1, Listener: Listens})
		got := r.until(vip, func(r Report) bool { return r.Ports[dead].Failed+r.Ports[dead].Refused > 0 }).Ports[dead]
		if got.Completed > 0 {
			t.Errorf("without a listener: %+v", got)
		}
	})
}

func TestOwnTrafficIsNoClient(t *testing.T) {
	eachFamily(t, "", func(t *testing.T, r *rig, vip netip.Prefix) {
		r.request(r.host.dial("tcp", vip, 80, waitLimit))
		r.watch(vip, Packets, web)
		r.request(r.host.dial("tcp", vip, 80, waitLimit))
		r.until(vip, func(Report) bool { return true })
		if got := r.until(vip, func(Report) bool { return true }); got.Packets || got.Connections {
			t.Errorf("from the host itself: %+v", got)
		}
	})
}

func TestClientAtPortOfServiceProbes(t *testing.T) {
	eachFamily(t, "", func(t *testing.T, r *rig, vip netip.Prefix) {
		r.client.sh("echo 61440 61695 >/proc/sys/net/ipv4/ip_local_port_range")
		testServedAndDropped(t, r, vip)
	})
}

func TestPathProbeIsNoClient(t *testing.T) {
	eachFamily(t, "", func(t *testing.T, r *rig, vip netip.Prefix) {
		port := Port{Number: 80, UDP: true}
		r.watch(vip, Packets, port)
		c := r.client.dial("udp", vip, 80, waitLimit)
		must(c.Write(pathProbeTo(vip)))
		if got := r.until(vip, func(r Report) bool { return r.Packets }).Senders[port]; got != Probes {
			t.Errorf("the senders of a path probe are %v", got)
		}
		must(c.Write(make([]byte, len(pathProbeTo(vip)))))
		r.until(vip, func(r Report) bool { return r.Senders[port]&Clients != 0 })
	})
}

// A connection whose node has died only retransmits into the tunnel.
func TestTunnelledConnectionDoesNotStall(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.host.echo(80)
	r.host.link(owned.TunnelDevice, newNamespace(t), "eth0")
	r.host.sh("ip address add 10.2.0.1/24 dev rhid-forward; ip neighbour add 10.2.0.2 lladdr 2:0:0:0:0:1 dev rhid-forward")
	old := r.served("tcp", vip4, 80)
	r.host.sh(`nft 'table ip t { chain c { type filter hook input priority 0; tcp flags ack dup to 10.2.0.2 device rhid-forward drop; }; }'`)
	r.watch(vip4, Packets, web)
	must(old.Write([]byte("ping")))
	r.client.rules("filter", "input", 0, "tcp sport 80 drop")
	r.attempt(vip4, 80) // fails after a second, and so after the retransmissions
	r.expect(vip4, web, PortReport{Failed: 1, Listener: Listens})
}

func TestBlindWithoutCapability(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.host.echo(80)
	r.run(func() { keepCapabilities(unix.CAP_NET_ADMIN) })
	got := r.watch(vip4, Packets, web)
	if !strings.Contains(got.Blind, "give rhid CAP_NET_RAW") || got.Ports[web].Listener != Listens {
		t.Errorf("%+v", got)
	}
}

func TestManyVIPsAndRest(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.host.sh("ip route add local 198.51.100.0/24 dev lo")
	r.host.echo(80, "")
	prefix := netip.MustParsePrefix("198.51.100.0/24")
	r.watch(prefix, Packets, web)
	on := map[netip.Prefix]Request{}
	off := map[netip.Prefix]Request{prefix: {}, vip6: {}}
	for _, vip := range scatteredVIPs(4000) {
		on[vip] = Request{Mode: Packets, Ports: []Port{web}}
		off[vip] = Request{}
	}
	r.watcher.Watch(on)
	r.watch(vip6, Packets, web)
	r.served("tcp", netip.MustParsePrefix("198.51.100.7/32"), 80)
	r.served("tcp", vip6, 80)
	r.expect(prefix, web, PortReport{Completed: 1, Working: 1, Listener: Listens})
	r.expect(vip6, web, PortReport{Completed: 1, Working: 1, Listener: Listens})

	r.watcher.Watch(off)
	r.awaitRest()
}

// The old and the new filter must both fit the default limit of older kernels.
func TestLargestFilterFits(t *testing.T) {
	t.Parallel()
	n := newNamespace(t)
	n.sh("test ! -w /proc/sys/net/core/optmem_max || echo 20480 >/proc/sys/net/core/optmem_max")
	f := largestFilter()
	n.do(func() {
		socket, err := capture.Open(0, maxSnap, maxQueued, f.program())
		if err == nil {
			err = socket.Filter(f.program())
			socket.Close()
		}
		d := openDeliveries(slog.New(slog.DiscardHandler), hostnet.NewView(""), &f)
		defer d.close()
		if err = errors.Join(err, d.refilter(&f)); err != nil || len(d.raw) != 2 {
			t.Errorf("%d instructions, %d raw sockets: %v", len(f.program()), len(d.raw), err)
		}
	})
}
