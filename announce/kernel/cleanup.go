package kernel

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/vrf"
)

// Cleanup removes all routes and addresses with rhid's ownership marks, routes first so that traffic moves away.
// It returns a line for each removed object, and an error for any that remain. It must not run alongside a
// daemon, which would reinstall them.
func Cleanup(ctx context.Context, s Settings) ([]string, error) {
	return CleanupExcept(ctx, s, nil)
}

// CleanupExcept is like Cleanup, but the given VIPs stay local for as long as the tunnel lasts; see ExpireWithTunnel.
// Their announcement routes are still removed.
func CleanupExcept(ctx context.Context, s Settings, keep []netip.Prefix) ([]string, error) {
	if err := s.Validate(); err != nil {
		return nil, fmt.Errorf("kernel settings: %w", err)
	}
	k, err := openRtnetlink()
	if err != nil {
		return nil, err
	}
	defer k.close()
	removed, err := cleanupVRF(ctx, k, s, vrf.Device{}, keep)
	for _, device := range vrf.ReadLayout().Devices() { // the settings may be defaults, or not those of the last run
		inVRF, vrfErr := cleanupVRF(ctx, k, s, device, keep)
		removed = append(removed, inVRF...)
		err = errors.Join(err, vrfErr)
	}
	return removed, err
}

func cleanupVRF(ctx context.Context, k stack, s Settings, device vrf.Device, keep []netip.Prefix) ([]string, error) {
	w := newWorld(k, s, device, nil)
	w.kernel, _ = k.(*rtnetlink)
	c := w.conf.Load()
	announced, err := w.route.list(ctx, c)
	if err != nil {
		return nil, err
	}
	locals, err := w.address.list(ctx, c, nil)
	if err != nil {
		return nil, err
	}
	w.address.own = locals
	tunnel, err := findTunnelAddress(k)
	errs := []error{err}
	for _, p := range keep {
		if tunnel.prefix.IsValid() {
			errs = append(errs, w.address.expireWith(tunnel, p))
			delete(locals, p)
		}
	}
	var done []string
	note := func(what string, err error) {
		if err != nil {
			errs = append(errs, err)
			return
		}
		done = append(done, what)
	}
	for _, p := range slices.SortedFunc(maps.Keys(announced), netip.Prefix.Compare) {
		for _, r := range announced[p] {
			note("route "+r.String(), w.deleteRoute(r))
		}
	}
	for _, p := range slices.SortedFunc(maps.Keys(locals), netip.Prefix.Compare) {
		l := locals[p]
		if l.leavesHost() {
			w.resetLocalClients(&w.address.clients, p)
		}
		for _, r := range l.anyIP {
			note("route "+r.String(), w.deleteRoute(r))
		}
		if l.addr.prefix.IsValid() {
			note("address "+l.addr.String(), w.deleteAddr(l.addr))
		}
	}
	lease, err := findLease(k)
	if lease.prefix.IsValid() {
		note("address "+lease.String(), w.deleteAddr(lease))
	}
	return done, errors.Join(append(errs, err)...)
}

// deleteAddr deletes one of rhid's addresses. A missing address is not an error.
func (w *World) deleteAddr(a addr) error {
	if err := w.stack.delAddr(a); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) {
		return fmt.Errorf("delete address %s: %w", a, err)
	}
	return nil
}

// deleteRoute deletes one of rhid's routes. A missing route is not an error.
func (w *World) deleteRoute(r route) error {
	if err := w.stack.delRoute(r); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("delete route %s: %w", r, err)
	}
	return nil
}

// deleteRoutes deletes all routes except the one with keep's table and metric, and returns those it failed to delete.
func (w *World) deleteRoutes(all []route, keep route) (left []route, err error) {
	for _, r := range all {
		if r.table == keep.table && r.metric == keep.metric {
			continue
		}
		if failed := w.deleteRoute(r); failed != nil {
			err = errors.Join(err, failed)
			left = append(left, r)
		}
	}
	return left, err
}

// putRoute installs want. It replaces a route with the same destination, table and metric only if rhid owns it.
func (w *World) putRoute(c *conf, want route) error {
	err := w.stack.addRoute(want)
	if errors.Is(err, unix.EEXIST) {
		rs, errList := w.stack.routes(0, want.table)
		err = cmp.Or(errList, err)
		for _, existing := range rs {
			switch {
			case existing.dst != want.dst || existing.metric != want.metric:
			case existing == want:
				return nil
			case c.protos[existing.proto]:
				err = w.stack.replaceRoute(want)
			default:
				err = fmt.Errorf("protocol %s owns a route to %s with metric %d in table %d",
					protoName(existing.proto), existing.dst, existing.metric, existing.table)
			}
		}
	}
	if err != nil {
		return w.wrapError("add "+want.String(), err)
	}
	return nil
}

// wrapError wraps a kernel error and, if lo is down, names that as the likely cause.
func (w *World) wrapError(doing string, err error) error {
	if lo, errLo := w.stack.link(loopback, ""); errLo == nil && !lo.up {
		return fmt.Errorf("%s: lo is down: %w", doing, err)
	}
	return fmt.Errorf("%s: %w", doing, err)
}
