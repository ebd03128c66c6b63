package pathprobe

import (
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var (
	testVIP   = netip.MustParsePrefix("10.255.0.1/32")
	testNodes = map[string]netip.Addr{"a": netip.MustParseAddr("10.7.0.1"), "b": netip.MustParseAddr("10.7.0.2")}
)

// node is a Prober whose datagrams the test carries.
type node struct {
	*Prober

	keys    [][]byte
	outbox  []datagram
	now     time.Time
	results map[Target]Result

	uplink   netip.Addr
	fallback []Gateway
	drops    func(Gateway) bool // path probes

	dropsService func(Gateway) bool

	services []ServicePacket // that it has sent
	server   func(ServicePacket) (PacketKind, bool)
	onReset  func(ServicePacket)
}

func newNode(name, key string, rate Rate, vips ...netip.Prefix) *node {
	n := &node{keys: [][]byte{[]byte(key)}, now: time.Unix(1e9, 0), results: map[Target]Result{}}
	n.Prober = New(Options{Cluster: "c", Self: name, Keys: func() [][]byte { return n.keys }, Network: n, Log: slog.New(slog.DiscardHandler)})
	settings := Settings{Nodes: testNodes, VIPs: map[netip.Prefix]Egress{}, LossTime: 2 * time.Second}
	rates := map[netip.Prefix]Rate{}
	for _, vip := range vips {
		settings.VIPs[vip] = Egress{IGP: true}
		rates[vip] = rate
	}
	n.Configure(settings)
	n.SetRates(rates)
	return n
}

func (n *node) Gateways(netip.Prefix, Settings) ([]Gateway, bool) {
	return []Gateway{{Interface: 1, Source: n.uplink}}, true
}

func (n *node) FallbackGateways(netip.Prefix, Settings) ([]Gateway, bool) { return n.fallback, true }

func (n *node) Receive(context.Context, Receiver)        {}
func (n *node) Send(to netip.Addr, payload []byte) error { return n.SendVia(Gateway{}, to, payload) }

func (n *node) SendVia(g Gateway, to netip.Addr, payload []byte) error {
	if n.drops == nil || !n.drops(g) {
		n.outbox = append(n.outbox, datagram{gateway: g, to: to, payload: payload})
	}
	return nil
}

func (n *node) SendService(g Gateway, packet ServicePacket) error {
	if n.dropsService != nil && n.dropsService(g) {
		return nil
	}
	n.services = append(n.services, packet)
	if n.onReset != nil && packet.Kind == Abort {
		n.onReset(packet)
	}
	if n.server != nil && packet.Kind == Request {
		if answer, ok := n.server(packet); ok {
			packet.Kind = answer
			n.DeliverService(packet)
		}
	}
	return nil
}

func (n *node) takeOutbox() []datagram {
	sent := n.outbox
	n.outbox = nil
	return sent
}

// run probes for a while, with peer answering unless it is nil, and returns the VIP probes and the answers.
func (n *node) run(d time.Duration, peer *node) (probes, answers []datagram) {
	for end := n.now.Add(d); n.now.Before(end); {
		n.now = n.Tick(n.now)
		for _, probe := range n.takeOutbox() {
			if probe.gateway != (Gateway{}) {
				probes = append(probes, probe)
			}
			if peer != nil {
				peer.Deliver(probe.to, probe.payload)
				answers = append(answers, n.deliverAll(peer.takeOutbox())...)
			}
		}
	}
	return probes, answers
}

func (n *node) deliverAll(datagrams []datagram) []datagram {
	for _, d := range datagrams {
		n.Deliver(d.to, d.payload)
	}
	return datagrams
}

func (n *node) expect(t *testing.T, when string, want Result) {
	t.Helper()
	maps.Copy(n.results, n.Collect())
	got := n.results[Target{VIP: testVIP}]
	if diff := cmp.Diff(want, Result{Nodes: got.Nodes, Lost: got.Lost}); diff != "" {
		t.Errorf("%s (-want +got):\n%s", when, diff)
	}
}

var reachesB, lost = Result{Nodes: []string{"b"}}, Result{Lost: true}

func TestResultFollowsTheRoute(t *testing.T) {
	a, b := newNode("a", "key", Steady, testVIP), newNode("b", "key", Off)
	a.run(time.Second, b)
	a.expect(t, "routed to b", reachesB)
	a.run(500*time.Millisecond, nil)
	a.expect(t, "a short loss", reachesB)
	a.run(500*time.Millisecond, nil)
	a.expect(t, "a second of loss", lost)
	a.run(time.Second, a)
	a.expect(t, "routed back", Result{Nodes: []string{"a"}})
	a.SetRates(map[netip.Prefix]Rate{testVIP: Off})
	if probes, _ := a.run(time.Second, b); len(probes) > 0 {
		t.Errorf("%d probes at the rate Off", len(probes))
	}
	a.expect(t, "off", Result{})
}

func TestReplayedAndForgedDatagramsChangeNothing(t *testing.T) {
	a, b := newNode("a", "key", Fast, testVIP), newNode("b", "key", Off)
	probes, answers := a.run(200*time.Millisecond, b)
	unanswered, _ := a.run(700*time.Millisecond, nil)
	a.deliverAll(answers)
	a.deliverAll(probes)
	b.deliverAll(probes)
	a.deliverAll(b.takeOutbox())
	a.expect(t, "replayed", lost)

	fresh := unanswered[len(unanswered)-1]
	if b.Deliver(testNodes["b"], fresh.payload); len(b.outbox) > 0 {
		t.Error("a probe that was redirected to a node address was answered")
	}
	b.Deliver(fresh.to, fresh.payload)
	answer := b.takeOutbox()[0]
	for i := range answer.payload {
		forged := slices.Clone(answer.payload)
		forged[i] ^= 1
		a.Deliver(answer.to, forged)
	}
	a.expect(t, "altered", lost)

	a.run(3*generation, newNode("b", "another key", Off))
	a.Deliver(answer.to, answer.payload)
	a.expect(t, "late, or with another key", lost)
}

func TestProbesSurviveAKeyRotation(t *testing.T) {
	a, b := newNode("a", "old", Steady, testVIP), newNode("b", "old", Off)
	a.keys = [][]byte{[]byte("new"), []byte("old")}
	b.keys = [][]byte{[]byte("old"), []byte("new")}
	b.run(time.Second, nil)
	a.run(2*time.Second, b)
	a.expect(t, "halfway", reachesB)
}

func manyVIPs() []netip.Prefix {
	vips := []netip.Prefix{testVIP}
	for len(vips) < 4000 {
		vips = append(vips, netip.PrefixFrom(vips[len(vips)-1].Addr().Next(), 32))
	}
	return vips
}

func TestProbeRateIsBounded(t *testing.T) {
	for rate, perSecond := range map[Rate]int{Steady: 80, Urgent: 4080} {
		probes, _ := newNode("a", "key", rate, manyVIPs()...).run(2*time.Second, newNode("b", "key", Off))
		if got := len(probes) / 2; got > perSecond || got < perSecond*9/10 {
			t.Errorf("rate %d: %d probes a second, want nearly %d", rate, got, perSecond)
		}
	}
}

func TestLongRoundTripDoesNotSustainRetries(t *testing.T) {
	a, b := newNode("a", "key", Steady, testVIP), newNode("b", "key", Off)
	a.run(500*time.Millisecond, nil) // starts the retries
	const roundTrip = 120 * time.Millisecond
	start := a.now
	probes := 0
	inFlight := map[time.Duration][]datagram{}
	for elapsed := time.Duration(0); elapsed < 5*time.Second; elapsed += 10 * time.Millisecond {
		b.deliverAll(inFlight[elapsed])
		a.deliverAll(b.takeOutbox())
		if !start.Add(elapsed).Before(a.now) {
			a.now = a.Tick(a.now)
			inFlight[elapsed+roundTrip] = a.takeOutbox()
			probes += len(inFlight[elapsed+roundTrip])
		}
	}
	if a.expect(t, "at the end", reachesB); probes > 60 {
		t.Errorf("%d probes of one VIP and one peer in 5 s, want about 40", probes)
	}
}

func TestUrgentVIPGoesBeforeABacklog(t *testing.T) {
	a := newNode("a", "key", Fast, manyVIPs()...)
	a.SetRates(map[netip.Prefix]Rate{testVIP: Urgent})
	a.run(600*time.Millisecond, nil)
	a.expect(t, "after 600 ms", lost)
}

func TestWidespreadLossStartsASweep(t *testing.T) {
	a := newNode("a", "key", Steady, manyVIPs()[:1000]...)
	a.run(15*time.Second, newNode("b", "key", Off))
	a.Collect()
	a.run(4*time.Second, nil) // a third of a round at the steady rate
	if got := len(a.Collect()); got < 1000 {
		t.Errorf("%d of 1000 VIPs were found lost", got)
	}
}

func FuzzDecode(f *testing.F) {
	var c codec
	c.setKeys(nil)
	valid := c.encode(message{kind: typeProbe, nonce: 1, address: testVIP.Addr()})
	f.Add(valid)
	f.Add(buildPacket(testNodes["a"], testVIP.Addr(), 7847, 7847, valid))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, payload, ok := parseProbe(data); ok {
			data = payload
		}
		if m, ok := c.decode(data); ok && !slices.Equal(c.encode(m), data) {
			t.Errorf("%x decodes to %+v, which encodes differently", data, m)
		}
	})
}

func TestLateTicksThrottleTheFastRate(t *testing.T) {
	a := newNode("a", "key", Fast, manyVIPs()...)
	a.SetRates(map[netip.Prefix]Rate{testVIP: Urgent})
	const ticks = 20
	a.run(time.Second, nil)
	var probes, urgent int
	for tick := range 2 * ticks {
		a.now = a.Tick(a.now.Add(2 * lateTick))
		for _, probe := range a.takeOutbox() {
			if tick >= ticks && probe.gateway != (Gateway{}) {
				probes++
				if probe.to == testVIP.Addr() {
					urgent++
				}
			}
		}
	}
	if limit := ticks * (minFastBudget + steadyBudget); probes > limit || urgent != ticks {
		t.Errorf("%d late ticks sent %d probes, %d of the urgent VIP; want at most %d, and one each", ticks, probes, urgent, limit)
	}
	a.run(time.Second, nil)
	if recovered, _ := a.run(time.Second, nil); len(recovered) < 3600 {
		t.Errorf("%d probes a second after the overload, want nearly 4000", len(recovered))
	}
}
