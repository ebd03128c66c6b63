package cluster

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rhid/cluster/internal/record"
	"rhid/cluster/memnet"
	"rhid/services"
)

// ready returns the published state of a service that the node announces.
func ready(evidence string, args ...any) ServiceState {
	why := services.Reason{Code: services.CodeHealthy, Evidence: fmt.Sprintf(evidence, args...)}
	return ServiceState{Fitness: services.Ready, Reason: why, Announcing: true, Places: 2, Of: 2}
}

func TestColdStartSettlesAtOnce(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		list := w.startAll()
		took := w.within(gossipTimeout, "all are settled", all(list, settled))
		if took > 200*time.Millisecond {
			t.Errorf("settled after %s although all were there", took)
		}
		w.ready(list)
		want := []string{"n1", "n2", "n3"}
		w.within(gossipTimeout, "n1 knows whom n0 sees", func() bool { return slices.Equal(list[1].see("n0").Sees, want) })
	})
}

func TestSingle(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		m := w.start("n0")
		w.within(time.Second, "single", func() bool { return m.View().Certainty == Single })
	})
}

func TestSettleWaitsForMissingPeers(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		list := []*member{w.start("n0"), w.start("n1"), w.start("n2")}
		w.pass(2500 * time.Millisecond)
		for _, m := range list {
			if got := m.View().Certainty; got != Settling {
				t.Errorf("%s is %s although n3 may be a moment late", m.name, got)
			}
		}
		w.within(time.Second, "settled after the timeout", all(list, settled))
		if got := list[0].see("n3").Liveness; got != Unknown {
			t.Errorf("n3 is %s, want unknown: it was never seen", got)
		}
		// A node that starts now can rely on the settled peers.
		list[0].kill()
		w.within(gossipTimeout, "n0 is gone", func() bool { return list[1].see("n0").Liveness == Dead })
		m := w.start("n0")
		if took := w.within(gossipTimeout, "settled again", func() bool { return settled(m) }); took > time.Second {
			t.Errorf("settled after %s although n1 and n2 know that n3 is not there", took)
		}
	})
}

func TestIsolated(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		m := w.start("n0")
		w.pass(2900 * time.Millisecond)
		if got := m.View().Certainty; got != Settling {
			t.Errorf("%s before the timeout", got)
		}
		w.within(time.Second, "isolated", func() bool { return m.View().Certainty == Isolated })
		list := []*member{m, w.start("n1"), w.start("n2")}
		w.within(4*time.Second, "all are settled", all(list, settled))
		list[1].kill()
		list[2].kill()
		w.within(2*time.Second, "isolated again", func() bool { return m.View().Certainty == Isolated })
	})
}

func TestNotIsolatedAfterGracefulLeaves(t *testing.T) {
	inCluster(t, 3, func(w *world, list []*member) {
		for _, m := range list[1:] {
			w.must(m.Leave(w.t.Context(), "maintenance"))
			m.kill()
		}
		w.within(gossipTimeout, "both have left", func() bool {
			return list[0].see("n1").Liveness == Left && list[0].see("n2").Liveness == Left
		})
		w.pass(5 * time.Second)
		if got := list[0].View().Certainty; got != Settled {
			t.Errorf("%s, want settled: it is known where the others are", got)
		}
	})
}

func TestDeathAndRestart(t *testing.T) {
	inCluster(t, 4, func(w *world, list []*member) {
		var deaths, returns []time.Duration
		for round := range 5 {
			list[3].kill()
			dead := w.within(gossipTimeout, "n3 is dead", all(list[:3], func(m *member) bool { return m.see("n3").Liveness == Dead }))
			deaths = append(deaths, dead)
			if s := list[0].see("n3").State; s == nil || s.Load != 1 {
				t.Errorf("the last word of n3 is gone: %+v", s)
			}
			list[3] = w.start("n3")
			w.publish(list[3], 1)
			back := w.within(gossipTimeout, "n3 is back", all(list[:3], func(m *member) bool {
				v := m.see("n3")
				return v.Liveness == Alive && v.State != nil && v.Synced
			}))
			returns = append(returns, back)
			t.Logf("round %d: dead after %s, back after %s", round, dead, back)
		}
		slices.Sort(deaths)
		slices.Sort(returns)
		if deaths[2] > 900*time.Millisecond || returns[2] > time.Second {
			t.Errorf("deaths seen after %s, returns after %s", deaths, returns)
		}
	})
}

