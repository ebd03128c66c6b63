package pathprobe

import (
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/capture"
	"rhid/internal/sys/ippacket"
	"rhid/internal/sys/probemark"
)

var https, iso8583 = PortAt(0), PortAt(1)

// newServiceProber returns a node whose service probes a server answers as the map says. Port 0 is the echo request.
func newServiceProber(answers map[uint16]PacketKind) *node {
	n := newNode("a", "key", Steady, testVIP)
	vips := map[netip.Prefix]Egress{testVIP: {IGP: true, Ports: []uint16{443, 8583}}}
	n.Configure(Settings{Nodes: testNodes, VIPs: vips, LossTime: 2 * time.Second})
	n.server = func(request ServicePacket) (PacketKind, bool) {
		kind, found := answers[request.Port]
		return kind, found
	}
	return n
}

func (n *node) expectService(t *testing.T, when string, want ServiceResult) {
	t.Helper()
	maps.Copy(n.results, n.Collect())
	if diff := cmp.Diff(want, n.results[Target{VIP: testVIP}].Service); diff != "" {
		t.Errorf("%s (-want +got):\n%s", when, diff)
	}
}

func TestServiceResultFollowsThePorts(t *testing.T) {
	answers := map[uint16]PacketKind{0: Accept, 443: Accept, 8583: Accept}
	a := newServiceProber(answers)
	b := newNode("b", "key", Off)
	a.run(time.Second, b)
	a.expectService(t, "at rest, without echo requests", ServiceResult{Answered: AllPorts(2)})
	delete(answers, 443)
	a.run(1500*time.Millisecond, b)
	a.expectService(t, "a blip", ServiceResult{Answered: iso8583, Lost: https})
	a.run(time.Second, b)
	a.expectService(t, "after loss_time", ServiceResult{Answered: iso8583, Lost: https, Confirmed: https})
	answers[443] = Refuse
	a.run(time.Second, b)
	a.expectService(t, "no listener", ServiceResult{Answered: iso8583, Lost: https, Confirmed: https, Refused: https})
	answers[443] = Accept
	a.run(time.Second, nil)
	a.expectService(t, "path probes are filtered", ServiceResult{Answered: AllPorts(2).With(Echo())})
}

func TestEveryAcceptedServiceProbeIsAborted(t *testing.T) {
	expectAborts(t, Accept)
	expectAborts(t, Proxy)
}

func expectAborts(t *testing.T, answer PacketKind) {
	t.Helper()
	a := newServiceProber(map[uint16]PacketKind{443: answer, 8583: Refuse})
	a.run(time.Second, newNode("b", "key", Off))
	open := map[uint64]bool{}
	sequences := map[uint64]bool{}
	for _, packet := range a.services {
		if (packet.Kind == Abort && !open[packet.key()]) || (packet.Kind == Request && sequences[packet.key()]) {
			t.Fatalf("unexpected %+v", packet)
		}
		open[packet.key()] = packet.Kind == Request && packet.Port == 443
		sequences[packet.key()] = true
	}
	if len(sequences) == 0 || slices.Contains(slices.Collect(maps.Values(open)), true) {
		t.Errorf("handshakes that are still open: %v", open)
	}
}

func TestForgedAnswersToServiceProbesChangeNothing(t *testing.T) {
	a := newServiceProber(nil)
	a.run(3*time.Second, newNode("b", "key", Off))
	for _, request := range slices.Clone(a.services) {
		request.Kind = Accept
		guessed := request
		foreign := request
		guessed.Sequence++
		foreign.Server = testNodes["b"]
		a.DeliverService(guessed)
		a.DeliverService(foreign)
	}
	a.expectService(t, "forged answers", ServiceResult{Lost: AllPorts(2), Confirmed: AllPorts(2)})
}

func TestSYNProxyProvesNothing(t *testing.T) {
	answers := map[uint16]PacketKind{443: Accept, 8583: Accept}
	a := newServiceProber(answers)
	b := newNode("b", "key", Off)
	a.run(time.Second, b)
	answers[443] = Proxy
	a.run(time.Second, b)
	a.expectService(t, "a proxy for one port", ServiceResult{Answered: iso8583, Proxied: https})
	answers[8583] = Proxy
	a.run(3*time.Second, nil)
	a.expect(t, "a black hole behind it", lost)
	a.expectService(t, "a black hole behind it", ServiceResult{Proxied: AllPorts(2), Lost: Echo(), Confirmed: Echo()})
}

