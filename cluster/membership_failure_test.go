package cluster

import (
	"math"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"rhid/cluster/memnet"
)

// Forged death notices for a responsive node must not cause repeated failovers.
func TestGossipKeyAloneCannotDeclareANodeDead(t *testing.T) {
	inWorld(t, 4, func(w *world) {
		keep := withKeys(t)
		list := []*member{w.start("n0", keep), w.start("n1", keep), w.start("n2", keep)}
		w.ready(list)
		w.pass(time.Second)
		thief := w.net.Transport(w.nodes[3].Address, testPort)
		defer func() {
			if err := thief.Shutdown(); err != nil {
				t.Error(err)
			}
		}()
		forger, err := memnet.NewThief("test", w.keys[0])
		if err != nil {
			t.Fatal(err)
		}
		gone := 0
		looks := 0
		for i := range 2000 {
			to := net.JoinHostPort(list[i%2].s.self().Address.String(), strconv.Itoa(testPort))
			for inc := range uint32(3) {
				inc += uint32(i / 10)
				if i > 1000 {
					inc = math.MaxUint32 // n2 cannot refute this with a higher incarnation
				}
				for _, b := range [][]byte{forger.Death("n2", "n1", inc), forger.Drain("n2", "node:n0", uint64(i))} {
					if _, err := thief.WriteTo(b, to); err != nil {
						t.Fatal(err)
					}
				}
			}
			w.pass(5 * time.Millisecond)
			for _, m := range list[:2] {
				looks++
				if m.see("n2").Liveness != Alive || !settled(m) {
					gone++
				}
			}
		}
		t.Logf("gone in %d of %d looks", gone, looks)
		if gone > 0 || !strings.Contains(list[0].problemSummary(), "said-dead n2") ||
			!strings.Contains(list[0].problemSummary(), "wrong-identity n2") || intentSummary(list[0]) != "" {
			t.Errorf("gone in %d of %d looks; problems:\n%s", gone, looks, list[0].problemSummary())
		}
		w.pass(2 * time.Second)
		list[2].kill()
		took := w.within(time.Second, "a real death is noticed", func() bool { return list[0].see("n2").Liveness == Dead })
		t.Log("a real death is noticed after", took)
	})
}
