//go:build integration

package clientwatch

import (
	"net"
	"net/netip"
	"testing"
)

// collect binds a UDP port on all addresses, and never answers.
func (n *namespace) collect(port int) (c *net.UDPConn) {
	n.do(func() { c = must(net.ListenUDP("udp", &net.UDPAddr{Port: port})) })
	n.t.Cleanup(func() { c.Close() })
	return c
}

// message sends one datagram from a new source port.
func (r *rig) message(vip netip.Prefix, port uint16, size int) {
	must(r.client.dial("udp", vip, port, waitLimit).Write(make([]byte, size)))
}

func testOneWayPort(_ *testing.T, r *rig, vip netip.Prefix) {
	r.host.collect(514)
	r.host.collect(515)
	r.watch(vip, Packets, syslog)
	r.message(vip, 514, 100)
	r.message(vip, 515, 100)
	r.expect(vip, syslog, PortReport{Completed: 1, Listener: Listens})
	r.expect(vip, Port{}, PortReport{Completed: 1})

	r.host.rules("filter", "input", 0, "meta l4proto udp drop")
	r.message(vip, 515, 100)
	r.message(vip, 514, 100)
	r.expect(vip, syslog, PortReport{Completed: 1, Failed: 1, Listener: Listens})
	r.expect(vip, Port{}, PortReport{Completed: 1})
}

func TestOneWayPort(t *testing.T) { eachFamily(t, "", testOneWayPort) }

func TestOneWayPortOnBridge(t *testing.T) {
	eachFamily(t, "ip link add up0 up type bridge; ip link set eth0 master up0", testOneWayPort)
}

func TestFragmentedMessage(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.host.collect(514)
	r.watch(vip4, Packets, syslog)
	r.message(vip4, 514, 4000)
	r.expect(vip4, syslog, PortReport{Completed: 1, Listener: Listens})
}

// The kernel limits its ICMP errors, so most datagrams to a closed port get none. Here none does.
func TestClosedPortIsNotOneWay(t *testing.T) {
	eachFamily(t, "", func(_ *testing.T, r *rig, vip netip.Prefix) {
		r.host.rules("filter", "output", 0, "icmp type destination-unreachable drop", "icmpv6 type destination-unreachable drop")
		r.watch(vip, Packets, syslog)
		r.message(vip, 515, 100)
		r.message(vip, 514, 100)
		r.expect(vip, syslog, PortReport{Failed: 1, Listener: NoListener})
		r.expect(vip, Port{}, PortReport{})
	})
}

func TestOneWayPortBehindDNAT(t *testing.T) {
	eachFamily(t, "", func(_ *testing.T, r *rig, vip netip.Prefix) {
		r.container().collect(514)
		r.host.collect(514) // Docker's proxy binds the port, and gets no datagram from another host.
		r.host.collect(5514)
		r.host.rules("nat", "prerouting", -100, "udp dport 514 dnat ip to 10.1.0.2", "udp dport 514 dnat ip6 to fd01::2",
			"udp dport 515 redirect to 5514")
		r.watch(vip, Packets, syslog)
		r.message(vip, 514, 100)
		r.message(vip, 515, 100)
		r.expect(vip, syslog, PortReport{Completed: 1, Listener: Listens})
		r.expect(vip, Port{}, PortReport{Completed: 1})

		r.host.rules("filter", "forward", 0, "meta l4proto udp drop")
		r.message(vip, 514, 100)
		r.expect(vip, syslog, PortReport{Completed: 1, Failed: 1, Listener: Listens})
	})
}

func TestHealthCheckMakesAnAnswerDue(t *testing.T) {
	eachFamily(t, "", func(_ *testing.T, r *rig, vip netip.Prefix) {
		r.host.collect(514)
		r.start(vip, Request{Mode: Packets, Ports: []Port{syslog}, AnswersDue: []uint16{514}})
		r.message(vip, 514, 100)
		r.expect(vip, syslog, PortReport{Failed: 1, Silent: 1, Listener: Listens})

		r.host.rules("filter", "input", 0, "meta l4proto udp drop")
		r.message(vip, 514, 100)
		r.expect(vip, syslog, PortReport{Failed: 2, Silent: 1, Listener: Listens})
	})
}

func TestOneAnswerMakesNoOtherDue(t *testing.T) {
	eachFamily(t, "", func(_ *testing.T, r *rig, vip netip.Prefix) {
		port := Port{Number: 80, UDP: true}
		r.watch(vip, Packets, port)
		r.served("udp", vip, 80)
		r.host.rules("filter", "output", 0, "udp sport 80 drop")
		r.message(vip, 80, 100)
		r.expect(vip, port, PortReport{Completed: 2, Listener: Listens})
	})
}

// Many senders exceed the budget, so the raw sockets must sample the same flows as the packet socket.
func TestBusyOneWayPort(t *testing.T) {
	eachFamily(t, "", func(t *testing.T, r *rig, vip netip.Prefix) {
		r.host.collect(514)
		senders := make([]net.Conn, 100)
		for i := range senders {
			senders[i] = r.client.dial("udp", vip, 514, waitLimit)
		}
		r.watch(vip, Packets, syslog)
		sampledReports := 0
		got := r.until(vip, func(report Report) bool {
			for i := range 8 * len(senders) {
				must(senders[i%len(senders)].Write([]byte("message")))
			}
			if report.Ports[syslog].Sampled {
				sampledReports++
			}
			return sampledReports == 15 // By then a datagram that was missed has failed.
		}).Ports[syslog]
		if got.Completed == 0 || got.Failed > 0 {
			t.Errorf("%+v", got)
		}
	})
}
