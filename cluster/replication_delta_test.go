package cluster

import (
	"errors"
	"maps"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
	"rhid/cluster/internal/replication"
	"rhid/cluster/internal/wire"
	"rhid/cluster/memnet"
)

// author changes a large state service by service. The load numbers the changes.
type author struct {
	*member

	state   State
	history []map[string]ServiceState // by load
}

func newPublisher(m *member) *author {
	p := &author{member: m, state: State{Services: map[string]ServiceState{}}}
	for i := range 2 * minDeltaServices {
		p.state.Services["s"+strconv.Itoa(i)] = ServiceState{Of: 1}
	}
	p.history = append(p.history, maps.Clone(p.state.Services))
	m.w.must(m.Publish(p.state))
	return p
}

func (p *author) change(service string) {
	p.state.Load++
	p.state.Services[service] = ServiceState{Of: 1, Places: p.state.Load}
	p.history = append(p.history, maps.Clone(p.state.Services))
	p.w.must(p.PublishChanges(p.state, []string{service}))
}

func (p *author) knownTo(m *member) bool { return reflect.DeepEqual(m.see(p.name).State, &p.state) }

func (m *member) wantDeltas(node string, want int) {
	m.w.t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, deltas := m.replicator.Head(node); deltas != want {
		m.w.t.Errorf("%s has %d deltas of %s, want %d", m.name, deltas, node, want)
	}
}

// withDeltas runs f in a cluster of four with signed records, in which n0 publishes deltas.
func withDeltas(t *testing.T, f func(w *world, n0 *author, peers []*member)) {
	t.Helper()
	inWorld(t, 4, func(w *world) {
		list := w.whole(func(s *Settings) { s.Dir = w.t.TempDir() })
		for _, m := range list[1:] {
			newPublisher(m)
		}
		n0 := newPublisher(list[0])
		w.pass(2 * time.Second)
		f(w, n0, list[1:])
	})
}

func (m *member) restartWithState() *member {
	m.kill()
	return m.w.start(m.name, func(s *Settings) { s.Dir = m.s.Dir })
}

func TestDeltaReachesPeersAndLeavesEarlierViewsUnchanged(t *testing.T) {
	withDeltas(t, func(w *world, n0 *author, peers []*member) {
		for i, service := range []string{"s1", "s2", "s1"} {
			sparse := peers[0].SparseView().Nodes[0]
			whole := peers[0].see("n0")
			n0.change(service)
			w.must(n0.PublishChanges(n0.state, []string{service})) // a repetition is not sent
			w.within(10*time.Millisecond, "the delta arrives", all(peers, n0.knownTo))
			peers[0].wantDeltas("n0", i+1)
			for _, old := range []*NodeView{&sparse, &whole} {
				if diff := cmp.Diff([]string{service}, peers[0].SparseView().Nodes[0].ChangedSince(old)); diff != "" {
					w.t.Errorf("changed services (-want +got):\n%s", diff)
				}
				if diff := cmp.Diff(n0.history[i], maps.Collect(old.Services)); diff != "" {
					w.t.Errorf("an earlier view (-want +got):\n%s", diff)
				}
			}
		}
	})
}

func TestChangesThatNeedAWholeState(t *testing.T) {
	for name, change := range map[string]func(*author){
		"digest":          func(p *author) { p.state.Digest = "new"; p.change("s2") },
		"added service":   func(p *author) { p.change("new") },
		"removed service": func(p *author) { delete(p.state.Services, "s3"); p.change("s2") },
		"renamed service": func(p *author) { delete(p.state.Services, "s3"); p.change("new") },
		"farewell":        func(p *author) { p.w.must(p.Leave(p.w.t.Context(), "upgrade")) },
		"back to the last whole state": func(p *author) {
			p.state.Load = 0
			p.state.Services = p.history[0]
			p.w.must(p.Publish(p.state))
		},
		"full log": func(p *author) {
			for range replication.MaxDeltas {
				p.change("s2")
			}
		},
		"after a refused state": func(p *author) {
			p.state.Services["s2"] = ServiceState{Misses: []string{strings.Repeat("x", wire.MaxWord+1)}}
			p.state.Services["s3"] = ServiceState{Of: 2}
			if err := p.PublishChanges(p.state, []string{"s2", "s3"}); !errors.Is(err, errState) {
				p.w.t.Errorf("got %v, want %v", err, errState)
			}
			p.change("s2")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withDeltas(t, func(w *world, n0 *author, peers []*member) {
				n0.change("s1")
				change(n0)
				w.within(time.Second, "the state arrives", all(peers, n0.knownTo))
				peers[0].wantDeltas("n0", 0)
			})
		})
	}
}

