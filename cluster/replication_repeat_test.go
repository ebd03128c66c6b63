package cluster

import (
	"net/netip"
	"strconv"
	"testing"
	"time"

	"rhid/cluster/memnet"
)

// The first packets of a change are all lost, and gossip uses up its transmissions meanwhile.
func TestChangeOutlivesABurstOfLoss(t *testing.T) {
	inCluster(t, 6, func(w *world, list []*member) {
		for round := 1; round <= 3; round++ {
			w.pass(2 * time.Second)
			w.paths(func(_, _ netip.Addr, p *memnet.Path) { p.CutPackets = true })
			w.set(list[0], "drain", "service:s"+strconv.Itoa(round), 0)
			w.publish(list[1], 100+round)
			w.pass(80 * time.Millisecond)
			w.paths(func(_, _ netip.Addr, p *memnet.Path) { p.CutPackets = false })
			w.within(300*time.Millisecond, "all have both changes", all(list, func(m *member) bool {
				return len(m.View().Intents) == round && m.see("n1").State.Load == 100+round
			}))
		}
	})
}
