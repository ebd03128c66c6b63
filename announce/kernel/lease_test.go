package kernel

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"rhid/announce"
	"rhid/internal/sys/owned"
	"rhid/internal/sys/vrf"
)

func leased(s *Settings) {
	s.Lease = true
	s.LeaseSource = true
	s.Routed = s.VIPs
}

// The lease is renewed twice a second, and only while alive returns true.
func TestLeaseIsRenewedOnlyWhileAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, w := testWorld(leased)
		ctx, cancel := context.WithCancel(t.Context())
		var alive atomic.Bool
		var begun atomic.Int32
		alive.Store(true)
		done := make(chan error, 1)
		go func() { done <- w.KeepLease(ctx, alive.Load, func() { begun.Add(1) }) }()
		renewals := func(d time.Duration) int {
			synctest.Wait()
			before := k.renewalAttempts()
			synctest.Sleep(d)
			return k.renewalAttempts() - before
		}
		if n := renewals(10 * time.Second); n != 20 || begun.Load() != 1 || !w.lease.held() {
			t.Errorf("alive: renewed %d times in 10 s, begun %d, held %v", n, begun.Load(), w.lease.held())
		}
		if err := w.route.Put(ctx, want4(100, 0)); err != nil {
			t.Errorf("with the lease: %v", err)
		}
		before := k.renewalAttempts()
		w.lease.gone <- struct{}{}
		synctest.Wait()
		if n := k.renewalAttempts() - before; n != 1 {
			t.Errorf("stolen: renewed %d times, want once and at once", n)
		}
		alive.Store(false)
		if n := renewals(10 * time.Second); n != 0 || w.lease.held() {
			t.Errorf("hung: renewed %d times, held %v", n, w.lease.held())
		}
		w.lease.gone <- struct{}{}
		if n := renewals(time.Second); n != 0 {
			t.Errorf("lapsed while hung: renewed %d times", n)
		}
		if err := w.route.Put(ctx, want4(200, 0)); !errors.Is(err, errNoLease) {
			t.Errorf("without the lease: %v", err)
		}
		alive.Store(true)
		k.deny(errors.New("refused"))
		if n := renewals(time.Second); n == 0 || w.lease.held() {
			t.Errorf("refused: tried %d times, held %v", n, w.lease.held())
		}
		k.deny(nil)
		if renewals(time.Second); !w.lease.held() || begun.Load() != 1 {
			t.Errorf("alive again: held %v, begun %d", w.lease.held(), begun.Load())
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// The address target must not manage the lease.
func TestLeaseIsNotTreatedAsVIP(t *testing.T) {
	k, w := testWorld(leased)
	if err := w.renewLease(w.conf.Load()); err != nil {
		t.Fatal(err)
	}
	if got := read(t, w.address); len(got) != 0 {
		t.Errorf("the address target sees %v", got)
	}
	removed, err := cleanupVRF(context.Background(), k, testSettings(), vrf.Device{}, nil)
	if diff := cmp.Diff([]string{"address 169.254.151.1/32 dev lo label lo:rhid proto 151"}, removed); diff != "" || err != nil {
		t.Errorf("cleanup: %v (-want +got):\n%s", err, diff)
	}
}

func TestSourceOfAnnouncements(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*Settings)
		route  announce.Route
		leased bool
	}{
		"IPv4":        {func(*Settings) {}, want4(100, 0), true},
		"tier":        {func(s *Settings) { s.NextHop = NextHopTier }, want4(100, 1), true},
		"blackhole":   {func(s *Settings) { s.NextHop = NextHopBlackhole }, want4(100, 1), true},
		"IPv6":        {func(*Settings) {}, want6(100, 0), false},
		"other table": {func(s *Settings) { s.Table = 151 }, want4(100, 0), false},
		"old kernel":  {func(s *Settings) { s.LeaseSource = false }, want4(100, 0), false},
		"no lease":    {func(s *Settings) { s.Lease = false }, want4(100, 0), false},
		"BGP only":    {func(s *Settings) { s.Routed = nil }, want4(100, 0), false},
	} {
		_, w := testWorld(leased, tt.change)
		if got := w.conf.Load().announcement(tt.route).String(); strings.Contains(got, " src 169.254.151.1 ") != tt.leased {
			t.Errorf("%s: %s, want leased %v", name, got, tt.leased)
		}
	}
	for release, want := range map[string]bool{"6.1.0-40-amd64": false, "6.6.99": false, "6.7.0": true,
		"6.18.44-fc": true, "7.0": true, "5.19": false, "x": false} {
		if got := notifiesSourceRemoval(release); got != want {
			t.Errorf("Linux %s: %v, want %v", release, got, want)
		}
	}
}

// renewal is the journal entry of a lease renewal.
const renewal = "add 169.254.151.1/32 dev lo label lo:rhid proto 151"

// renewalAttempts counts the attempted renewals.
func (f *fake) renewalAttempts() (n int) {
	defer f.hold()()
	for _, op := range f.journal {
		if op == renewal {
			n++
		}
	}
	return n
}

// deny makes renewals fail with err.
func (f *fake) deny(err error) {
	defer f.hold()()
	f.refuse[renewal] = err
}

