//go:build integration

package clientwatch

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
)

// Clients complete beside unanswered SYNs at ten times the budget, and a quiet port loses nothing.
func TestSYNFlood(t *testing.T) {
	r := newRig(t, "")
	quiet := Port{Number: 81}
	r.host.echo(80)
	r.host.echo(81)
	r.served("udp", vip4, 80)
	r.watch(vip4, Packets, web, quiet)
	stop := make(chan struct{})
	done := r.client.start(func() {
		fd := must(unix.Socket(unix.AF_INET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.IPPROTO_RAW))
		defer unix.Close(fd)
		ticker := time.NewTicker(10 * time.Millisecond)
		defer ticker.Stop()
		for round := range 3000 {
			for i := range 400 {
				from := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 9, byte(round >> 8), byte(round)}), uint16(1024+i))
				syn := capture.Packet{Src: from, Dst: netip.AddrPortFrom(vip4.Addr(), 80), Protocol: unix.IPPROTO_TCP, Flags: capture.SYN}
				_ = unix.Sendto(fd, encode(syn), 0, &unix.SockaddrInet4{Addr: vip4.Addr().As4()})
			}
			select {
			case <-stop:
				return
			case <-ticker.C:
			}
		}
	})
	defer func() { close(stop); <-done }()
	r.until(vip4, func(r Report) bool { return r.Ports[web].Sampled && r.Ports[web].Failed > 3000 })
	for range 10 {
		r.served("tcp", vip4, 80).Close()
		r.served("tcp", vip4, 81).Close()
	}
	r.until(vip4, func(r Report) bool { return r.Ports[web].Completed >= 10 })
	r.expect(vip4, quiet, PortReport{Completed: 10, Working: 10, Listener: Listens})
}

// flood sends 10,000 datagrams a second from some sockets, until the test ends.
func (r *rig) flood(vip netip.Prefix, port uint16, sockets int) {
	senders := make([]net.Conn, sockets)
	for i := range senders {
		senders[i] = r.client.dial("udp", vip, port, waitLimit)
	}
	ctx := r.t.Context()
	go func() {
		for tick, sent := time.Tick(10*time.Millisecond), 0; ctx.Err() == nil; <-tick {
			for range 100 {
				sent++
				_, _ = senders[sent%sockets].Write([]byte("message")) // The socket is closed when the test ends.
			}
		}
	}()
}

func TestLookJudgesABusyPort(t *testing.T) {
	echo := func(r *rig) { r.host.echo(514) }
	collect := func(r *rig) { r.host.collect(514) }
	misaddress := func(r *rig) { r.host.answerFromHost(514) }
	drop := func(r *rig) {
		r.host.echo(514)
		r.host.rules("filter", "input", 0, "udp dport 514 drop")
	}
	for name, c := range map[string]struct {
		server               func(*rig)
		served, misaddressed bool
	}{
		"answered":     {server: echo, served: true},
		"one-way":      {server: collect, served: true},
		"dropped":      {server: drop},
		"misaddressed": {server: misaddress, misaddressed: true},
	} {
		for senders, sockets := range map[string]int{"one sender": 1, "many senders": 500} {
			t.Run(name+"/"+senders, func(t *testing.T) {
				t.Parallel()
				r := newRig(t, "")
				c.server(r)
				r.watch(vip4, Look, syslog)
				r.flood(vip4, 514, sockets)
				got := r.until(vip4, func(report Report) bool {
					counts := report.Ports[syslog]
					return counts.Sampled && counts.Completed+counts.Failed >= 2 && (counts.Misaddressed > 0) == c.misaddressed
				}).Ports[syslog]
				if (got.Completed > 0) != c.served || (got.Failed > 0) == c.served {
					t.Errorf("got %+v, want served: %t", got, c.served)
				}
			})
		}
	}
}

func TestLookPausesWhileABusyPortIsServed(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.host.echo(514)
	r.watch(vip4, Look, syslog)
	r.flood(vip4, 514, 500)
	for range 2 {
		clear(r.total)
		r.until(vip4, func(report Report) bool { return report.Ports[syslog].Completed > 0 })
		r.awaitRest()
	}
	r.host.rules("filter", "input", 0, "udp dport 514 drop")
	r.until(vip4, func(report Report) bool { return report.Ports[syslog].Failed > 0 })
}

func TestBusyLookHidesNoOtherClient(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.host.echo(514)
	r.host.echo(80)
	r.watch(vip6, Packets, web)
	r.watch(vip4, Look, syslog, web)
	r.flood(vip4, 514, 500)
	r.until(vip4, func(report Report) bool { return report.Ports[syslog].Sampled && report.Ports[syslog].Completed > 1000 })
	for _, vip := range []netip.Prefix{vip6, vip4} {
		r.served("tcp", vip, 80)
		r.expect(vip, web, PortReport{Completed: 1, Working: 1, Listener: Listens})
	}
}
