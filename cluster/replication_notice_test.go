package cluster

import (
	"net/netip"
	"strconv"
	"testing"
	"time"

	"rhid/cluster/internal/membership"
)

// cutBetween cuts both directions between two nodes, by their index.
func (w *world) cutBetween(i, j int) {
	a, b := w.nodes[i].Address, w.nodes[j].Address
	w.cut(func(from, to netip.Addr) bool { return (from == a && to == b) || (from == b && to == a) })
}

// Gossip alone misses a peer only now and then, hence the many rounds.
func TestChangeBypassesABrokenLink(t *testing.T) {
	for _, size := range []int{3, 4, membership.MaxBurstNodes} {
		t.Run(strconv.Itoa(size), func(t *testing.T) {
			inCluster(t, size, func(w *world, list []*member) {
				w.cutBetween(0, 1)
				for round := 1; round <= 50; round++ {
					w.set(list[0], "drain", "service:s"+strconv.Itoa(round), time.Hour)
					w.publish(list[0], 100+round)
					w.within(300*time.Millisecond, "n1 has both changes", func() bool {
						return len(list[1].View().Intents) == round && list[1].see("n0").State.Load == 100+round
					})
					w.pass(230 * time.Millisecond)
				}
			})
		})
	}
}

func TestDeltaBypassesABrokenLink(t *testing.T) {
	withDeltas(t, func(w *world, n0 *author, peers []*member) {
		w.cutBetween(0, 1)
		for range 50 {
			n0.change("s1")
			w.within(300*time.Millisecond, "n1 has the change", func() bool { return n0.knownTo(peers[0]) })
			w.pass(230 * time.Millisecond)
		}
	})
}

func TestMoreChangesThanOneNoticeHolds(t *testing.T) {
	const changes = 150
	inCluster(t, 4, func(w *world, list []*member) {
		w.cutBetween(0, 1)
		for i := range changes {
			w.set(list[0], "drain", "service:s"+strconv.Itoa(i), 0)
		}
		w.within(time.Second, "n1 has all", func() bool { return len(list[1].View().Intents) == changes })
	})
}
