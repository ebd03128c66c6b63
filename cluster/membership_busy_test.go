package cluster

import (
	"net/netip"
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
	lastPacket  sync.Map // by source and destination
}

type probingTransport struct {
	*memnet.Transport
	*kernels

	self netip.Addr
}

func (p probingTransport) LastPacket(from netip.Addr) (packet, heartbeat time.Time) {
	stored, _ := p.lastPacket.Load([2]netip.Addr{from, p.self})
	at, _ := stored.(time.Time)
	return at, at
}

func (p probingTransport) SendHeartbeat(to netip.AddrPort) {
	p.heartbeats.Add(1)
	p.lastPacket.Store([2]netip.Addr{p.self, to.Addr()}, time.Now())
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
