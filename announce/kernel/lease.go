package kernel

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/owned"
	"rhid/internal/sys/rawsock"
	"rhid/internal/sys/vrf"
)

// The lease is an address on lo that expires unless renewed. Since Linux 6.7, which reports the resulting route
// deletions, it is the preferred source of the IPv4 announcement routes in the main table, so they expire with
// it even if rhid hangs or dies. A watchdog process that watches the address deletes all other routes: see Guard.
//
// The kernel counts lifetimes in whole seconds, and a router running BIRD adds another second. The guard
// therefore does not wait for expiry: after leaseMissed without a renewal it deletes the routes, including the
// IPv4 ones. Settings.LeaseTimeout extends that for a daemon that may only be paused.
const (
	leaseLife         = 2 * time.Second
	leaseRenew        = 500 * time.Millisecond
	leaseMissed       = 1100 * time.Millisecond
	leasePollInterval = 50 * time.Millisecond // KeepLease and the guard poll only while a renewal is overdue

	// With the next two values, the routes survive a pause of the daemon of 1.5 s, whenever the pause begins.
	maxLeaseTimeout    = leaseLife - 2*leasePollInterval
	frequentLeaseRenew = 250 * time.Millisecond
)

func (c *conf) leaseTimeout() time.Duration {
	return min(max(c.LeaseTimeout, leaseMissed), maxLeaseTimeout)
}

func (c *conf) renewInterval() time.Duration {
	if c.leaseTimeout() > leaseMissed {
		return frequentLeaseRenew
	}
	return leaseRenew
}

type lease struct {
	renewed    atomic.Pointer[time.Time] // nil before the first renewal
	configured chan struct{}             // signalled when the settings have changed
	gone       chan struct{}             // signalled when the address is deleted
}

var errNoLease = errors.New("the lease has expired because this process stalled or could not renew it")

// held reports whether the lease is valid, with a safety margin.
func (l *lease) held() bool {
	at := l.renewed.Load()
	return at != nil && time.Since(*at) < leaseMissed-4*leasePollInterval
}

// untilRenewal returns the time until the next renewal is due, or until the next attempt if it is overdue.
func (l *lease) untilRenewal(interval time.Duration) time.Duration {
	if at := l.renewed.Load(); at != nil && time.Since(*at) < interval {
		return interval - time.Since(*at)
	}
	return leasePollInterval
}

func (c *conf) leased() bool { return c.Lease && len(c.routed) > 0 }

func (a addr) isLease() bool { return a.link == loopback && a.prefix == owned.LeaseAddress() }

// findLease returns the lease address from the kernel, or a zero addr if it is absent.
func findLease(k stack) (addr, error) {
	as, err := k.addrs(unix.AF_INET)
	if i := slices.IndexFunc(as, addr.isLease); i >= 0 {
		return as[i], nil
	}
	return addr{}, err
}

// KeepLease renews the lease while alive returns true, until ctx ends. It calls first once, when the lease is
// first held. It always returns nil.
func (w *World) KeepLease(ctx context.Context, alive func() bool, first func()) error {
	var failed string
	deletedEarly := false // deleted externally before expiry
	var begun sync.Once
	for {
		at := w.lease.renewed.Load()
		if c := w.conf.Load(); c.leased() && (at == nil || deletedEarly || (time.Since(*at) >= c.renewInterval() && alive())) {
			err := w.renewLease(c)
			switch {
			case err != nil && err.Error() != failed:
				failed = err.Error()
				w.log.Error("the lease of the announcement routes was not renewed", "error", err)
			case err == nil:
				failed = ""
			}
		}
		if w.lease.held() {
			begun.Do(first)
		}
		var due <-chan time.Time
		if c := w.conf.Load(); c.leased() {
			due = time.After(w.lease.untilRenewal(c.renewInterval()))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-w.lease.gone:
			deletedEarly = w.lease.held()
		case <-w.lease.configured:
		case <-due:
			deletedEarly = false
		}
	}
}

func (w *World) renewLease(c *conf) error {
	now := time.Now()
	a := addr{prefix: owned.LeaseAddress(), link: loopback, label: c.Label, proto: uint8(c.Protocol)}
	if err := w.stack.addAddr(a, leaseLife); err != nil {
		return w.wrapError("renew "+a.String(), err)
	}
	w.lease.renewed.Store(&now)
	return nil
}

// source is the preferred source of an announcement to p, invalid for none.
func (c *conf) source(p netip.Prefix) netip.Addr {
	if !c.leased() || !c.LeaseSource || c.Table != unix.RT_TABLE_MAIN || !p.Addr().Is4() {
		return netip.Addr{}
	}
	return owned.LeaseAddress().Addr()
}

// NotifiesSourceRemoval reports whether the kernel notifies routing daemons of routes deleted with their
// preferred source (Linux 6.7 and later).
func NotifiesSourceRemoval() bool {
	var u unix.Utsname
	return unix.Uname(&u) == nil && notifiesSourceRemoval(unix.ByteSliceToString(u.Release[:]))
}

