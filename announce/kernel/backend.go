package kernel

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"rhid/announce"
	"rhid/announce/kernel/readback"
	"rhid/internal/sys/async"
	"rhid/internal/sys/owned"
	"rhid/internal/sys/vrf"
)

const (
	subscriptionBuffer = 4 << 20 // bytes; some 10,000 events
	missedLogGap       = 10 * time.Second
	missedPause        = 10 * time.Millisecond // prevents a busy loop on a persistent error
)

// World is the kernel backend for one network namespace. Its two targets share one netlink socket and
// one subscription.
type World struct {
	log     *slog.Logger
	stack   stack
	conf    atomic.Pointer[conf]
	address *addresses
	route   *routes
	lease   lease
	back    *readback.Readback // nil if read-back is disabled
	seen    learnedRoutes

	kernel *rtnetlink // same as stack, or nil unless created by Open
	self   uint32     // netlink port ID, which identifies rhid's own changes
	sub    *nl.NetlinkSocket
	owner  ownership
}

// Open opens the network namespace of the calling thread and subscribes to its changes. Writing requires
// CAP_NET_ADMIN; reading requires no privilege.
func Open(s Settings, log *slog.Logger) (*World, error) {
	device, err := vrf.Name(s.VRF).Find()
	if err != nil {
		return nil, err
	}
	k, err := openRtnetlink()
	if err != nil {
		return nil, err
	}
	w := newWorld(k, s, device, log)
	w.kernel = k
	w.self = k.portID
	if len(s.Readback.From) > 0 {
		w.back = readback.New(s.Readback, log)
		w.route.confirmation = newConfirmation(w.back)
	}
	if w.sub, err = nl.Subscribe(unix.NETLINK_ROUTE, unix.RTNLGRP_LINK,
		unix.RTNLGRP_IPV4_IFADDR, unix.RTNLGRP_IPV6_IFADDR, unix.RTNLGRP_IPV4_ROUTE, unix.RTNLGRP_IPV6_ROUTE); err != nil {
		k.close()
		return nil, fmt.Errorf("subscribe to changes: %w", err)
	}
	// Exceeding the system limit requires CAP_NET_ADMIN, so fall back to a capped size.
	if w.sub.SetReceiveBufferSize(subscriptionBuffer, true) != nil {
		_ = w.sub.SetReceiveBufferSize(subscriptionBuffer, false) // the default buffer works, and overflows earlier
	}
	c := w.conf.Load()
	c.shared = w.owner.take(s)
	if c.leased() && c.shared == nil {
		// Renew now: routes left by the previous process are to be adopted, and their lease may be about to expire.
		// KeepLease reports failures.
		_ = w.renewLease(c)
	}
	return w, nil
}

// newWorld returns a World backed by k, without a netlink subscription.
func newWorld(k stack, s Settings, device vrf.Device, log *slog.Logger) *World {
	w := &World{log: log, stack: k, owner: ownership{}, lease: lease{gone: make(chan struct{}, 1), configured: make(chan struct{}, 1)}}
	w.conf.Store((&conf{vrf: device}).next(s))
	w.address = &addresses{w: w, changes: make(chan struct{}, 1), own: map[netip.Prefix]*local{}, borrowed: map[netip.Prefix]bool{}}
	w.route = &routes{w: w, changes: make(chan struct{}, 1), own: map[netip.Prefix][]route{}, changed: map[netip.Prefix]lastChange{}}
	w.seen = learnedRoutes{stale: true, changed: make(chan struct{}, 1)}
	return w
}

// Addresses returns the target "address", which makes VIPs local.
func (w *World) Addresses() announce.Target { return w.address }

// Routes returns the target "kernel", the announcement routes.
func (w *World) Routes() announce.Target { return w.route }

// Configure applies new settings, except for Readback, and must not be called concurrently. Objects with
// outdated ownership marks are removed or updated at the next reconciliation.
func (w *World) Configure(s Settings) {
	next := w.conf.Load().next(s)
	if w.kernel != nil {
		next.shared = w.owner.take(s)
	}
	w.conf.Store(next)
	announce.Signal(w.lease.configured)
	w.rereadAll()
}

// KeepFlushedLSAs is [readback.Readback.KeepFlushedLSAs]. It does nothing without read-back.
func (w *World) KeepFlushedLSAs(until time.Time) {
	if w.back != nil {
		w.back.KeepFlushedLSAs(until)
	}
}

// Close closes the sockets; call it after Run returns. Installed routes and addresses stay in the kernel.
func (w *World) Close() error {
	w.owner.release()
	w.sub.Close()
	w.kernel.close()
	return nil
}

// rereadAll makes both targets and the learned routes be read again.
func (w *World) rereadAll() {
	w.invalidateLearnedRoutes(true)
	w.signal()
}

func (w *World) signal() {
	announce.Signal(w.address.changes)
	announce.Signal(w.route.changes)
}

