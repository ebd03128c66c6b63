//go:build integration

package clientwatch

import (
	"net"
	"net/netip"
	"testing"
	"time"
)

// answerFromHost serves a UDP port on the wildcard address, and leaves the source of its answers to the kernel.
func (n *namespace) answerFromHost(port int) {
	c := n.collect(port)
	go func() {
		b := make([]byte, 100)
		for size, from, err := c.ReadFrom(b); err == nil; size, from, err = c.ReadFrom(b) {
			_, _ = c.WriteTo(b[:size], from)
		}
	}()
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

func TestAnswerFromAnotherAddressFails(t *testing.T) {
	eachFamily(t, "", func(_ *testing.T, r *rig, vip netip.Prefix) {
		r.host.answerFromHost(514)
		for _, mode := range []Mode{Look, Packets, Look} {
			r.watch(vip, mode, syslog)
			r.message(vip, 514, 10)
			r.expect(vip, syslog, PortReport{Failed: 1, Misaddressed: 1, Listener: Listens})
		}
	})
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

func TestLookTellsWhichFailingPortIsConnected(t *testing.T) {
	eachFamily(t, "", func(t *testing.T, r *rig, vip netip.Prefix) {
		other := Port{Number: 81}
		r.host.echo(81)
		r.served("tcp", vip, 80)
		r.host.rules("filter", "input", 0, "tcp flags syn drop")
		r.watch(vip, Look, web, other)
		r.attempt(vip, 80)
		r.attempt(vip, 81)
		got := r.until(vip, func(report Report) bool { return report.Ports[web].Failed > 0 && report.Ports[other].Failed > 0 }).Ports
		if !got[web].Connected || got[other].Connected {
			t.Errorf("want only port 80 connected, got %+v", got)
		}
	})
}

func TestLookReportsANewListener(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	if got := r.watch(vip4, Look, web).Ports[web].Listener; got != NoListener {
		t.Fatalf("got the listener %d, want none", got)
	}
	r.host.echo(80)
	r.until(vip4, func(report Report) bool { return report.Ports[web].Listener == Listens })
}

func TestLookReportsOnlyVIPsWithClients(t *testing.T) {
	t.Parallel()
	r := newRig(t, "")
	r.host.echo(514)
	requests := map[netip.Prefix]Request{}
	for _, vip := range scatteredVIPs(4000) {
		requests[vip] = Request{Mode: Look, Ports: []Port{syslog}}
	}
	r.watch(vip6, Look, syslog)
	r.watcher.Watch(requests)
	r.watch(vip4, Look, syslog)
	clear(r.total)
	for answered := 1; answered <= 2; answered++ {
		r.served("udp", vip4, 514)
		r.expect(vip4, syslog, PortReport{Completed: answered, Listener: Listens})
	}
	if len(r.total) != 1 {
		t.Errorf("got reports on %d VIPs, of which one has clients", len(r.total))
	}
	requests[vip4] = Request{}
	requests[vip6] = Request{}
	for vip := range requests {
		requests[vip] = Request{}
	}
	r.watcher.Watch(requests)
	r.awaitRest()
}
