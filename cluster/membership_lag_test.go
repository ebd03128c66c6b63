package cluster

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/cluster/internal/message"
	"rhid/cluster/internal/record"
)

// receiveLate delivers a message as if it had waited in the inbox.
func (m *member) receiveLate(from string, msg *message.Message, waited time.Duration) {
	msg.From = from
	m.inbox <- inbound{bytes: msg.Encode(protocolMax), queuedAt: time.Now().Add(-waited)}
}

func TestOverloadDoesNotDelayDetection(t *testing.T) {
	inCluster(t, 4, func(w *world, list []*member) {
		overloaded, healthy := list[0], list[1]
		seesDead := func(m *member) func() bool { return func() bool { return m.see("n3").Liveness == Dead } }
		w.pass(time.Second)
		overloaded.receiveLate("n1", &message.Message{Kind: message.Notice}, time.Second)
		list[3].kill()
		w.within(1500*time.Millisecond, "the healthy node detects the failure", seesDead(healthy))
		w.within(300*time.Millisecond, "the overloaded node detects it too", seesDead(overloaded))
	})
}

func TestUnsignedMessagesDoNotDelayDetection(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		list := w.whole(withKeys(t))
		w.pass(time.Second)
		list[2].kill()
		seesDead := func(m *member) bool {
			list[0].receiveLate("n2", &message.Message{Kind: message.Notice}, 0)
			return m.see("n2").Liveness == Dead
		}
		w.within(2*time.Second, "n1 detects the failure", func() bool { return seesDead(list[1]) })
		w.within(300*time.Millisecond, "n0 detects it too", func() bool { return seesDead(list[0]) })
	})
}

func TestWaitInTheInboxIsNotClockSkew(t *testing.T) {
	inCluster(t, 2, func(w *world, list []*member) {
		const waited = 2 * clockTolerance
		list[0].receiveLate("n1", &message.Message{Kind: message.Same, Nonce: 1, Clock: time.Now().Add(-waited)}, waited)
		w.pass(time.Millisecond)
		if problems := list[0].problemSummary(); strings.Contains(problems, string(ProblemClock)) {
			w.t.Error(problems)
		}
	})
}

func TestRefutedSuspicionKeepsThePeerSynchronised(t *testing.T) {
	inCluster(t, 2, func(w *world, list []*member) {
		n0 := list[0]
		w.pass(time.Second)
		for _, node := range n0.list.Members() {
			n0.delegate().NotifyLeave(node)
			n0.delegate().NotifyJoin(node)
		}
		if n1 := n0.see("n1"); n1.Liveness != Alive || !n1.Synced {
			w.t.Errorf("n1 is %s, synchronised: %t", n1.Liveness, n1.Synced)
		}
	})
}

func TestBacklogHasTheNewestStatesFirst(t *testing.T) {
	var backlog []inbound
	for i, kind := range []record.Kind{record.State, record.Delta, record.Intent, record.State, record.Delta, record.PeerReport} {
		records := []record.Record{{Key: kind.Of("n1")}}
		backlog = append(backlog, inbound{message: &message.Message{Kind: message.Records, Nonce: uint64(i), Records: records}})
	}
	var order []uint64
	for _, in := range newestStatesFirst(backlog) {
		order = append(order, in.message.Nonce)
	}
	if diff := cmp.Diff([]uint64{5, 3, 0, 1, 2, 4}, order); diff != "" {
		t.Errorf("order (-want +got):\n%s", diff)
	}
}

func TestSettlingPeerLeavesTheDeltasAlone(t *testing.T) {
	withDeltas(t, func(w *world, n0 *author, peers []*member) {
		n0.change("s1")
		n1 := peers[0]
		n1.mu.Lock()
		n1.replicator.Sync.Restart(time.Now())
		n1.mu.Unlock()
		w.within(time.Second, "n1 settles", func() bool { return settled(n1) })
		n0.wantDeltas("n0", 1)
	})
}
