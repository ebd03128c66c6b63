package clientwatch

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"
)

func TestLateCountStillFindsTheBusyConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, delay := range []time.Duration{Interval, 3 * time.Second} {
			v := newVIP(netip.MustParsePrefix("10.255.0.10/32"), Request{Mode: Packets}, time.Now().Add(-delay))
			for silenceBefore, want := range map[time.Duration]bool{time.Second: true, 2 * time.Second: false} {
				if got := v.wasBusy(silenceBefore + delay); got != want {
					t.Errorf("silent for %v before the watch, and counted after %v: busy is %t", silenceBefore, delay, got)
				}
			}
		}
	})
}
