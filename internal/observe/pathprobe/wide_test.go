package pathprobe

import (
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"
)

const mostPorts = 64

func manyPorts() (ports []uint16) {
	for port := range uint16(mostPorts) {
		ports = append(ports, 9000+port)
	}
	return ports
}

// newWideProber returns a node that probes testVIP at some ports, beside VIPs with the most ports. isDown selects the
// probes that get no answer.
func newWideProber(ports []uint16, wideVIPs int, isDown func(ServicePacket) bool) *node {
	n := newNode("a", "key", Steady, testVIP)
	vips := map[netip.Prefix]Egress{testVIP: {IGP: true, Ports: ports}}
	rates := map[netip.Prefix]Rate{}
	for i := range wideVIPs {
		vip := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 254, 0, byte(i)}), 32)
		vips[vip] = Egress{IGP: true, Ports: manyPorts()}
		rates[vip] = Steady
	}
	n.Configure(Settings{Nodes: testNodes, VIPs: vips, LossTime: 2 * time.Second})
	n.SetRates(rates)
	n.server = func(request ServicePacket) (PacketKind, bool) { return Accept, !isDown(request) }
	return n
}

// timeToConfirm lets the probes that fails selects go unanswered, and returns when a loss at testVIP is confirmed.
func timeToConfirm(t *testing.T, ports []uint16, wideVIPs int, fails func(ServicePacket) bool) (time.Duration, ServiceResult) {
	t.Helper()
	hasFailed := false
	a := newWideProber(ports, wideVIPs, func(request ServicePacket) bool { return hasFailed && fails(request) })
	b := newNode("b", "key", Off)
	a.run(3*time.Second, b)
	a.expectService(t, "at rest", ServiceResult{Answered: AllPorts(len(ports))})
	hasFailed = true
	for took := fastInterval; took < 10*time.Second; took += fastInterval {
		a.services = nil
		a.run(fastInterval, b)
		requests := len(slices.DeleteFunc(a.services, func(p ServicePacket) bool { return p.Kind != Request }))
		if limit := (fastBudget + wideSteadyBudget + steadyBudget) * narrowPorts; requests > limit {
			t.Fatalf("%d service probes in one tick, want at most %d", requests, limit)
		}
		maps.Copy(a.results, a.Collect())
		if result := a.results[Target{VIP: testVIP}].Service; result.Confirmed.Numbers(ports) != nil {
			return took, result
		}
	}
	t.Fatal("no loss is confirmed")
	return 0, ServiceResult{}
}

func TestEachOfManyPortsIsProbed(t *testing.T) {
	ports := manyPorts()
	alone, _ := timeToConfirm(t, ports[:1], 0, func(ServicePacket) bool { return true })
	for _, port := range ports {
		took, result := timeToConfirm(t, ports, 0, func(request ServicePacket) bool { return request.Port == port })
		if lost := result.Lost.Numbers(ports); took > alone || !slices.Equal(lost, []uint16{port}) {
			t.Errorf("port %d: %v is lost after %v, and a service's only port after %v", port, lost, took, alone)
		}
	}
}

func TestWideVIPsDoNotDelayANarrowOne(t *testing.T) {
	all := func(ServicePacket) bool { return true }
	alone, _ := timeToConfirm(t, []uint16{443}, 0, all)
	if took, _ := timeToConfirm(t, []uint16{443}, 60, all); took > alone {
		t.Errorf("the loss is confirmed after %v, and without the wide VIPs after %v", took, alone)
	}
}