// A node that restarts within the detection time is never reported dead, but its earlier state is discarded.
func TestQuickRestart(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		dir := t.TempDir()
		keep := func(s *Settings) { s.Dir = dir }
		list := []*member{w.start("n0"), w.start("n1"), w.start("n2", keep)}
		w.ready(list)
		was := list[0].version("n2").Hi
		list[2].kill()
		list[2] = w.start("n2", keep)
		w.within(gossipTimeout, "the old state is no longer believed", func() bool {
			v := list[0].see("n2")
			return v.Liveness == Alive && v.State == nil
		})
		w.publish(list[2], 5)
		w.within(gossipTimeout, "the new state is there", func() bool {
			v := list[0].see("n2")
			return v.State != nil && v.State.Load == 5 && list[0].version("n2").Hi > was
		})
	})
}

func TestLeave(t *testing.T) {
	inCluster(t, 4, func(w *world, list []*member) {
		w.must(list[3].Leave(w.t.Context(), "upgrade"))
		took := w.within(gossipTimeout, "n3 has left", all(list[:3], func(m *member) bool {
			v := m.see("n3")
			return v.Liveness == Left && v.Leaving == "upgrade"
		}))
		if took > 200*time.Millisecond {
			t.Errorf("seen after %s", took)
		}
		if err := list[3].Leave(w.t.Context(), "again"); err != nil {
			t.Errorf("a second Leave: %v", err)
		}
		list[3].kill()
		if err := list[3].Leave(w.t.Context(), "too late"); err != nil {
			t.Errorf("Leave after the end: %v", err)
		}
		// A node that starts later also learns of the leave.
		list[2].kill()
		list[2] = w.start("n2")
		w.within(gossipTimeout, "n2 knows that n3 has left",
			func() bool { return list[2].see("n3").Leaving == "upgrade" && list[2].see("n3").Liveness == Left })
		list[3] = w.start("n3")
		w.within(gossipTimeout, "n3 is back", all(list[:2], func(m *member) bool {
			return m.see("n3").Liveness == Alive && m.see("n3").Leaving == ""
		}))
	})
}

func TestNewAddress(t *testing.T) {
	inCluster(t, 3, func(w *world, list []*member) {
		list[2].kill()
		w.nodes[2].Address = netip.MustParseAddr("10.0.9.9")
		// The node starts at its new address before its failure is detected, and before its peers are reloaded.
		list[2] = w.start("n2")
		w.pass(300 * time.Millisecond)
		for _, m := range list[:2] {
			if !strings.Contains(m.problemSummary(), "name-conflict n2 10.0.9.9:7946") {
				t.Errorf("%s: problems:\n%s", m.name, m.problemSummary())
			}
			w.must(m.SetNodes(w.nodes))
		}
		took := w.within(gossipTimeout, "n2 is back", all(list[:2], func(m *member) bool { return m.see("n2").Liveness == Alive }))
		t.Log("back after", took)
	})
}

func TestNodeAddedAndRemoved(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		four := w.nodes
		w.nodes = four[:3]
		list := w.whole()
		w.nodes = four
		list = append(list, w.start("n3"))
		w.pass(time.Second)
		if p := list[0].problemSummary(); !strings.Contains(p, "unknown-node n3") {
			t.Errorf("problems:\n%s", p)
		}
		for _, m := range list[:3] {
			w.must(m.SetNodes(four))
		}
		w.within(gossipTimeout, "n3 is one of them", all(list, func(m *member) bool { return m.see("n3").Liveness == Alive && settled(m) }))
		for _, m := range list[:3] {
			w.must(m.SetNodes(four[:3]))
			if n := len(m.View().Nodes); n != 3 {
				t.Errorf("%d nodes", n)
			}
		}
		if err := list[0].SetNodes(four[1:]); err == nil {
			t.Error("a cluster without this node was accepted")
		}
		w.pass(time.Second)
		if got := list[0].View().Certainty; got != Settled {
			t.Error(got)
		}
	})
}

