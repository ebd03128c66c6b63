package bgp

import (
	"cmp"
	"fmt"
	"time"

	"rhid/announce/bgp/internal/codec"
)

// awaitAcks polls until the router's TCP has acknowledged all data, or the session has ended.
//
// It is also the send hold timer (RFC 9687): a router that stops reading but sends keepalives would otherwise keep
// a withdrawal in the socket for ever. TCP_USER_TIMEOUT would not tell this cause from a lost connection.
func (x *session) awaitAcks() {
	sendHold := 2 * cmp.Or(x.hold(), x.n.conf.Hold) // longer than the hold time, which explains a dead link better
	acked := x.ackedBytes()
	progressAt := time.Now()
	for wait := minAckPollInterval; !x.s.acknowledged(x); wait = min(2*wait, maxPollInterval) {
		if now := x.ackedBytes(); now != acked {
			acked = now
			progressAt = time.Now()
		}
		if time.Since(progressAt) >= sendHold {
			_ = x.conn.SetLinger(0) // a FIN would wait behind the unsent data; a reset does not
			x.end(refuse(&codec.Notification{Code: 8, Detail: fmt.Sprint("the neighbour accepted no data for ", sendHold)}))
			return
		}
		select {
		case <-x.over:
			return
		case <-time.After(wait):
		}
	}
}

func (x *session) ackedBytes() uint64 {
	x.s.mu.Lock()
	defer x.s.mu.Unlock()
	return x.n.adjOut.Acked
}
