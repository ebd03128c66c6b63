package pathprobe

import (
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const https, iso8583 PortSet = 2, 4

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
	a, b := newServiceProber(answers), newNode("b", "key", Off)
	a.run(time.Second, b)
	a.expectService(t, "at rest, without echo requests", ServiceResult{Answered: https | iso8583})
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
	a.expectService(t, "path probes are filtered", ServiceResult{Answered: Echo | https | iso8583})
}

func TestEveryAcceptedServiceProbeIsAborted(t *testing.T) {
	a := newServiceProber(map[uint16]PacketKind{443: Accept, 8583: Refuse})
	a.run(time.Second, newNode("b", "key", Off))
	open, sequences := map[uint32]bool{}, map[uint32]bool{}
	for _, packet := range a.services {
		if packet.Kind == Abort && !open[packet.Sequence] || packet.Kind == Request && sequences[packet.Sequence] {
			t.Fatalf("unexpected %+v", packet)
		}
		open[packet.Sequence], sequences[packet.Sequence] = packet.Kind == Request && packet.Port == 443, true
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
		guessed, foreign := request, request
		guessed.Sequence++
		foreign.Server = testNodes["b"]
		a.DeliverService(guessed)
		a.DeliverService(foreign)
	}
	a.expectService(t, "forged answers", ServiceResult{Lost: https | iso8583, Confirmed: https | iso8583})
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
			request := ServicePacket{Server: netip.MustParseAddr(addresses[1]), Port: port, ClientPort: firstClientPort, Sequence: 7}
			packet := buildServicePacket(netip.MustParseAddr(addresses[0]), request)
			if got, ok := parseServicePacket(packet); !ok || got != request {
				f.Errorf("%+v is read as %+v, %v", request, got, ok)
			}
			f.Add(packet)
		}
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		if got, ok := parseServicePacket(packet); ok && (!got.Server.IsValid() || got.Kind == Abort) {
			t.Errorf("% x is read as %+v", packet, got)
		}
	})
}
