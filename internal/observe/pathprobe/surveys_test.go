package pathprobe

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"rhid/internal/sys/probemark"
)

var testUplink = netip.MustParseAddr("10.1.0.11")

// surveyLab has a node whose SYNs to the VIP and to its own address pass a filter each.
type surveyLab struct {
	*node

	peer                 *node
	passesVIP, passesOwn func(ServicePacket) bool
}

func passesAll(ServicePacket) bool { return true }

// passesHalf stands for a bond with one dead member of two.
func passesHalf(syn ServicePacket) bool { return uint32(syn.ClientPort)*2654435761>>31 == 0 }

func newSurveyLab(egress Egress) *surveyLab {
	l := &surveyLab{node: newNode("a", "key", Steady, testVIP), peer: newNode("b", "key", Off), passesVIP: passesAll, passesOwn: passesAll}
	egress.IGP = true
	egress.Ports = []uint16{443}
	l.uplink = testUplink
	l.Configure(Settings{Nodes: testNodes, VIPs: map[netip.Prefix]Egress{testVIP: egress}, LossTime: 2 * time.Second})
	l.server = func(syn ServicePacket) (PacketKind, bool) {
		if syn.Server == testUplink {
			return Request, l.passesOwn(syn)
		}
		return Accept, l.passesVIP(syn)
	}
	l.after(2 * time.Second)
	return l
}

// after probes for a while, and returns the VIP's result.
func (l *surveyLab) after(d time.Duration) Result {
	l.run(d, l.peer)
	maps.Copy(l.results, l.Collect())
	return l.results[Target{VIP: testVIP}]
}

func TestSurveyFindsTheShareAndThePlace(t *testing.T) {
	for name, c := range map[string]struct {
		egress Egress
		own    func(ServicePacket) bool
		want   LinkTest
	}{
		"further away":            {own: passesAll, want: LinkClean},
		"the own link":            {own: passesHalf, want: LinkLossy},
		"no router returns":       {own: func(ServicePacket) bool { return false }, want: LinkUntested},
		"a VIP with scope: site":  {egress: Egress{Shared: true}, own: passesAll, want: LinkClean},
		"the own link, with ECMP": {egress: Egress{Shared: true, SpreadsFlows: true}, own: passesHalf, want: LinkLossy},
	} {
		t.Run(name, func(t *testing.T) {
			l := newSurveyLab(c.egress)
			l.passesVIP = passesHalf
			l.passesOwn = c.own
			l.after(3 * time.Second)
			for range 60 {
				got := l.after(time.Second)
				if flows := got.Flows; flows.Port != 443 || flows.Percent < 35 || flows.Percent > 65 || flows.Link != c.want {
					t.Fatalf("the survey has found %+v, want about 50 %% and link %d", flows, c.want)
				}
				if !got.Service.Confirmed.IsEmpty() {
					t.Fatalf("the port counts as lost: %+v", got)
				}
			}
			l.passesVIP = passesAll
			l.passesOwn = passesAll
			if got := l.after(surveyInterval + time.Second); got.Flows != (FlowLoss{}) {
				t.Errorf("after the repair: %+v", got.Flows)
			}
		})
	}
}

func TestFullConnectionTableLosesThePort(t *testing.T) {
	l := newSurveyLab(Egress{})
	l.passesVIP = func(syn ServicePacket) bool { return syn.ClientPort == probemark.FirstPort }
	got := l.after(4 * time.Second)
	if want := (ServiceResult{Lost: https, Confirmed: https}); got.Service != want || got.Flows.Percent != 100 {
		t.Errorf("with a full table: %+v", got)
	}
	l.passesVIP = passesAll
	if got := l.after(2 * time.Second); got.Service != (ServiceResult{Answered: https}) || got.Flows != (FlowLoss{}) {
		t.Errorf("with room again: %+v", got)
	}
}

func TestFilterAgainstFreshPortsIsNoLoss(t *testing.T) {
	a, b := newFlowProber(false, func(syn ServicePacket) (PacketKind, bool) { return Accept, syn.ClientPort < firstFreshPort })
	a.run(time.Second, b)
	a.expectService(t, "at first", ServiceResult{Answered: https})
	a.run(time.Minute, b)
	a.expectNoChange(t)
}

// tokenBucket passes some packets a second, like nftables' limit.
func tokenBucket(now *time.Time, perSecond float64) func(ServicePacket) bool {
	const burst = 5
	tokens := float64(burst)
	last := *now
	return func(ServicePacket) bool {
		tokens = min(burst, tokens+now.Sub(last).Seconds()*perSecond)
		last = *now
		if tokens < 1 {
			return false
		}
		tokens--
		return true
	}
}

func TestLossThatIgnoresThePortIsNoFlowLoss(t *testing.T) {
	random := func(loss float64) func(*surveyLab) func(ServicePacket) bool {
		source := rand.New(rand.NewPCG(1, 2))
		return func(*surveyLab) func(ServicePacket) bool {
			return func(ServicePacket) bool { return source.Float64() >= loss }
		}
	}
	limit := func(perSecond float64) func(*surveyLab) func(ServicePacket) bool {
		return func(l *surveyLab) func(ServicePacket) bool { return tokenBucket(&l.now, perSecond) }
	}
	for name, filter := range map[string]func(*surveyLab) func(ServicePacket) bool{
		"10 %": random(0.1), "35 %": random(0.35), "60 %": random(0.6), "1/s": limit(1), "3/s": limit(3), "10/s": limit(10),
	} {
		t.Run(name, func(t *testing.T) {
			l := newSurveyLab(Egress{})
			l.passesVIP = filter(l)
			l.passesOwn = l.passesVIP
			l.SetSurveys(map[netip.Prefix]SurveyRequest{testVIP: {Port: 443}})
			for range 600 {
				if got := l.after(steadyInterval).Flows; got.isLossy() {
					t.Fatalf("the survey has found %+v", got)
				}
			}
		})
	}
}

func TestRequestedSurveyReportsACleanPath(t *testing.T) {
	l := newSurveyLab(Egress{})
	l.SetSurveys(map[netip.Prefix]SurveyRequest{testVIP: {Port: 443}})
	if got, want := l.after(500*time.Millisecond).Flows, (FlowLoss{Port: 443, Measured: true, Link: LinkClean}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	l.SetSurveys(map[netip.Prefix]SurveyRequest{testVIP: {}})
	if got := l.after(time.Second).Flows; got != (FlowLoss{}) {
		t.Errorf("after the request has ended: %+v", got)
	}
}

func TestFreshFlowsCostNoPacketsAndFewEntries(t *testing.T) {
	l := newSurveyLab(Egress{})
	l.services = nil
	const seconds = 600
	l.after(seconds * time.Second)
	ports := map[uint16]bool{}
	for _, packet := range l.services {
		ports[packet.ClientPort] = true
	}
	const packetsPerProbe = 2 // a SYN and a reset
	if want := seconds * packetsPerProbe * int(time.Second/steadyInterval); len(l.services) != want || len(ports) != freshPorts+1 {
		t.Errorf("%d packets from %d ports, want %d from %d", len(l.services), len(ports), want, freshPorts+1)
	}
}

func TestSharedVIPStopsReturningAfterAMove(t *testing.T) {
	l := newSurveyLab(Egress{Shared: true})
	reply := Request
	l.server = func(ServicePacket) (PacketKind, bool) { return reply, true }
	l.after(10 * time.Second)
	reply = Accept
	if got := l.after(5 * time.Second).Service; got != (ServiceResult{Answered: https}) {
		t.Errorf("after the route has moved to another host: %+v", got)
	}
}
