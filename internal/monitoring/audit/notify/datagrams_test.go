package notify

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestPaceDatagrams(t *testing.T) {
	const never = -1
	for name, tt := range map[string]struct {
		refusedAt, stoppedAt, want int
		took                       time.Duration
	}{
		"all are sent":          {never, never, 100, time.Second + icmpWait},
		"closed from the start": {1, never, 0, 10 * time.Millisecond},
		"closed half-way":       {50, never, 40, 500 * time.Millisecond},
		"the daemon stops":      {never, 50, 50, 490 * time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			conn, peer := net.Pipe()
			defer peer.Close()
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			start := time.Now()
			written := 0
			sent, err := paceDatagrams(ctx, conn, make([]Alert, 100), func(*Alert) error {
				if written == tt.refusedAt {
					return syscall.ECONNREFUSED
				}
				if written++; written == tt.stoppedAt {
					stop()
				}
				return nil
			})
			if sent != tt.want || (err == nil) != (sent == 100) || time.Since(start) != tt.took {
				t.Errorf("%s: %d sent in %s (%v), want %d in %s", name, sent, time.Since(start), err, tt.want, tt.took)
			}
		})
	}
}