func TestReceivedFollowsTheProbesOfOtherNodes(t *testing.T) {
	a := newServiceProber(map[uint16]PacketKind{443: Request, 8583: Request})
	b := newNode("b", "key", Off)
	a.run(time.Second, b)
	a.expectService(t, "its own probes", ServiceResult{Returned: true})
	a.DeliverService(ServicePacket{Server: testVIP.Addr(), ClientPort: probemark.FirstPort})
	a.DeliverService(ServicePacket{Server: testNodes["a"], Port: 443, ClientPort: probemark.FirstPort})
	a.expectService(t, "an echo request, and a SYN to another address", ServiceResult{Returned: true})
	syn := ServicePacket{Server: testVIP.Addr(), Port: 443, ClientPort: probemark.FirstPort}
	a.DeliverService(syn)
	a.expectService(t, "a peer's SYN", ServiceResult{Returned: true, Received: true})
	for range 20 {
		a.run(2*steadyInterval, b)
		a.DeliverService(syn)
	}
	a.expectNoChange(t)
	a.run(1500*time.Millisecond, b)
	a.expectService(t, "no more", ServiceResult{Returned: true})
	a.DeliverService(syn)
	a.SetRates(map[netip.Prefix]Rate{testVIP: Off})
	a.DeliverService(syn)
	a.expectService(t, "off", ServiceResult{})
}

func TestReceivedOutlastsARoundOfManyVIPs(t *testing.T) {
	a, b := newNode("a", "key", Steady, manyVIPs()[:400]...), newNode("b", "key", Off)
	a.DeliverService(ServicePacket{Server: testVIP.Addr(), ClientPort: probemark.FirstPort})
	a.run(15*time.Second, b)
	a.expectService(t, "after three rounds", ServiceResult{Received: true})
	a.run(80*time.Second, b)
	a.expectService(t, "after many", ServiceResult{})
}

// expectNoChange fails if the result of the VIP has changed since it was last collected, even if it has changed back.
func (n *node) expectNoChange(t *testing.T) {
	t.Helper()
	if result, changed := n.Collect()[Target{VIP: testVIP}]; changed {
		t.Errorf("the result has changed at rest, last to %+v", result)
	}
}

func TestStallDiscardsResults(t *testing.T) {
	a := newServiceProber(nil)
	a.run(3*time.Second, nil)
	a.expect(t, "before the stall", lost)
	a.Tick(a.now.Add(2 * time.Second))
	a.expect(t, "after it", Result{})
	a.expectService(t, "after it", ServiceResult{})
}

func FuzzParseServicePacket(f *testing.F) {
	for _, addresses := range [][2]string{{"192.0.2.1", "192.0.2.2"}, {"2001:db8::1", "2001:db8::2"}} {
		for _, port := range []uint16{0, 443} {
			request := ServicePacket{Server: netip.MustParseAddr(addresses[1]), Port: port, ClientPort: probemark.FirstPort, Sequence: 7}
			packet := buildServicePacket(netip.MustParseAddr(addresses[0]), request)
			if got, ok := parseServicePacket(packet); !ok || got != request {
				f.Errorf("%+v is read as %+v, %v", request, got, ok)
			}
			f.Add(packet)
		}
		server, client := netip.MustParseAddr(addresses[1]), netip.MustParseAddr(addresses[0])
		for window, kind := range map[uint16]PacketKind{0: Proxy, 1: Accept, 64240: Accept} {
			synAck := ippacket.Words(443, probemark.FirstPort, 0, 0, 0, 8, 5<<12|capture.SYN|capture.ACK, window, 0, 0)
			packet := ipHeader(server, client, unix.IPPROTO_TCP).Packet(synAck)
			want := ServicePacket{Kind: kind, Server: server, Port: 443, ClientPort: probemark.FirstPort, Sequence: 7}
			if got, ok := parseServicePacket(packet); !ok || got != want {
				f.Errorf("a SYN-ACK with window %d is read as %+v, %v", window, got, ok)
			}
			f.Add(packet)
		}
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		got, ok := parseServicePacket(packet)
		if !ok {
			return
		}
		_, _, protocol, tcp := splitIP(packet)
		synAck := protocol == unix.IPPROTO_TCP && tcp[13]&(capture.SYN|capture.RST|capture.ACK) == capture.SYN|capture.ACK
		zeroWindow := synAck && tcp[14]|tcp[15] == 0
		if !got.Server.IsValid() || got.Kind == Abort || zeroWindow != (got.Kind == Proxy) {
			t.Errorf("% x is read as %+v", packet, got)
		}
	})
}
