package cluster

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"rhid/cluster/memnet"
)

// everyDelay runs f with the network delay that exposed the most failures. RHID_FULL=1 runs three delays 20 times
// each, because message order is random.
func everyDelay(t *testing.T, n int, f func(w *world)) {
	t.Helper()
	seeds := uint64(1)
	delays := []time.Duration{50 * time.Millisecond}
	if os.Getenv("RHID_FULL") != "" {
		seeds = 20
		delays = []time.Duration{0, 20 * time.Millisecond, 50 * time.Millisecond}
	}
	for _, d := range delays {
		t.Run(d.String(), func(t *testing.T) {
			for seed := range seeds {
				t.Run(fmt.Sprint(seed), func(t *testing.T) {
					inWorld(t, n, func(w *world) {
						w.net = memnet.New(seed, memnet.Path{Delay: d, Jitter: d / 4})
						f(w)
					})
				})
			}
		})
	}
}

// never checks repeatedly for d that bad holds on no node.
func (w *world) never(d time.Duration, what string, list []*member, bad func(*member) bool) {
	w.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); w.pass(20 * time.Millisecond) {
		for _, m := range list {
			if bad(m) {
				w.t.Errorf("%s: %s", m.name, what)
				return
			}
		}
	}
}

// deadGossipTime is when memberlist stops gossiping to a dead node, so that broadcasts stay queued for the next node that joins.
const deadGossipTime = 35 * time.Second

func hasIntents(m *member) bool { return len(m.View().Intents) > 0 }

// withStateAndClock gives a node a state directory and the offset that its wall clock has when it starts.
func withStateAndClock(base string, clocks map[string]time.Duration) func(*Settings) {
	return func(s *Settings) {
		s.Dir = filepath.Join(base, s.Self)
		offset := clocks[s.Self]
		s.Wall = func() time.Time { return time.Now().Add(offset) }
	}
}

// A host that returns after its timed drain has expired must not be drained again for the full duration.
func TestDrainExpiredDuringDowntimeStaysExpired(t *testing.T) {
	everyDelay(t, 2, func(w *world) {
		list := w.whole()
		list[1].kill()
		w.pass(deadGossipTime)
		w.set(list[0], "drain", "node:n1", 20*time.Second)
		w.pass(40 * time.Second)
		list[1] = w.start("n1")
		w.never(6*time.Second, "the drain is back", list, hasIntents)
		if !settled(list[0]) || !settled(list[1]) {
			w.t.Error("not even settled")
		}
	})
}

// The same with a partition instead of a restart, and one node that is never cut off.
func TestDrainExpiredDuringPartitionStaysExpired(t *testing.T) {
	everyDelay(t, 3, func(w *world) {
		list := w.whole()
		w.cut(cutAfter(1))
		w.pass(deadGossipTime)
		w.set(list[0], "drain", "node:n2", 20*time.Second)
		w.pass(40 * time.Second)
		w.cut(nil)
		w.never(6*time.Second, "the drain is back", list, hasIntents)
	})
}

// A node that joins late gets only the remaining duration.
func TestDrainExpiresOnTimeOnALateJoiner(t *testing.T) {
	everyDelay(t, 2, func(w *world) {
		list := []*member{w.start("n0")}
		w.pass(time.Second)
		w.set(list[0], "drain", "node:n1", 20*time.Second)
		w.pass(15 * time.Second)
		list = append(list, w.start("n1"))
		w.within(4*time.Second, "n1 obeys", func() bool { return hasIntents(list[1]) })
		w.pass(100 * time.Millisecond)
		if left := list[1].View().Intents[0].Left; left > 5*time.Second {
			w.t.Errorf("%s left", left)
		}
	})
}

// The node that originated a drain restarts with a wrong clock. Once it reaches a peer that kept running, it must
// neither lose nor extend the drain.
func TestDrainTTLSurvivesRestartWithClockSkew(t *testing.T) {
	for _, off := range []time.Duration{time.Hour, -time.Hour} {
		t.Run(off.String(), func(t *testing.T) {
			everyDelay(t, 3, func(w *world) {
				clocks := map[string]time.Duration{}
				keep := withStateAndClock(w.t.TempDir(), clocks)
				list := w.whole(keep)
				w.set(list[0], "drain", "node:n1", 20*time.Second)
				w.pass(time.Second)
				list[0].kill()
				w.pass(8 * time.Second)
				clocks["n0"] = off
				list[0] = w.start("n0", keep)
				w.within(gossipTimeout, "settled", all(list, settled))
				for _, m := range list {
					v := m.View()
					if len(v.Intents) != 1 {
						w.t.Errorf("%s obeys %d intents", m.name, len(v.Intents))
						return
					}
					if d := v.Intents[0].Left - list[1].View().Intents[0].Left; d.Abs() > time.Second {
						w.t.Errorf("%s: %s more is left than at n1", m.name, d)
					}
				}
				w.pass(list[1].View().Intents[0].Left + time.Second)
				w.never(time.Second, "still drained", list, hasIntents)
			})
		})
	}
}