func TestDeltasUnderLossShowOnlyPublishedStatesInOrder(t *testing.T) {
	withDeltas(t, func(w *world, n0 *author, peers []*member) {
		random := rand.New(rand.NewPCG(1, 2))
		shown := map[string]int{}
		for i := range 200 {
			w.paths(func(_, _ netip.Addr, p *memnet.Path) {
				p.Loss = 0.2
				p.Delay = time.Duration(1+random.IntN(15)) * time.Millisecond
			})
			n0.state.Digest = strconv.Itoa(i / 70) // whole states race with the deltas
			n0.change("s" + strconv.Itoa(random.IntN(len(n0.state.Services))))
			w.pass(5 * time.Millisecond)
			for _, m := range peers {
				got := m.see("n0").State
				if got.Load < shown[m.name] || !reflect.DeepEqual(n0.history[got.Load], got.Services) {
					w.t.Fatalf("%s shows change %d after %d:\n%s", m.name, got.Load, shown[m.name], cmp.Diff(n0.history[got.Load], got.Services))
				}
				shown[m.name] = got.Load
			}
		}
		w.within(gossipTimeout, "the last change arrives", all(peers, n0.knownTo))
	})
}

func TestGapInDeltasIsRepairedInOneRoundTrip(t *testing.T) {
	withDeltas(t, func(w *world, n0 *author, peers []*member) {
		w.cut(func(from, _ netip.Addr) bool { return from == w.nodes[0].Address })
		n0.change("s1")
		w.pass(time.Millisecond)
		w.cut(nil)
		n0.change("s2")
		w.within(10*time.Millisecond, "both deltas arrive", all(peers, n0.knownTo))
		peers[0].wantDeltas("n0", 2)
	})
}

func TestSettledNodeHasTheDeltasOfADeadNode(t *testing.T) {
	withDeltas(t, func(w *world, n0 *author, peers []*member) {
		n0.change("s1")
		n0.change("s2")
		w.pass(5 * time.Second)
		n0.kill()
		w.pass(5 * time.Second)
		n1 := peers[0].restartWithState()
		w.within(gossipTimeout, "n1 settles", func() bool { return settled(n1) })
		if !n0.knownTo(n1) {
			w.t.Errorf("n1 has settled on %+v", n1.see("n0").State)
		}
		n1.wantDeltas("n0", 2)
	})
}

func TestRestartDiscardsEarlierDeltas(t *testing.T) {
	withDeltas(t, func(w *world, n0 *author, peers []*member) {
		n0.change("s1")
		w.pass(time.Second)
		n0 = newPublisher(n0.restartWithState())
		n0.change("s2")
		w.within(gossipTimeout, "the new state arrives", all(peers, n0.knownTo))
	})
}

func TestUnsignedDeltaIsRefused(t *testing.T) {
	withDeltas(t, func(w *world, n0 *author, peers []*member) {
		next := n0.version("n0")
		body := append([]byte{wire.BodyPlain}, `{"load":9,"previous":`+strconv.FormatUint(next.Lo, 10)+"}"...)
		next.Lo++
		delta := record.Record{Key: record.Delta.Of("n0"), Ver: next, Body: body}
		peers[0].inject("n2", &message.Message{Kind: message.Records, Records: []record.Record{delta}})
		if !n0.knownTo(peers[0]) || !strings.Contains(peers[0].problemSummary(), string(ProblemIdentity)) {
			w.t.Errorf("load %d, problems %q", peers[0].see("n0").State.Load, peers[0].problemSummary())
		}
	})
}

func TestDisturbedServicesFollowDeltas(t *testing.T) {
	withDeltas(t, func(w *world, n0 *author, _ []*member) {
		wantOnly := func(service string) {
			for _, view := range []View{n0.View(), n0.SparseView()} {
				if diff := cmp.Diff(map[string]bool{service: true}, view.DisturbedServices()); diff != "" {
					w.t.Errorf("(-want +got):\n%s", diff)
				}
			}
		}
		n0.state.Services["s1"] = ServiceState{Handover: HandoverBlocked}
		w.must(n0.Publish(n0.state))
		wantOnly("s1")
		n0.state.Services["s1"] = ServiceState{}
		n0.state.Services["s2"] = ServiceState{Paths: []Path{{Unreachable: true}}}
		w.must(n0.PublishChanges(n0.state, []string{"s1", "s2"}))
		wantOnly("s2")
	})
}
