package conncount

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"rhid/internal/sys/kerneltable"
	"rhid/internal/sys/sockets"
)

// slowCounter returns a counter whose reads take some time, and the number of reads that it has begun.
func slowCounter(t *testing.T, cost time.Duration) (*Counter, *atomic.Int32) {
	var reads, running atomic.Int32
	return &Counter{read: func() Counts {
		reads.Add(1)
		if running.Add(1) > 1 {
			t.Error("two reads run at once")
		}
		<-time.After(cost)
		running.Add(-1)
		return Counts{}
	}}, &reads
}

func TestCallersShareReadsThatRestByTheirCost(t *testing.T) {
	for cost, want := range map[time.Duration]int32{time.Millisecond: 120, 100 * time.Millisecond: 31, 5 * time.Second: 4} {
		synctest.Test(t, func(t *testing.T) {
			c, reads := slowCounter(t, cost)
			end := time.Now().Add(time.Minute)
			var callers sync.WaitGroup
			for range 3 {
				callers.Go(func() {
					for ; time.Now().Before(end); <-time.After(100 * time.Millisecond) {
						c.Count(t.Context())
					}
				})
			}
			callers.Wait()
			if got := reads.Load(); got != want {
				t.Errorf("%d reads of %v in a minute, want %d", got, cost, want)
			}
		})
	}
}

func TestImpatientCallerGetsThePreviousCountOrAnIncompleteOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := slowCounter(t, time.Second)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		for _, step := range []struct {
			name       string
			after      time.Duration
			incomplete bool
		}{{"the first", 0, true}, {"a recent count", 30 * time.Second, false}, {"an old count", time.Hour, true}} {
			<-time.After(step.after)
			if got := c.Count(ended); got.Incomplete != step.incomplete {
				t.Errorf("%s: %+v", step.name, got)
			}
			if got := c.Count(t.Context()); got.Incomplete {
				t.Errorf("%s, with patience: %+v", step.name, got)
			}
		}
	})
}

func TestRecountBeginsAfterTheCallAndIgnoresTheRestOfRegularCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost = 100 * time.Millisecond
		c, _ := slowCounter(t, cost)
		for range 2 { // Only the third slow read in a row causes a rest.
			c.Count(t.Context())
			<-time.After(MinInterval)
		}
		start := time.Now()
		go c.Count(t.Context())
		<-time.After(cost / 2)
		if got := c.Recount(t.Context()).At.Sub(start); got != cost {
			t.Errorf("the count began after %v, want %v", got, cost)
		}
	})
}

func TestRepeatedRecountsRestByTheirCost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost = 100 * time.Millisecond
		c, _ := slowCounter(t, cost)
		for range 3 {
			c.Recount(t.Context())
		}
		start := time.Now()
		if got, want := c.Recount(t.Context()).At.Sub(start), kerneltable.RestRatio*cost; got != want {
			t.Errorf("the count began after %v, want %v", got, want)
		}
	})
}

func TestEveryLimitMakesTheCountIncomplete(t *testing.T) {
	var cut, failed Counts
	cut.noteError("sockets", kerneltable.ErrCutShort)
	failed.noteError("sockets", errors.ErrUnsupported)
	if !cut.Incomplete || cut.Err != nil || !failed.Incomplete || !errors.Is(failed.Err, errors.ErrUnsupported) {
		t.Errorf("cut short: %+v; failed: %+v", cut, failed)
	}
	crowded := Counts{Open: map[netip.Addr]int{}}
	for address := netip.MustParseAddr("10.0.0.0"); !crowded.Incomplete; address = address.Next() {
		crowded.add(address, 1, false)
	}
	if len(crowded.Open) != maxAddresses {
		t.Errorf("%d addresses, want %d", len(crowded.Open), maxAddresses)
	}
}

func TestHandshakeOfServiceProbeIsNoConnection(t *testing.T) {
	for _, tt := range []struct {
		state sockets.States
		port  uint16
		want  bool
	}{{sockets.Opening, 0xf007, false}, {sockets.Opening, 0xf107, true}, {sockets.Established, 0xf007, true}} {
		s := sockets.Socket{
			State: tt.state,
			Local: netip.MustParseAddrPort("[fd00::1]:443"), Remote: netip.AddrPortFrom(netip.MustParseAddr("fd00::2"), tt.port),
		}
		if got := hasRemoteClient(s); got != tt.want {
			t.Errorf("%+v: counted is %v", tt, got)
		}
	}
}
