//go:build integration

package clientwatch

import (
	"net/netip"
	"testing"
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

func TestLookTellsWhichFailingPortIsConnected(t *testing.T) {
	eachFamily(t, "", func(t *testing.T, r *rig, vip netip.Prefix) {
		other := Port{Number: 81}
		r.host.echo(81)
		r.served("tcp", vip, 80)
		r.host.rules("filter", "input", 0, "tcp flags syn drop")
		r.watch(vip, Look, web, other)
		r.attempt(vip, 80)
		r.attempt(vip, 81)
		report := r.until(vip, func(report Report) bool { return report.Ports[web].Failed > 0 && report.Ports[other].Failed > 0 })
		if !report.Connections {
			t.Error("the report does not say that the VIP has a connection")
		}
		got := report.Ports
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
