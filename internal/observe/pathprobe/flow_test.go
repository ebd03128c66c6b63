package pathprobe

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"rhid/internal/sys/probemark"
)

// newFlowProber returns a node that probes one port, and a peer that answers its path probes.
func newFlowProber(shared bool, server func(ServicePacket) (PacketKind, bool)) (a, b *node) {
	a = newNode("a", "key", Steady, testVIP)
	vips := map[netip.Prefix]Egress{testVIP: {IGP: true, Ports: []uint16{443}, Shared: shared, SpreadsFlows: shared}}
	a.Configure(Settings{Nodes: testNodes, VIPs: vips, LossTime: 2 * time.Second})
	a.server = server
	return a, newNode("b", "key", Off)
}

// sourcePorts counts the reused flows.
func (n *node) sourcePorts() int {
	ports := map[uint16]bool{}
	for _, packet := range n.services {
		if packet.ClientPort < firstFreshPort {
			ports[packet.ClientPort] = true
		}
	}
	return len(ports)
}

func TestDeadMemberOfASharedVIPIsLost(t *testing.T) {
	for name, fault := range map[string]struct {
		replies bool
		refused PortSet
	}{"black hole": {}, "no listener": {true, https}} {
		t.Run(name, func(t *testing.T) {
			// Only one flow reaches the other member, and the fault begins in every phase of the rotation.
			for phase := range 2 * flowsPerPath {
				reply := Accept
				replies := true
				a, b := newFlowProber(true, func(syn ServicePacket) (PacketKind, bool) {
					if syn.ClientPort == probemark.FirstPort+5 {
						return reply, replies
					}
					return Request, true
				})
				a.run(3*time.Second, b)
				a.expectService(t, "both work", ServiceResult{Answered: https, Returned: true})
				a.run(5*time.Second+time.Duration(phase)*steadyInterval, b)
				a.expectNoChange(t)
				reply = Refuse
				replies = fault.replies
				a.run(2500*time.Millisecond, b)
				dead := ServiceResult{Lost: https, Confirmed: https, Refused: fault.refused}
				a.expectService(t, "one is dead", dead)
				a.run(10*time.Second, b)
				a.expectNoChange(t)
				reply = Request
				replies = true
				a.run(steadyInterval, b)
				a.expectService(t, "it has withdrawn", ServiceResult{Returned: true})
			}
		})
	}
}

func TestAnswersOfOtherMembersDoNotHideADeadOne(t *testing.T) {
	for dead := range uint16(flowsPerPath) {
		a, b := newFlowProber(true, func(syn ServicePacket) (PacketKind, bool) { return Accept, syn.ClientPort != probemark.FirstPort+dead })
		a.run(4500*time.Millisecond, b)
		a.expectService(t, "one flow in eight", ServiceResult{Lost: https, Confirmed: https})
	}
}

func TestSingleAnnouncerIsProbedFromAPortThatWorks(t *testing.T) {
	var dead uint16
	a, b := newFlowProber(false, func(syn ServicePacket) (PacketKind, bool) { return Accept, syn.ClientPort != dead })
	a.run(time.Second, b)
	a.expectService(t, "at rest", ServiceResult{Answered: https})
	dead = a.services[0].ClientPort
	a.run(time.Minute, b)
	a.expectNoChange(t)
	if got := a.sourcePorts(); got != 2 {
		t.Errorf("%d source ports, want the dead one and one more", got)
	}
}

func TestReusedSourcePortsAreFew(t *testing.T) {
	for _, c := range []struct {
		shared, answered bool
		want             int
	}{{false, true, 1}, {false, false, flowsPerPath}, {true, true, flowsPerPath}, {true, false, flowsPerPath}} {
		a, b := newFlowProber(c.shared, func(ServicePacket) (PacketKind, bool) { return Accept, c.answered })
		a.SetRates(map[netip.Prefix]Rate{testVIP: Fast})
		a.run(time.Minute, b)
		if got := a.sourcePorts(); got != c.want {
			t.Errorf("%+v: %d source ports", c, got)
		}
	}
}

func TestRoutersDoNotShareSourcePorts(t *testing.T) {
	vip := &target{ports: []uint16{443}}
	vip.setGateways([]Gateway{{Interface: 1}, {Interface: 2}})
	if first, second := vip.service[1].flows.firstPort, vip.service[3].flows.firstPort; second-first < flowsPerPath {
		t.Errorf("the source ports begin at %d and %d", first, second)
	}
}

// lossyListener is a Linux listener behind a lossy link. Unlike Linux, it never repeats a SYN-ACK or times a handshake out.
type lossyListener struct {
	rand            *rand.Rand
	loss, resetLoss float64
	open            map[uint16]uint32 // sequence numbers by source port
}

func (l *lossyListener) inWindow(packet ServicePacket) bool {
	const initialWindow = 29200
	return packet.Sequence-l.open[packet.ClientPort] < initialWindow
}

func (l *lossyListener) syn(packet ServicePacket) (PacketKind, bool) {
	sequence, open := l.open[packet.ClientPort]
	switch {
	case l.rand.Float64() < l.loss, open && (sequence == packet.Sequence || !l.inWindow(packet)):
		return Accept, false
	case open:
		delete(l.open, packet.ClientPort)
		return Refuse, l.rand.Float64() >= l.loss
	default:
		l.open[packet.ClientPort] = packet.Sequence
		return Accept, l.rand.Float64() >= l.loss
	}
}

func (l *lossyListener) reset(packet ServicePacket) {
	if l.rand.Float64() >= l.resetLoss && l.inWindow(packet) {
		delete(l.open, packet.ClientPort)
	}
}

func TestLossOfSomePacketsIsNotConfirmed(t *testing.T) {
	for name, listener := range map[string]lossyListener{"a fifth of all": {loss: 0.2, resetLoss: 0.2}, "every reset": {resetLoss: 1}} {
		for _, shared := range []bool{false, true} {
			listener.rand = rand.New(rand.NewPCG(1, 2))
			listener.open = map[uint16]uint32{}
			a, b := newFlowProber(shared, listener.syn)
			a.onReset = listener.reset
			a.SetRates(map[netip.Prefix]Rate{testVIP: Fast})
			for range 10000 {
				a.run(fastInterval, b)
				if result := a.Collect()[Target{VIP: testVIP}]; !result.Service.Confirmed.IsEmpty() {
					t.Fatalf("%s, shared %v: %+v", name, shared, result)
				}
			}
		}
	}
}

func TestOtherMembersGetPacketsWhileAFlowIsRepeated(t *testing.T) {
	a, b := newFlowProber(true, func(syn ServicePacket) (PacketKind, bool) { return Accept, syn.ClientPort != probemark.FirstPort })
	a.run(10*time.Second, b)
	a.services = nil
	a.run(2*time.Second, b)
	if got := a.sourcePorts(); got != flowsPerPath {
		t.Errorf("packets came from %d source ports in loss_time, want %d", got, flowsPerPath)
	}
}
