package addressprobe

import (
	"errors"
	"maps"
	"net/netip"
	"testing"
	"time"

	"rhid/internal/observe/pathprobe"
)

const lossTime = 2 * time.Second

// network answers each probe after the tick that has sent it.
type network struct {
	*Prober

	replies  map[netip.AddrPort]pathprobe.PacketKind // A target without an entry is silent.
	err      error
	inFlight []pathprobe.ServicePacket
	requests int
	aborts   int
	results  Results
}

func newNetwork(targets ...Target) *network {
	n := &network{replies: map[netip.AddrPort]pathprobe.PacketKind{}, results: Results{}}
	n.Prober = New(func(packet pathprobe.ServicePacket) error {
		if packet.Kind == pathprobe.Abort {
			n.aborts++
		} else if n.err == nil {
			n.requests++
			n.inFlight = append(n.inFlight, packet)
		}
		return n.err
	})
	for _, target := range targets {
		n.replies[target.To] = pathprobe.Accept
	}
	n.Configure(targets, lossTime)
	return n
}

func (n *network) run(period time.Duration) {
	for range period / Interval {
		n.Tick()
		for _, packet := range n.inFlight {
			if kind, answers := n.replies[netip.AddrPortFrom(packet.Server, packet.Port)]; answers {
				packet.Kind = kind
				n.Deliver(packet)
			}
		}
		n.inFlight = nil
		maps.Copy(n.results, n.Collect())
	}
}

func TestResults(t *testing.T) {
	port, echo := netip.MustParseAddrPort("192.0.2.1:443"), netip.MustParseAddrPort("192.0.2.1:0")
	nameServer, ipv6 := netip.MustParseAddrPort("192.0.2.53:53"), netip.MustParseAddrPort("[2001:db8::1]:443")
	silence := func(targets ...netip.AddrPort) func(*network) {
		return func(n *network) {
			for _, to := range targets {
				delete(n.replies, to)
			}
		}
	}
	const confirmed = 2*lossTime + 2*Interval
	for name, tt := range map[string]struct {
		fault func(*network)
		after time.Duration
		want  Result
	}{
		"a gap":                   {silence(port), lossTime, Result{State: Answered}},
		"a gateway's failover":    {silence(port), 2*lossTime + Interval, Result{State: Missing}},
		"the port is dropped":     {silence(port), confirmed, Result{Lost, AddressAnswers}},
		"the port is refused":     {func(n *network) { n.replies[port] = pathprobe.Refuse }, confirmed, Result{Lost, AddressAnswers}},
		"the address is dropped":  {silence(port, echo), confirmed, Result{Lost, OthersAnswer}},
		"only pings pass in IPv4": {silence(port, nameServer), confirmed, Result{Lost, OnlyEchoAnswers}},
		"only IPv6 has a way out": {silence(port, echo, nameServer), confirmed, Result{Lost, NothingAnswers}},
		"no route":                {func(n *network) { n.err = errors.New("unreachable") }, confirmed, Result{Lost, CannotSend}},
		"the address is local":    {func(n *network) { n.err = pathprobe.ErrLocalAddress }, confirmed, Result{State: Untestable}},
		"a SYN proxy":             {func(n *network) { n.replies[port] = pathprobe.Proxy }, confirmed, Result{State: Untestable}},
		"the way out returns": {func(n *network) {
			silence(port, echo, nameServer)(n)
			n.run(time.Minute)
			n.replies[echo] = pathprobe.Accept
			n.replies[nameServer] = pathprobe.Accept
		}, lossTime, Result{Lost, NothingAnswers}},
		"a reload": {func(n *network) {
			silence(port)(n)
			n.run(lossTime)
			n.Configure([]Target{{To: port}, {To: echo, IsControl: true}, {To: nameServer, IsControl: true}}, lossTime)
		}, confirmed - lossTime, Result{Lost, AddressAnswers}},
	} {
		n := newNetwork(Target{To: port}, Target{To: ipv6}, Target{To: echo, IsControl: true}, Target{To: nameServer, IsControl: true})
		n.run(10 * time.Second)
		tt.fault(n)
		if n.run(tt.after); n.results[port] != tt.want {
			t.Errorf("%s: %+v, want %+v", name, n.results[port], tt.want)
		}
	}
}

// A control is probed once a second, so with a short loss time its last reply can be older than the loss.
func TestReplyFromBeforeTheLossProvesNothing(t *testing.T) {
	port := netip.MustParseAddrPort("192.0.2.1:443")
	targets := []Target{{To: port}, {To: netip.MustParseAddrPort("192.0.2.53:53"), IsControl: true}}
	for phase := range time.Duration(slowTicks) {
		n := newNetwork(targets...)
		n.Configure(targets, Interval)
		n.run(10*time.Second + phase*Interval)
		clear(n.replies)
		if n.run(4 * Interval); n.results[port] != (Result{Lost, NothingAnswers}) {
			t.Errorf("phase %d: %+v", phase, n.results[port])
		}
	}
}

func TestReplyMustMatchARequest(t *testing.T) {
	n := newNetwork(Target{To: netip.MustParseAddrPort("192.0.2.1:443")})
	n.Tick()
	reply := n.inFlight[0]
	reply.Kind = pathprobe.Accept
	reply.Sequence++
	if n.Deliver(reply); len(n.Collect()) > 0 {
		t.Error("a reply with another sequence number counts")
	}
	n.Tick()
	reply.Sequence--
	if n.Deliver(reply); len(n.Collect()) != 1 || n.aborts != 1 {
		t.Errorf("a late reply does not count, or has had %d resets", n.aborts)
	}
}

func TestManyTargetsTakeTurns(t *testing.T) {
	targets := make([]Target, 1000)
	for i := range targets {
		targets[i].To = netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 443)
	}
	n := newNetwork(targets...)
	n.run(time.Second)
	n.requests = 0
	if n.run(10 * time.Second); n.requests != 2000 {
		t.Errorf("%d probes in 10 s, want 2000", n.requests)
	}
	delete(n.replies, targets[7].To)
	if n.run(10 * time.Second); n.results[targets[7].To] != (Result{Lost, OthersAnswer}) {
		t.Errorf("the silent target is %+v", n.results[targets[7].To])
	}
}