// Run watches the kernel and the routing daemons until ctx ends. It returns nil.
func (w *World) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return w.watch(ctx) })
	if w.back != nil {
		g.Go(func() error { return w.back.Run(ctx) })
		g.Go(func() error { return w.watchDaemons(ctx) })
	}
	return g.Wait()
}

// watchDaemons triggers route reconciliation when a routing daemon's state changes.
func (w *World) watchDaemons(ctx context.Context) error {
	var previous []readback.Alone
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-w.back.Changes():
			if current := w.back.Alone(); !slices.Equal(current, previous) {
				previous = current
				w.invalidateLearnedRoutes(true)
			}
			announce.Signal(w.route.changes)
		}
	}
}

// watch handles netlink events until ctx ends. A full comparison covers events missed before it started or lost
// to a buffer overflow.
func (w *World) watch(ctx context.Context) error {
	defer context.AfterFunc(ctx, w.sub.Close)()
	w.rereadAll()
	var logged time.Time
	for {
		msgs, from, err := w.sub.Receive()
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			w.rereadAll()
			async.Sleep(ctx, missedPause)
			if time.Since(logged) > missedLogGap {
				logged = time.Now()
				w.log.Warn("changes in the kernel were missed, comparing in full", "error", err)
			}
		case from.Pid == nl.PidKernel:
			for _, m := range msgs {
				w.handle(m)
			}
		}
	}
}

// handle filters out the many irrelevant events of a busy host. An unparsable event is treated as relevant.
func (w *World) handle(m syscall.NetlinkMessage) {
	c := w.conf.Load()
	kind := m.Header.Type
	differs := true // the result of Read may have changed
	learnt := true  // learned routes may have changed
	ofVIP := true   // those may include a route to a VIP
	switch kind {
	case unix.RTM_NEWROUTE, unix.RTM_DELROUTE:
		r, ok := parseRoute(m.Data)
		learnt = ok && learned(r.proto)
		ofVIP = c.allowed[r.dst]
		differs = !ok || c.isRelevant(r, kind == unix.RTM_NEWROUTE)
	case unix.RTM_NEWADDR:
		a, ok := parseAddr(m.Data)
		learnt = false
		differs = !ok || c.known[a.prefix.Addr()]
	case unix.RTM_DELADDR: // deleting the last address silently flushes IPv4 routes, as link-down does
		if a, ok := parseAddr(m.Data); ok && a.prefix == owned.LeaseAddress() {
			announce.Signal(w.lease.gone)
		}
	case unix.RTM_NEWLINK:
		if len(m.Data) >= unix.SizeofIfInfomsg {
			msg := nl.DeserializeIfInfomsg(m.Data)
			differs = int(msg.Index) == c.vrf.Loopback() || msg.Flags&unix.IFF_UP == 0
		}
	}
	if learnt {
		w.invalidateLearnedRoutes(ofVIP)
		if kind != unix.RTM_NEWROUTE && w.back != nil {
			w.back.PollSoon()
		}
	}
	if differs && (w.self == 0 || m.Header.Pid != w.self) {
		w.signal()
	}
}

// isRelevant reports whether adding or deleting r may change the result of Read. An address's new local route
// matters only in IPv6, where it is added asynchronously and the address is unusable until then.
func (c *conf) isRelevant(r route, added bool) bool {
	return c.protos[r.proto] || (c.allowed[r.dst] && !(added && r.proto == unix.RTPROT_KERNEL && r.dst.Addr().Is4()))
}

// SysctlProblem is a setting that is unsafe for VIPs on lo.
type SysctlProblem struct {
	Name, Wanted string
	Text         string // a sentence with the problem and its correction
}

// SysctlProblems returns the sysctls in this namespace that are unsafe for VIPs on lo. It changes nothing.
func SysctlProblems() []SysctlProblem { return sysctlProblems("/proc/sys") }

func sysctlProblems(root string) (problems []SysctlProblem) {
	rules := []struct{ name, good, why string }{
		{"net.ipv4.conf.all.arp_ignore", "12", "the host answers ARP for VIPs on lo on all its links"},
		{"net.ipv4.conf.all.arp_announce", "2", "the host may name a VIP as sender of its ARP requests"},
	}
	for _, r := range rules {
		p := SysctlProblem{Name: r.name, Wanted: r.good[:1]}
		b, err := os.ReadFile(filepath.Join(root, strings.ReplaceAll(r.name, ".", "/")))
		switch v := strings.TrimSpace(string(b)); {
		case err != nil:
			p.Text = fmt.Sprintf("%s cannot be read: %v", r.name, err)
		case len(v) != 1 || !strings.Contains(r.good, v):
			p.Text = fmt.Sprintf("%s is %s: %s; set it to %s", r.name, v, r.why, p.Wanted)
		default:
			continue
		}
		problems = append(problems, p)
	}
	return problems
}