// cutAfter separates the first n nodes from the rest.
func cutAfter(n int) func(from, to netip.Addr) bool {
	side := func(a netip.Addr) bool { return int(a.As4()[3]) <= n }
	return func(from, to netip.Addr) bool { return side(from) != side(to) }
}

func TestPartition(t *testing.T) {
	for _, d := range []time.Duration{2 * time.Second, 10 * time.Second, 40 * time.Second, 2 * time.Minute} {
		t.Run(d.String(), func(t *testing.T) {
			inCluster(t, 4, func(w *world, list []*member) {
				w.cut(cutAfter(2))
				w.within(gossipTimeout, "each side sees its own", func() bool {
					return list[0].see("n1").Liveness == Alive && list[0].see("n2").Liveness == Dead &&
						list[3].see("n2").Liveness == Alive && list[3].see("n1").Liveness == Dead
				})
				w.publish(list[0], 8)
				w.publish(list[3], 9)
				w.pass(d)
				if got := list[0].View().Certainty; got != Settled {
					t.Errorf("half of the nodes are %s, want settled", got)
				}
				w.cut(nil)
				took := w.within(5*time.Second, "healed, with all that was missed", all(list, func(m *member) bool {
					return m.gone() == "" && m.see("n0").State.Load == 8 && m.see("n3").State.Load == 9
				}))
				t.Log("healed after", took)
			})
		})
	}
}

func TestOneWayLoss(t *testing.T) {
	inCluster(t, 4, func(w *world, list []*member) {
		a, b := w.nodes[0].Address, w.nodes[3].Address
		w.cut(func(from, to netip.Addr) bool { return from == a && to == b })
		w.pass(3 * time.Second)
		for i := range 5 {
			w.publish(list[0], 10+i)
			took := w.within(gossipTimeout, "n3 hears of n0 by others", func() bool {
				s := list[3].see("n0").State
				return s != nil && s.Load == 10+i
			})
			t.Log("by gossip after", took)
		}
		for _, m := range list {
			if gone := m.gone(); gone != "" {
				t.Errorf("%s: %s", m.name, gone)
			}
		}
	})
}

func TestUDPLost(t *testing.T) {
	inCluster(t, 4, func(w *world, list []*member) {
		cut := cutAfter(2)
		w.paths(func(from, to netip.Addr, p *memnet.Path) { p.CutPackets = cut(from, to) })
		w.pass(10 * time.Second)
		for _, m := range list {
			if gone := m.gone(); gone != "" {
				t.Errorf("%s: %s", m.name, gone)
			}
		}
		if p := list[0].problemSummary(); !strings.Contains(p, "udp-lost n2") || strings.Contains(p, "udp-lost n1") {
			t.Errorf("problems:\n%s", p)
		}
		w.publish(list[0], 10)
		if took := w.within(gossipTimeout, "the change is there over TCP", all(list, func(m *member) bool {
			return m.see("n0").State.Load == 10
		})); took > 50*time.Millisecond {
			t.Errorf("after %s", took)
		}
	})
}

// A path MTU black hole drops large packets without ICMP errors: pings pass, but a large state does not.
func TestLargeGossipLost(t *testing.T) {
	inCluster(t, 2, func(w *world, list []*member) {
		w.paths(func(_, _ netip.Addr, p *memnet.Path) { p.MTU = 1000 })
		w.must(list[0].Publish(largeState(2)))
		w.pass(10 * time.Second)
		if got := list[1].problemSummary(); got != "" {
			t.Errorf("too early:\n%s", got)
		}
		w.pass(20 * time.Second)
		if got := list[1].problemSummary(); !strings.HasPrefix(got, "mtu n0 10.0.0.1: ") || list[1].see("n0").Liveness != Alive {
			t.Errorf("%s: %s", list[1].see("n0").Liveness, got)
		}
		w.paths(func(_, _ netip.Addr, p *memnet.Path) { p.MTU = 0 })
		w.within(gossipTimeout, "the state is there, and the problem over", func() bool {
			return list[1].see("n0").State.Load == 2 && list[1].problemSummary() == ""
		})
	})
}

