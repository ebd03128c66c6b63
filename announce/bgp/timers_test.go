package bgp

import (
	"bufio"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rhid/announce/bgp/internal/codec"
)

func TestKeepaliveInterval(t *testing.T) {
	const s = time.Second
	for _, tt := range []struct {
		hold, keepalive time.Duration
		routerHold      uint16
		shortest, most  time.Duration
	}{
		{9 * s, 3 * s, 180, 2250 * time.Millisecond, 3 * s},
		{90 * s, 4 * s, 90, 3 * s, 4 * s},
		{90 * s, 30 * s, 12, 3 * s, 4 * s},
		{3 * s, s, 3, s, s},
	} {
		x := &session{n: &neighbour{conf: Neighbour{Hold: tt.hold, Keepalive: tt.keepalive}}, open: codec.OpenMessage{Hold: tt.routerHold}}
		low := time.Hour
		high := time.Duration(0)
		for range 1000 {
			interval := x.keepaliveInterval()
			low = min(low, interval)
			high = max(high, interval)
		}
		if low < tt.shortest || high > tt.most || high-low < (tt.most-tt.shortest)/2 {
			t.Errorf("%+v: intervals from %v to %v", tt, low, high)
		}
	}
}

func TestHoldTimeZeroRunsNoTimer(t *testing.T) {
	conn := closedConn(t)
	synctest.Test(t, func(t *testing.T) {
		x := establishedSession(conn)
		x.n.conf.Hold = 9 * time.Second
		x.n.conf.Keepalive = 3 * time.Second
		x.open.Hold = 0
		x.sendKeepalives() // a write would end the session
		r := bufio.NewReader(strings.NewReader("x"))
		if x.restartHoldTimer(r); !x.isUp() || r.Buffered() > 0 {
			t.Error("a timer ran")
		}
	})
}