func notifiesSourceRemoval(release string) bool {
	var major, minor int
	_, err := fmt.Sscanf(release, "%d.%d", &major, &minor)
	return err == nil && (major > 6 || (major == 6 && minor >= 7))
}

// Guard is the watchdog that withdraws routes when the lease is not renewed. It runs in its own
// process, to survive a dead or stopped parent. It returns once parent is closed and the routes are
// withdrawn or a new daemon renews the lease.
func Guard(ctx context.Context, s Settings, parent <-chan struct{}, log *slog.Logger) error {
	if err := s.Validate(); err != nil {
		return fmt.Errorf("kernel settings: %w", err)
	}
	k, err := openRtnetlink()
	if err != nil {
		return err
	}
	defer k.close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	renewals, err := watchRenewals(ctx)
	if err != nil {
		log.Warn("the lease guard cannot subscribe to address changes, so it polls", "error", err)
	}
	return guard(ctx, k, s, parent, renewals, log)
}

// watchRenewals returns a channel that receives the lease's stamp at each renewal, until ctx ends. It may miss renewals.
func watchRenewals(ctx context.Context) (<-chan uint32, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, err
	}
	socket := os.NewFile(uintptr(fd), "address changes")
	context.AfterFunc(ctx, func() { socket.Close() })
	if err := unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: unix.RTMGRP_IPV4_IFADDR}); err != nil {
		return nil, err
	}
	reader, err := rawsock.NewReader(socket, os.Getpagesize(), 0)
	if err != nil {
		return nil, err
	}
	stamps := make(chan uint32)
	go func() {
		for datagram, open := reader.Read(); open; datagram, open = reader.Read() {
			messages, _ := syscall.ParseNetlinkMessage(datagram.Payload) // The guard polls for what it misses.
			for _, m := range messages {
				if a, ok := parseAddr(m.Data); ok && m.Header.Type == unix.RTM_NEWADDR && a.isLease() {
					select {
					case stamps <- a.stamp:
					case <-ctx.Done():
					}
				}
			}
		}
	}()
	return stamps, nil
}

// guard is the watchdog's loop. After a notified renewal it sleeps until the next one is overdue, and polls from then on.
func guard(ctx context.Context, k stack, s Settings, parent <-chan struct{}, renewals <-chan uint32, log *slog.Logger) error {
	w := newWorld(k, s, vrf.Device{}, log)
	overdueAfter := w.conf.Load().renewInterval() + leasePollInterval
	signalled := false
	watch := leaseWatch{renewed: time.Now(), timeout: w.conf.Load().leaseTimeout()}
	var orphaned time.Time
	for {
		var missed bool
		var err error
		if !signalled {
			missed, err = watch.poll(k, time.Now())
		}
		if missed {
			err = w.withdrawLeasedRoutes(ctx)
		}
		if err != nil {
			log.Error("the lease guard failed; retrying", "error", err)
		}
		switch {
		case orphaned.IsZero():
		case missed && err == nil, time.Since(orphaned) > 2*leaseLife:
			return nil
		}
		watch.sleep = leasePollInterval
		if signalled {
			watch.sleep = max(leasePollInterval, overdueAfter-time.Since(watch.renewed))
		}
		signalled = false
		select {
		case <-ctx.Done():
			return nil
		case stamp := <-renewals:
			signalled = stamp != watch.stamp
			if signalled {
				watch.recordRenewal(stamp, time.Now())
			}
		case <-parent:
			parent = nil
			orphaned = time.Now()
			watch.timeout = leaseMissed
		case <-time.After(watch.sleep):
		}
	}
}

type leaseWatch struct {
	timeout time.Duration
	sleep   time.Duration // the longest planned pause between the last poll and the next
	stamp   uint32
	looked  time.Time // when the stamp was last read
	renewed time.Time // when the stamp was first seen
}

// poll reports whether a renewal of the lease was missed. It ignores time during which the guard itself stalled, because
// then the whole host has usually stalled.
func (l *leaseWatch) poll(k stack, now time.Time) (missed bool, err error) {
	if gap := now.Sub(l.looked); !l.looked.IsZero() && gap > l.sleep+leasePollInterval {
		l.renewed = l.renewed.Add(gap - l.sleep)
	}
	l.looked = now
	lease, err := findLease(k)
	if err != nil {
		return false, err
	}
	if lease.prefix.IsValid() && lease.stamp != l.stamp {
		l.recordRenewal(lease.stamp, now)
	}
	return now.Sub(l.renewed) >= l.timeout, nil
}

func (l *leaseWatch) recordRenewal(stamp uint32, now time.Time) {
	l.stamp = stamp
	l.looked = now
	l.renewed = now
}

func (w *World) withdrawLeasedRoutes(ctx context.Context) error {
	own, err := w.route.list(ctx, w.conf.Load())
	if err != nil {
		return err
	}
	var errs []error
	for _, p := range slices.SortedFunc(maps.Keys(own), netip.Prefix.Compare) {
		for _, r := range own[p] {
			errs = append(errs, w.deleteRoute(r))
			w.log.Warn("the lease was not renewed: removed a route", "route", r.String())
		}
	}
	return errors.Join(errs...)
}
