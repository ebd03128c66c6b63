package bgp

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/announce"

	"github.com/osrg/gobgp/v3/pkg/packet/bgp"
)

// The router's receive buffer is full and the speaker's send buffer is not, so no write blocks.
func TestSendHoldTimerResetsRouterThatDoesNotRead(t *testing.T) {
	const vip = "192.0.2.10/32"
	r := newRouter(t, "127.0.1.1", routeASN)
	r.segment = 536
	r.hold = 3
	b := start(t, vip, r.neighbour())
	b.join(r)
	r.gate.Lock()
	defer r.gate.Unlock()
	reset := make(chan error, 1)
	go func() {
		for keepalives := time.Tick(200 * time.Millisecond); ; <-keepalives {
			if err := write(r.conn, bgp.NewBGPKeepAliveMessage()); err != nil {
				reset <- err
				return
			}
		}
	}()
	var communities []uint32
	for i := range uint32(900) {
		communities = append(communities, i)
	}
	for metric := range uint32(5) {
		b.put(vip, announce.Attrs{Metric: metric, Communities: communities})
		b.until("the UPDATE to be written", func() (bool, string) {
			seen, err := b.Read(t.Context())
			state := fmt.Sprint(seen[netip.MustParsePrefix(vip)].Places, err)
			return !strings.Contains(state, "not written"), state
		})
	}
	b.remove(vip)
	b.place(vip, "127.0.1.1", "unconfirmed", "withdraw sent")
	b.down(DownSent, "send hold timer expired (8/0)")
	if err := <-reset; !errors.Is(err, syscall.ECONNRESET) && !errors.Is(err, syscall.EPIPE) {
		t.Errorf("the router's connection ended with %v, want a reset", err)
	}
}
