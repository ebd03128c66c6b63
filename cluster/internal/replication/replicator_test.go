package replication

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"rhid/cluster/internal/events"
	"rhid/cluster/internal/identity"
	"rhid/cluster/internal/membership"
	"rhid/cluster/internal/record"
)

// number is a state whose deltas are sums.
type number struct {
	Value    int
	Previous uint64
}

func (number) IsLeaving() bool  { return false }
func (number) NodeList() string { return "" }
func (n number) Base() uint64   { return n.Previous }

func (n number) Apply(d Delta) (State, error) { return number{Value: n.Value + d.(number).Value}, nil }

// wholeNumber is no Delta.
type wholeNumber struct{ State }

func newReplicator(self, peer string) *Replicator {
	queue := events.NewQueue(time.Now)
	fast, _ := membership.ProfileOf("fast")
	members := membership.NewTable(membership.Settings{Self: self, Profile: fast}, queue)
	x := New(Settings{
		Members: members, Store: record.NewStore(self), IDs: identity.NewRegistry(self, identity.Keys{}, queue), Events: queue,
		Random: rand.New(rand.NewPCG(1, 1)), Wall: time.Now, Unlocked: func(f func()) { f() },
		Parse: func(r *record.Record, text []byte) (any, error) {
			var n number
			err := json.Unmarshal(text, &n)
			if r.Key.Kind == record.State {
				return wholeNumber{n}, err
			}
			return n, err
		},
	})
	members.Gossip = x
	_, added := members.SetNodes([]membership.Node{{Name: self}, {Name: peer}})
	x.PeerUp(x.AddPeer(added[0]), members.MarkAlive(added[0], identity.Meta{}, time.Now()), time.Now())
	return x
}

// deliver empties an outbox, and reports whether it had a message.
func deliver(from, to *Replicator) (sent bool) {
	for m := from.NextMessage(from.Peers[to.self], time.Now()); m != nil; m = from.NextMessage(from.Peers[to.self], time.Now()) {
		m.From = from.self
		sent = true
		to.Receive(to.Peers[from.self], m, time.Now())
	}
	return sent
}

func TestLostDeltaIsFetched(t *testing.T) {
	a, b := newReplicator("a", "b"), newReplicator("b", "a")
	converge := func() {
		for busy := true; busy; {
			busy = deliver(a, b)
			busy = deliver(b, a) || busy
		}
	}
	add := func(value int) {
		head, _ := a.Head("a")
		if err := a.PublishDelta(number{value, head}, fmt.Appendf(nil, `{"Value":%d,"Previous":%d}`, value, head)); err != nil {
			t.Fatal(err)
		}
	}
	if err := a.PublishState(wholeNumber{number{Value: 1}}, []byte(`{"Value":1}`)); err != nil {
		t.Fatal(err)
	}
	converge()
	add(10)
	a.NextMessage(a.Peers["b"], time.Now()) // is lost
	add(100)
	converge()
	if got := b.StateOf("a"); got != (number{Value: 111}) || b.Sync.Certainty != Settled {
		t.Errorf("b is %s, and has %+v", b.Sync.Certainty, got)
	}
}
