package bgp

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"rhid/announce/bgp/internal/adjout"
	"rhid/announce/bgp/internal/codec"
)

const (
	// minKeepalive is the limit of RFC 4271, 4.4.
	minKeepalive = time.Second
	// holdGrace lets a process that was paused read the messages that arrived meanwhile.
	holdGrace = 10 * time.Millisecond
)

// hold returns the negotiated hold time. With 0, neither side sends KEEPALIVEs or expects any.
func (x *session) hold() time.Duration {
	return min(x.n.conf.Hold, time.Duration(x.open.Hold)*time.Second)
}

// keepaliveInterval returns the time until the next KEEPALIVE. The hold time must not be 0.
func (x *session) keepaliveInterval() time.Duration {
	interval := x.n.conf.Keepalive
	if hold := x.hold(); hold < x.n.conf.Hold || interval == 0 {
		interval = hold / 3
	}
	return max(jitter(interval), minKeepalive)
}

// jitter shortens a timer by up to a quarter, so that speakers do not synchronise (RFC 4271, 10).
func jitter(d time.Duration) time.Duration {
	return d - rand.N(d/4+1) //nolint:gosec // need not be unpredictable
}

func (x *session) sendKeepalives() {
	defer x.recoverPanic()
	for x.hold() > 0 {
		select {
		case <-x.over:
			return
		case <-time.After(x.keepaliveInterval()):
		}
		if f := x.send(adjout.Update{}, codec.Pack(codec.MsgKeepalive, nil)); f != nil {
			x.endAfterWriteFailure(f)
			return
		}
	}
}

// restartHoldTimer limits the wait for the next message, which it leaves in r.
func (x *session) restartHoldTimer(r *bufio.Reader) {
	if x.hold() == 0 {
		return
	}
	_ = x.conn.SetReadDeadline(time.Now().Add(x.hold()))
	if _, err := r.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
		_ = x.conn.SetReadDeadline(time.Now().Add(holdGrace))
	}
}

func (x *session) holdTimerExpired() *fault {
	text := fmt.Sprintf("hold timer expired: nothing heard for %v", x.hold())
	return &fault{down: Down{Kind: DownHoldTimer, Code: 4, Text: text}, note: &codec.Notification{Code: 4}}
}
