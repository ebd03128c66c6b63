package cluster

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"strconv"
	"testing"
	"time"

	"rhid/cluster/memnet"
)

// In these tests the nodes can open no TCP connection, as when a conntrack table is full, while UDP goes on.

// withoutTCP gives every path these impairments, and no TCP.
func (w *world) withoutTCP(impairments memnet.Path) {
	impairments.CutStreams = true
	impairments.Delay = 200 * time.Microsecond
	w.net.SetAll(impairments)
}

// keepAsking sends requests that cannot get through, as the replication of the journal does. It does so until the node ends.
func (m *member) keepAsking(node string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	run := m.run
	m.spawn(func() {
		for tick := time.Tick(100 * time.Millisecond); run.Err() == nil; <-tick {
			ctx, cancel := context.WithTimeout(run, 100*time.Millisecond)
			_, _ = m.Ask(ctx, node, "size", "20") // It cannot succeed.
			cancel()
		}
	})
}

// stateOfSize returns a state whose services compress to about 40 bytes each.
func stateOfSize(services, load int) State {
	s := State{Site: "a", Version: "1", Digest: "d", Load: load, Services: map[string]ServiceState{}}
	for i := range services {
		sum := sha256.Sum256([]byte(strconv.Itoa(i)))
		s.Services[hex.EncodeToString(sum[:])] = ready("")
	}
	return s
}

func (w *world) awaitLoad(limit time.Duration, list []*member, load int) {
	w.t.Helper()
	w.within(limit, "all have the state with the load "+strconv.Itoa(load), all(list, func(m *member) bool {
		return m.see("n0").State.Load == load
	}))
}

func TestStateOfAnySizeNeedsNoTCP(t *testing.T) {
	for _, tt := range []struct {
		services int
		path     memnet.Path
		limit    time.Duration
	}{
		{1, memnet.Path{}, 10 * time.Millisecond},
		{40, memnet.Path{}, 10 * time.Millisecond},
		{MaxServices, memnet.Path{}, 20 * time.Millisecond},
		{40, memnet.Path{MTU: 1232}, 10 * time.Millisecond}, // IPv6's minimum, without the headers
		{40, memnet.Path{Loss: 0.1, Jitter: 5 * time.Millisecond}, 500 * time.Millisecond},
		{MaxServices, memnet.Path{Loss: 0.05, Jitter: 5 * time.Millisecond}, time.Second},
	} {
		t.Run(fmt.Sprintf("%d services, MTU %d, loss %v", tt.services, tt.path.MTU, tt.path.Loss), func(t *testing.T) {
			inCluster(t, 2, func(w *world, list []*member) {
				w.withoutTCP(tt.path)
				list[0].keepAsking("n1")
				list[1].keepAsking("n0")
				for load := 2; load < 6; load++ {
					w.pass(730 * time.Millisecond)
					w.must(list[0].Publish(stateOfSize(tt.services, load)))
					w.awaitLoad(tt.limit, list, load)
				}
			})
		})
	}
}

// The burst outlasts the repeats, gossip's transmissions and the patience of a transfer, but no node is taken for dead.
func TestChangeOutlivesALongBurstOfLossWithoutTCP(t *testing.T) {
	const burst = 2500 * time.Millisecond
	for name, change := range map[string]func(m *member, load int) error{
		"small state": func(m *member, load int) error { return m.Publish(stateOfSize(1, load)) },
		"large state": func(m *member, load int) error { return m.Publish(stateOfSize(200, load)) },
		"delta":       func(m *member, load int) error { return m.PublishChanges(stateOfSize(200, load), nil) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 2, func(w *world) {
				list := w.whole(func(s *Settings) { s.Detection = "wan" })
				for _, m := range list {
					w.must(change(m, 2))
				}
				w.pass(10 * time.Second)
				w.withoutTCP(memnet.Path{CutPackets: true})
				w.must(change(list[0], 3))
				w.must(change(list[0], 4))
				w.pass(burst)
				w.withoutTCP(memnet.Path{})
				w.awaitLoad(burst, list, 4) // The intervals of the reminders double.
			})
		})
	}
}

func TestStateIsRelayedWithoutTCP(t *testing.T) {
	inCluster(t, 3, func(w *world, list []*member) {
		w.withoutTCP(memnet.Path{})
		w.cut(func(from, to netip.Addr) bool { return from == w.nodes[0].Address && to == w.nodes[2].Address })
		w.must(list[0].Publish(stateOfSize(200, 2)))
		w.awaitLoad(400*time.Millisecond, list, 2)
	})
}

func TestLeaveNeedsNoTCP(t *testing.T) {
	inCluster(t, 2, func(w *world, list []*member) {
		w.must(list[0].Publish(stateOfSize(200, 2)))
		w.withoutTCP(memnet.Path{})
		list[0].keepAsking("n1")
		w.pass(time.Second)
		ctx, cancel := context.WithTimeout(w.t.Context(), 300*time.Millisecond)
		defer cancel()
		w.must(list[0].Leave(ctx, "upgrade"))
		w.within(100*time.Millisecond, "n0 has left", func() bool { return list[1].see("n0").Liveness == Left })
	})
}

// The peer answers pings, so nothing else shows that the fragments are lost. The transfer must give way to TCP.
func TestTransferWithoutReceiptsEnds(t *testing.T) {
	inCluster(t, 2, func(w *world, list []*member) {
		w.withoutTCP(memnet.Path{MTU: 1000})
		w.must(list[0].Publish(stateOfSize(200, 2)))
		w.within(600*time.Millisecond, "a connection is tried", func() bool {
			list[0].mu.Lock()
			defer list[0].mu.Unlock()
			return list[0].replicator.Peers["n1"].Streams > 0
		})
	})
}

// The next run has none of the fragments that the earlier one has confirmed, so the transfer must begin again.
func TestRestartEndsATransfer(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		list := w.whole(withKeys(t))
		w.net.SetAll(memnet.Path{Delay: 2 * time.Millisecond})
		w.must(list[0].Publish(stateOfSize(MaxServices, 2)))
		w.pass(5 * time.Millisecond) // One window of fragments is confirmed.
		n1 := list[1].restartWithState()
		w.publish(n1, 1)
		w.within(300*time.Millisecond, "the state arrives", func() bool { return n1.see("n0").State != nil })
	})
}