func TestLoss(t *testing.T) {
	inCluster(t, 4, func(w *world, list []*member) {
		w.paths(func(_, _ netip.Addr, p *memnet.Path) { p.Loss = 0.1 })
		gone := 0
		late := 0
		for i := range 60 {
			w.publish(list[i%4], 100+i)
			took := w.within(gossipTimeout, "the change is there", all(list, func(m *member) bool {
				return m.see(fmt.Sprint("n", i%4)).State.Load == 100+i
			}))
			if took > time.Second {
				late++
			}
			w.pass(time.Second)
			for _, m := range list {
				if m.gone() != "" {
					gone++
				}
			}
		}
		if late > 3 {
			t.Errorf("%d of 60 changes took more than a second", late)
		}
		if gone > 0 {
			t.Errorf("%d times a live node was taken for dead", gone)
		}
	})
}

// A state that exceeds one packet propagates as quickly as a small one.
func TestLargeState(t *testing.T) {
	inCluster(t, 4, func(w *world, list []*member) {
		s := State{Site: "a", Version: "1", Digest: "d", Services: map[string]ServiceState{}}
		for i := range 2000 {
			s.Services[fmt.Sprintf("service-%04d", i)] = ready("HTTP 200 in %d.%d ms from 10.9.%d.%d:8080 %x", i%7, i, i%250, i%249, i*i*7919)
		}
		w.must(list[0].Publish(s))
		took := w.within(gossipTimeout, "all have it", all(list, func(m *member) bool { return len(m.see("n0").State.Services) == 2000 }))
		t.Log(took)
		if took > 50*time.Millisecond {
			t.Errorf("after %s", took)
		}
		if got, want := list[3].see("n0").State.Services["service-1999"], s.Services["service-1999"]; got.Evidence != want.Evidence {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

// After a stall, the view is unsettled until all peers are resynchronised, even for a reader that runs before the loop does.
func TestStall(t *testing.T) {
	inCluster(t, 3, func(w *world, list []*member) {
		m := list[0]
		m.mu.Lock()
		m.members.Start(time.Now().Add(-10 * time.Second))
		stalled := time.Now()
		m.mu.Unlock()
		if got := m.View().Certainty; got != Settling {
			t.Errorf("%s right after the stall", got)
		}
		took := w.within(gossipTimeout, "settled again", func() bool {
			return settled(m) && m.View().Since.After(stalled)
		})
		if took > 500*time.Millisecond {
			t.Errorf("settled after %s although all answer", took)
		}
	})
}

func TestStallDoesNotBlamePeers(t *testing.T) {
	inCluster(t, 3, func(w *world, list []*member) {
		const stall = 10 * time.Second
		m := list[0]
		m.mu.Lock()
		m.members.Start(time.Now().Add(-stall))
		for _, p := range m.replicator.Peers {
			p.AliveAt = p.AliveAt.Add(-stall)
			p.Pong = p.Pong.Add(-stall)
		}
		m.mu.Unlock()
		before := m.problemSummary()
		m.step(time.Now())
		if after := m.problemSummary(); before != "" || after != "" {
			t.Errorf("problems before the loop resumes: %q, and after: %q", before, after)
		}
	})
}

// Gossip traffic is low: a state reaches each node about once, and an idle node sends only liveness probes.
func TestTraffic(t *testing.T) {
	inWorld(t, 5, func(w *world) {
		list := w.startAll()
		for _, m := range list {
			w.must(m.Publish(largeState(1)))
		}
		w.within(gossipTimeout, "all are settled", all(list, func(m *member) bool { return settled(m) && m.gone() == "" }))
		list[0].mu.Lock()
		size := uint64(len(list[0].replicator.Store.Entries[record.State.Of("n1")].Body))
		list[0].mu.Unlock()
		_, began := w.net.Traffic()
		if times := float64(began) / float64(size*5*4); times > 2 {
			t.Errorf("each state was sent to each node %.1f times", times)
		}
		w.pass(5 * time.Second)
		packets, idle := w.net.Traffic()
		w.pass(20 * time.Second)
		packetsNow, now := w.net.Traffic()
		a := (packetsNow - packets) / 5 / 20
		b := (now - idle) / 5 / 20
		t.Logf("at the start %d bytes for states of %d; idle, a node sends %d packets and %d bytes a second", began, size, a, b)
		if a > 30 || b > 4_000 {
			t.Error("that is more than it has to say")
		}
	})
}

// largeState returns a state that does not compress well.
func largeState(load int) State {
	s := State{Site: "a", Version: "1", Digest: "d", Load: load, Services: map[string]ServiceState{}}
	for i := range 200 {
		sum := sha256.Sum256([]byte{byte(i)})
		s.Services[hex.EncodeToString(sum[:])] = ready("")
	}
	return s
}

func TestPublishNotifiesOnce(t *testing.T) {
	inCluster(t, 2, func(w *world, list []*member) {
		w.pass(time.Second)
		was := list[1].version("n0").Lo
		for len(list[1].Changes()) > 0 {
			<-list[1].Changes()
		}
		for range 10 {
			w.publish(list[0], 1)
		}
		w.pass(time.Second)
		if got := list[1].version("n0").Lo; got != was {
			t.Errorf("the same state was published again: sequence %d, was %d", got, was)
		}
		if len(list[1].Changes()) > 0 {
			t.Error("Changes told of nothing")
		}
		w.publish(list[0], 2)
		synctest.Wait()
		synctest.Sleep(5 * time.Millisecond)
		if len(list[1].Changes()) == 0 {
			t.Error("Changes did not tell")
		}
		if err := list[0].Publish(State{Site: strings.Repeat("x", 300)}); err == nil {
			t.Error("a state that others would refuse was published")
		}
	})
}

// Checks the detection times that DESIGN.md gives for the three profiles.
func TestDetection(t *testing.T) {
	for _, tt := range []struct {
		name      string
		low, high time.Duration
	}{
		{"fast", 350 * time.Millisecond, 800 * time.Millisecond},
		{"fast with frequent probes", 300 * time.Millisecond, 500 * time.Millisecond},
		{"lan", 1300 * time.Millisecond, 3 * time.Second},
		{"wan", 5500 * time.Millisecond, 15 * time.Second},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inWorld(t, 5, func(w *world) {
				w.net.SetAll(memnet.Path{Delay: 2 * time.Millisecond})
				list := w.whole(func(s *Settings) {
					s.Detection, _, s.FrequentProbes = strings.Cut(tt.name, " with ")
					s.SettleTimeout = 3 * time.Second
				})
				silent := w.nodes[4].Address
				var deaths []time.Duration
				for range 5 {
					w.pass(37 * time.Millisecond)
					w.cut(func(from, to netip.Addr) bool { return from == silent || to == silent })
					took := w.within(20*time.Second, "n4 is dead", all(list[:4], func(m *member) bool { return m.see("n4").Liveness == Dead }))
					t.Log("dead after", took)
					deaths = append(deaths, took)
					if s := list[0].see("n4").Silent; s < took-tt.low {
						t.Errorf("silent for %s only", s)
					}
					w.cut(nil)
					w.within(20*time.Second, "all are back", all(list, func(m *member) bool { return m.gone() == "" && settled(m) }))
				}
				// Probe targets are random, so a detection may take an extra round.
				slices.Sort(deaths)
				if deaths[0] < tt.low || deaths[2] > tt.high || deaths[4] > 2*tt.high {
					t.Errorf("dead after %v, want %s to %s", deaths, tt.low, tt.high)
				}
			})
		})
	}
}
