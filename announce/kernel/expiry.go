package kernel

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/owned"
	"rhid/internal/sys/vrf"
)

// A VIP that stays local for its kept connections after the daemon has stopped becomes a local route that ends with the
// lease of the tunnel. An IPv6 route gets that lifetime. An IPv4 route cannot have one, so it is put on the tunnel device:
// the kernel deletes it when the device's last address expires.
//
// An address with a lifetime would be simpler, but a routing daemon may redistribute it, and release 0.11.0 would adopt it
// as it is. The routes differ from those of a running daemon in their metric, so every release replaces them without a gap.

// ExpireWithTunnel makes those of the VIPs that are local end with the lease of the tunnel. If there is no tunnel, no
// packet can reach their connections, and it removes them at once. Call it when the daemon has stopped changing the kernel.
func ExpireWithTunnel(ctx context.Context, s Settings, vips []netip.Prefix) error {
	device, err := vrf.Name(s.VRF).Find()
	if err != nil {
		return err
	}
	k, err := openRtnetlink()
	if err != nil {
		return err
	}
	defer k.close()
	w := newWorld(k, s, device, nil)
	w.kernel = k
	w.address.own, err = w.address.list(ctx, w.conf.Load(), nil)
	if err != nil {
		return err
	}
	tunnel, err := findTunnelAddress(k)
	if err != nil {
		return err
	}
	for _, p := range vips {
		if tunnel.prefix.IsValid() {
			err = errors.Join(err, w.address.expireWith(tunnel, p))
		} else {
			err = errors.Join(err, w.address.Remove(ctx, p))
		}
	}
	return err
}

// findTunnelAddress returns an address of the tunnel, or a zero addr if the tunnel is missing, down or expired.
func findTunnelAddress(k stack) (addr, error) {
	tunnel, err := k.link(0, owned.TunnelDevice)
	if err != nil || !tunnel.up {
		return addr{}, err
	}
	all, err := k.addrs(unix.AF_INET)
	for _, a := range all {
		if a.link == tunnel.index {
			return a, nil
		}
	}
	return addr{}, err
}

// expireWith replaces what makes p local with routes that end with an address of the tunnel.
func (t *addresses) expireWith(tunnel addr, p netip.Prefix) error {
	l := t.own[p]
	if l == nil || (!l.addr.prefix.IsValid() && len(l.anyIP) == 0) {
		return nil
	}
	c := t.w.conf.Load()
	routes := c.anyIPRoutes(p)
	for i := range routes {
		routes[i].metric++
		if p.Addr().Is4() {
			routes[i].link = tunnel.link
			continue
		}
		expiring := routes[i]
		expiring.life = max(tunnel.life, time.Second)
		if err := t.w.stack.addRoute(expiring); err != nil && !errors.Is(err, unix.EEXIST) {
			return t.w.wrapError("add "+expiring.String(), err)
		}
	}
	return t.putAnyIP(c, l, routes)
}