// guarded starts a guard on a kernel with announcements, and renews the lease until stop is called.
func guarded(t *testing.T, changes ...func(*Settings)) (k *fake, stop func(), parent chan struct{}, done chan error) {
	t.Helper()
	k, w := testWorld(append(changes, leased)...)
	parent = make(chan struct{})
	done = make(chan error, 1)
	if err := w.renewLease(w.conf.Load()); err != nil {
		t.Fatal(err)
	}
	settle(t, w.route, want4(100, 0), want6(100, 0))
	settle(t, w.address, local4(announce.LocalAnyIP))
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		_ = w.KeepLease(ctx, func() bool { return true }, func() {}) // always nil
	}()
	go func() {
		done <- guard(t.Context(), k, w.conf.Load().Settings, parent, k.renewals, slog.New(slog.DiscardHandler))
	}()
	synctest.Sleep(time.Minute)
	wantDump(t, k, leasedDump...)
	return k, cancel, parent, done
}

// leasedDump is the kernel state that guarded sets up. The guard leaves only the last entry.
var leasedDump = []string{
	"route 10.255.0.10/32 dev lo src 169.254.151.1 table 254 proto 151 metric 100",
	"route fd00:255::10/128 dev lo table 254 proto 151 metric 100",
	"route local 10.255.0.10/32 dev lo table 255 proto 151 metric 1024",
}

func TestGuardWithdrawsRoutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, stop, parent, done := guarded(t)
		// An externally deleted address returns at the next renewal.
		if err := k.delAddr(addr{prefix: owned.LeaseAddress(), link: loopback, label: "lo:rhid"}); err != nil {
			t.Error(err)
		}
		synctest.Sleep(leaseMissed)
		wantDump(t, k, leasedDump...)
		stop()
		synctest.Sleep(leaseMissed - leaseRenew - leasePollInterval)
		wantDump(t, k, leasedDump...)
		synctest.Sleep(leaseRenew + 2*leasePollInterval)
		wantDump(t, k, leasedDump[2:]...)
		<-time.After(time.Minute)
		select {
		case err := <-done:
			t.Errorf("the guard of a living parent ended: %v", err)
		default:
		}
		close(parent)
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func TestGuardDoesNotPollWhileTheLeaseIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, stop, _, _ := guarded(t)
		defer stop()
		counts := func() (dumps, renewals int) {
			defer k.hold()()
			return k.addrDumps, int(k.changes)
		}
		dumpsBefore, renewalsBefore := counts()
		synctest.Sleep(10 * time.Second)
		if dumps, renewals := counts(); dumps != dumpsBefore || renewals == renewalsBefore {
			t.Errorf("%d reads for %d renewals", dumps-dumpsBefore, renewals-renewalsBefore)
		}
	})
}

func TestGuardOfADeadParent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, stop, parent, done := guarded(t)
		died := time.Now()
		stop()
		close(parent)
		if err := <-done; err != nil {
			t.Error(err)
		}
		wantDump(t, k, leasedDump[2:]...)
		if took := time.Since(died); took > leaseMissed+2*leasePollInterval {
			t.Errorf("took %v", took)
		}
	})
}

func TestLeaseTimeoutAppliesOnlyToLivingDaemon(t *testing.T) {
	for name, tt := range map[string]struct {
		timeout, kept, removed time.Duration
		dies                   bool
	}{
		"paused":        {timeout: time.Hour, kept: 1600 * time.Millisecond, removed: 2 * time.Second},
		"dead":          {timeout: time.Hour, kept: 800 * time.Millisecond, removed: 1200 * time.Millisecond, dies: true},
		"short timeout": {timeout: time.Millisecond, kept: 500 * time.Millisecond, removed: 1200 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			for phase := time.Duration(0); phase < leaseRenew; phase += 70 * time.Millisecond {
				synctest.Test(t, func(t *testing.T) {
					k, stop, parent, _ := guarded(t, func(s *Settings) { s.LeaseTimeout = tt.timeout })
					<-time.After(phase)
					if stop(); tt.dies {
						close(parent)
					}
					synctest.Sleep(tt.kept)
					wantDump(t, k, leasedDump...)
					synctest.Sleep(tt.removed - tt.kept)
					wantDump(t, k, leasedDump[2:]...)
				})
			}
		})
	}
}

// If a new rhid process renews the lease, the old guard exits and leaves the routes to the new one.
func TestGuardExitsWhenNewDaemonRenews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, stop, parent, done := guarded(t)
		close(parent)
		if err := <-done; err != nil {
			t.Error(err)
		}
		wantDump(t, k, leasedDump...)
		stop()
		synctest.Wait()
	})
}

// A stall of the whole host, long or short, does not count as a missed renewal.
func TestGuardIgnoresHostStall(t *testing.T) {
	k := newFake()
	if err := k.addAddr(addr{prefix: owned.LeaseAddress(), link: loopback}, leaseLife); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	w := leaseWatch{renewed: now, timeout: leaseMissed, sleep: leasePollInterval}
	look := func(after time.Duration, want bool) {
		t.Helper()
		now = now.Add(after)
		if missed, err := w.poll(k, now); missed != want || err != nil {
			t.Errorf("after %v: missed %v, %v, want %v", after, missed, err, want)
		}
	}
	look(0, false)
	const stood = 3
	for _, still := range [stood]time.Duration{10 * time.Second, leaseMissed / 2, 4 * leasePollInterval} {
		look(leasePollInterval, false)
		look(still, false) // counts as one polling interval
	}
	for range int(leaseMissed/leasePollInterval) - 2*stood - 1 {
		look(leasePollInterval, false)
	}
	look(leasePollInterval, true)
	look(leasePollInterval, true)
	if err := k.addAddr(addr{prefix: owned.LeaseAddress(), link: loopback}, leaseLife); err != nil {
		t.Fatal(err)
	}
	if missed, err := w.poll(k, now.Add(leasePollInterval)); missed || err != nil {
		t.Errorf("renewed: missed %v, %v", missed, err)
	}
}
