package cluster

import (
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/message"
	"rhid/cluster/memnet"
)

// kernels carries the heartbeats and handshakes of a world, whatever happens to its other traffic.
type kernels struct {
	unreachable atomic.Bool
	heartbeats  atomic.Int64
	lastPacket  sync.Map // of any kind, by source and destination
	lastBeat    sync.Map // the same for heartbeats
}

type probingTransport struct {
	*memnet.Transport
	*kernels

	self netip.Addr
}

func (p probingTransport) LastPacket(from netip.Addr) (packet, heartbeat time.Time) {
	timeIn := func(times *sync.Map) time.Time {
		stored, _ := times.Load([2]netip.Addr{from, p.self})
		at, _ := stored.(time.Time)
		return at
	}
	return timeIn(&p.lastPacket), timeIn(&p.lastBeat)
}

func (p probingTransport) SendHeartbeat(to netip.AddrPort) {
	p.heartbeats.Add(1)
	p.lastPacket.Store([2]netip.Addr{p.self, to.Addr()}, time.Now())
	p.lastBeat.Store([2]netip.Addr{p.self, to.Addr()}, time.Now())
}

func (p probingTransport) StartHandshake(netip.AddrPort) func() bool {
	established := !p.unreachable.Load()
	return func() bool { return established }
}

// withKernels runs test once all nodes are idle.
func withKernels(t *testing.T, nodes int, test func(*world, *kernels, []*member)) {
	t.Helper()
	inWorld(t, nodes, func(w *world) {
		k := &kernels{}
		list := w.whole(func(s *Settings) {
			s.Transport = probingTransport{w.net.Transport(s.self().Address, testPort), k, s.self().Address}
		})
		w.pass(2 * membership.LagWindow)
		test(w, k, list)
	})
}

// overload makes a node lag, and holds up all its messages.
func (m *member) overload() {
	m.receiveLate("n0", &message.Message{Kind: message.Notice}, time.Second)
	m.w.pass(membership.TickEvery)
	self := m.s.self().Address
	m.w.cut(func(from, to netip.Addr) bool { return from == self || to == self })
}

func TestBusyPeerIsNotDeclaredDead(t *testing.T) {
	for _, nodes := range []int{2, 5} {
		withKernels(t, nodes, func(w *world, _ *kernels, list []*member) {
			busy := list[nodes-1]
			busy.overload()
			for range 20 {
				if w.pass(membership.TickEvery); list[0].gone()+busy.gone() != "" {
					w.t.Fatalf("of %d nodes, n0 misses %q and the busy one %q", nodes, list[0].gone(), busy.gone())
				}
			}
			w.cut(nil)
			for range 50 {
				if w.pass(membership.TickEvery); list[0].gone()+busy.gone() != "" {
					w.t.Fatalf("after the overload, n0 misses %q and the busy one %q", list[0].gone(), busy.gone())
				}
			}
		})
	}
}

func TestFailureOfABusyPeerIsDetectedInTime(t *testing.T) {
	fast, _ := membership.ProfileOf("fast")
	usual := fast.EarliestReport(3) + membership.TickEvery
	for name, tt := range map[string]struct {
		fail  func(k *kernels, observer, peer *member)
		limit time.Duration
	}{
		"cannot receive": {func(k *kernels, _, _ *member) { k.unreachable.Store(true) }, usual},
		"frozen":         {func(_ *kernels, _, peer *member) { peer.kill() }, usual},
		"wrong key": {func(_ *kernels, observer, peer *member) {
			observer.reportRefusedMessage(events.Problem{Code: events.WrongKey}, "from="+peer.s.self().Address.String()+":1")
		}, usual},
		"wrong name": {func(_ *kernels, observer, peer *member) {
			observer.mu.Lock()
			defer observer.mu.Unlock()
			_ = observer.members.Admit("other", netip.AddrPortFrom(peer.s.self().Address, testPort))
		}, usual},
		"never replies": {func(*kernels, *member, *member) {}, fast.Settle},
	} {
		t.Run(name, func(t *testing.T) {
			withKernels(t, 3, func(w *world, k *kernels, list []*member) {
				list[2].overload()
				if w.pass(1500 * time.Millisecond); list[0].gone() != "" {
					w.t.Fatal("declared dead while it was only busy")
				}
				tt.fail(k, list[0], list[2])
				w.within(tt.limit, "n0 detects the failure", func() bool { return list[0].see("n2").Liveness == Dead })
			})
		})
	}
}

func TestHeartbeatsEndAfterTheOverload(t *testing.T) {
	withKernels(t, 3, func(w *world, k *kernels, list []*member) {
		list[2].receiveLate("n0", &message.Message{Kind: message.Notice}, time.Second)
		w.pass(4 * membership.LagWindow)
		before := k.heartbeats.Load()
		if w.pass(10 * time.Second); k.heartbeats.Load() != before {
			w.t.Errorf("%d heartbeats", k.heartbeats.Load()-before)
		}
	})
}

// A peer whose packets arrive is no reason to open a firewall, unless its replies stay away for long.
func TestUDPIsNotLostWhilePacketsArrive(t *testing.T) {
	withKernels(t, 3, func(w *world, k *kernels, list []*member) {
		observer, peer := list[0].s.self().Address, list[2].s.self().Address
		w.paths(func(from, to netip.Addr, p *memnet.Path) { p.CutPackets = from == observer && to == peer })
		isReported := func(m *member, about string) bool { return strings.Contains(m.problemSummary(), "udp-lost "+about) }
		hearPeerFor := func(length time.Duration) {
			for range length / membership.TickEvery {
				k.lastPacket.Store([2]netip.Addr{peer, observer}, time.Now())
				w.pass(membership.TickEvery)
			}
		}
		hearPeerFor(5 * time.Second)
		if isReported(list[0], "n2") {
			w.t.Errorf("the node that receives packets reports:\n%s", list[0].problemSummary())
		}
		if !isReported(list[2], "n0") {
			w.t.Error("the node that receives no packet reports nothing")
		}
		hearPeerFor(15 * time.Second)
		if !isReported(list[0], "n2") {
			w.t.Error("a lasting lack of replies is not reported")
		}
	})
}
