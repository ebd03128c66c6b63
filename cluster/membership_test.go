package cluster

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"rhid/cluster/internal/membership"
	"rhid/cluster/memnet"
)

func (w *world) wantNoProblems(list []*member) {
	w.t.Helper()
	for _, m := range list {
		if problems, r := m.problemSummary(), m.View().Rejection; problems != "" || r.Reason != "" {
			w.t.Fatalf("%s: rejection %q, problems:\n%s", m.name, r.Reason, problems)
		}
	}
}

func TestReinstalledNodeIsRejectedUntilAllPeersTrustIt(t *testing.T) {
	for name, tt := range map[string]struct {
		downtime time.Duration
		drainAt  int
		unsynced bool
	}{
		"after its death was noticed":  {downtime: time.Minute},
		"before its death was noticed": {},
		"its old key signed the drain": {downtime: time.Minute, drainAt: 2, unsynced: true},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(w *world) {
				list := w.whole(withKeys(t))
				w.set(list[tt.drainAt], "drain", "service:atm", 0)
				w.pass(time.Minute)
				list[2].kill()
				w.pass(tt.downtime)
				list[2] = w.start("n2", withKeys(t))
				m := list[2]
				w.publish(m, 1)
				w.within(gossipTimeout, "it has settled", func() bool { return m.View().Certainty != Settling })
				if v := m.View(); v.Rejection.Reason == "" || v.Rejection.Unsynced != tt.unsynced || (!tt.unsynced && len(v.Intents) != 1) {
					w.t.Fatalf("on settling: %+v, intents %v", v.Rejection, v.Intents)
				}
				w.within(gossipTimeout, "its old state no longer counts", all(list[:2], func(p *member) bool { return p.see("n2").Liveness == Dead }))
				w.publish(list[0], 2)
				w.within(time.Second, "it follows its peers", func() bool { return m.see("n0").State.Load == 2 })
				for _, p := range list[:2] {
					w.pass(10 * time.Second)
					if r := m.View().Rejection; !strings.HasPrefix(r.Reason, p.name) {
						w.t.Fatalf("before %s trusts it: %+v", p.name, r)
					}
					_, err := p.Trust("n2")
					w.must(err)
				}
				w.pass(gossipTimeout)
				w.ready(list)
				w.wantNoProblems(list)
			})
		})
	}
}

func TestRejectionEndsWhenPeersDie(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		list := w.whole(withKeys(t))
		list[1].kill()
		m := w.start("n1", withKeys(t))
		w.publish(m, 1)
		w.within(gossipTimeout, "it is rejected", func() bool { return m.View().Rejection.Reason != "" })
		list[0].kill()
		w.within(3*time.Second, "it may announce", func() bool { return m.View().Rejection == Rejection{} })
	})
}

func TestNewNodeIsRejectedUntilAllPeersListIt(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		nodes := w.nodes
		keep := withKeys(t)
		w.nodes = nodes[:2]
		list := w.whole(keep)
		w.nodes = nodes
		reload := func(m *member) {
			w.must(m.SetNodes(nodes))
			w.must(m.Publish(State{Keys: map[string]string{nodeListKey: "three"}}))
		}
		reload(list[0])
		added := w.start("n2", keep)
		reload(added)
		w.within(gossipTimeout, "it has settled", func() bool { return settled(added) })
		for range 20 {
			if r := added.View().Rejection; !strings.Contains(r.Reason, "of n1") || strings.Contains(list[1].problemSummary(), "unknown-node") {
				w.t.Fatalf("rejection %+v, problems of n1:\n%s", r, list[1].problemSummary())
			}
			w.pass(time.Second)
		}
		reload(list[1])
		w.within(gossipTimeout, "it is accepted", func() bool { return added.View().Rejection == Rejection{} })
		if got := added.see("n1").Liveness; got != Alive {
			w.t.Errorf("n1 is %s when the rejection ends", got)
		}
		w.pass(time.Second)
		w.wantNoProblems(append(list, added))
	})
}

func TestPlannedRestartRaisesNoProblem(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.paths(func(_, _ netip.Addr, p *memnet.Path) { p.Delay = 5 * time.Millisecond })
		keep := withKeys(t)
		list := w.whole(keep)
		for round := range 12 {
			i := round % len(list)
			m := list[i]
			if round%2 == 0 { // memberlist's leave overtakes the leave notice
				list[(i+1)%len(list)].delegate().NotifyLeave(&memberlist.Node{Name: m.name})
				w.pass(membership.TickEvery)
			}
			w.must(m.Leave(w.t.Context(), "restart"))
			m.kill()
			w.pass(time.Duration(round) * 10 * time.Millisecond)
			list[i] = w.start(m.name, keep)
			w.ready(list)
			w.pass(4 * time.Second)
			w.wantNoProblems(list)
		}
	})
}

func TestCapabilitiesReachPeers(t *testing.T) {
	inCluster(t, 2, func(w *world, list []*member) {
		w.must(list[0].Publish(State{Capabilities: []string{CapabilityPathProbes, "newer"}}))
		w.pass(time.Second)
		if state := list[1].see("n0").State; !state.Has(CapabilityPathProbes) || !state.Has("newer") || state.Has(CapabilityKeptLSAs) {
			t.Errorf("n1 sees the capabilities %v", state.Capabilities)
		}
		if err := list[0].Publish(State{Capabilities: make([]string, maxCapabilities+1)}); err == nil {
			t.Error("too many capabilities were published")
		}
	})
}