// All nodes restart, one with its clock set back. A drain that had expired stays expired.
func TestExpiredDrainStaysExpiredAfterClockStep(t *testing.T) {
	everyDelay(t, 2, func(w *world) {
		clocks := map[string]time.Duration{}
		keep := withStateAndClock(w.t.TempDir(), clocks)
		list := w.whole(keep)
		w.set(list[0], "drain", "node:n1", 20*time.Second)
		w.pass(30 * time.Second)
		for _, m := range list {
			m.kill()
		}
		clocks["n0"], clocks["n1"] = -time.Hour, -time.Hour
		list = w.startAll(keep)
		w.never(5*time.Second, "the drain is back", list, hasIntents)
	})
}

// A drain that has expired only by the wall clock is not saved as expired, so two restarts with a wrong clock cannot lose it.
func TestDrainSurvivesTwoRestartsWithAWrongClock(t *testing.T) {
	everyDelay(t, 2, func(w *world) {
		clocks := map[string]time.Duration{}
		keep := withStateAndClock(w.t.TempDir(), clocks)
		list := w.whole(keep)
		w.set(list[0], "drain", "node:n1", time.Minute)
		w.pass(time.Second)
		list[0].kill()
		w.cut(cutAfter(1))
		clocks["n0"] = time.Hour
		for range 2 {
			list[0] = w.start("n0", keep)
			w.pass(4 * time.Second)
			if hasIntents(list[0]) {
				w.t.Error("the wall clock was not asked")
			}
			if err := list[0].ClearIntent("freeze", "cluster", "", ""); err != nil { // writes the file
				w.t.Error(err)
			}
			list[0].kill()
		}
		list[0] = w.start("n0", keep)
		w.cut(nil)
		w.within(gossipTimeout, "settled", all(list, settled))
		w.within(2*time.Second, "both obey", all(list, hasIntents))
	})
}

// A peer's state from before a partition is stale. The peer counts as unreachable until its current state has arrived.
func TestStateFromBeforeAPartitionIsNotShownAsCurrent(t *testing.T) {
	everyDelay(t, 4, func(w *world) {
		list := w.whole()
		w.cut(cutAfter(2))
		w.pass(3 * time.Second)
		for _, m := range list {
			w.publish(m, 2)
		}
		w.pass(time.Second)
		w.cut(nil)
		w.never(8*time.Second, "an old word of a node that is back", list, func(m *member) bool {
			for _, n := range m.View().Nodes {
				if n.Liveness == Alive && (n.State == nil || n.State.Load != 2) {
					return true
				}
			}
			return false
		})
		w.within(gossipTimeout, "all are there again", all(list, func(m *member) bool { return m.gone() == "" && settled(m) }))
	})
}

// A node behind a one-way partition, restarted with its clock set back, must not revive a cleared drain.
func TestDrainClearedDuringPartitionStaysCleared(t *testing.T) {
	everyDelay(t, 3, func(w *world) {
		clocks := map[string]time.Duration{}
		keep := withStateAndClock(w.t.TempDir(), clocks)
		list := w.whole(keep)
		for i, d := range []time.Duration{0, time.Minute} {
			w.set(list[i], "drain", fmt.Sprint("node:n", i), d)
		}
		w.pass(time.Second)
		w.cut(func(from, _ netip.Addr) bool { return from == w.nodes[2].Address })
		w.pass(3 * time.Second)
		for i := range 2 {
			w.must(list[1-i].ClearIntent("drain", fmt.Sprint("node:n", i), "bert", ""))
		}
		w.pass(time.Second)
		list[2].kill()
		clocks["n2"] = -time.Hour
		list[2] = w.start("n2", keep)
		w.pass(4 * time.Second)
		w.cut(nil)
		w.never(4*time.Second, "the drain is back", list[:2], hasIntents)
		w.within(gossipTimeout, "n2 knows", func() bool { return !hasIntents(list[2]) })
	})
}
