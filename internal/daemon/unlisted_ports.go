package daemon

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"rhid/internal/failover"
	"rhid/internal/failover/spotcheck"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/sockets"
)

const (
	// listenersInterval is how often the host's listeners are read while some service lists no port.
	listenersInterval = 5 * time.Second
	// maxUnlistedPorts is the highest number of listeners whose clients are watched at one VIP.
	maxUnlistedPorts = 16
)

// watchListeners tells the engine at which ports the host listens for the services that list none, until ctx ends.
func (d *Daemon) watchListeners(ctx context.Context) error {
	for d.reportListeners(ctx) == nil {
		select {
		case <-ctx.Done():
		case <-d.phase.After(listenersInterval):
		}
	}
	return nil // The loop has ended, and reports its own error.
}

func (d *Daemon) reportListeners(ctx context.Context) error {
	var vips []netip.Prefix
	err := d.inLoop(ctx, func(l *loop) error {
		for _, s := range l.m.Services {
			if s.Conf.LacksPorts() {
				vips = append(vips, s.Conf.VIPs...)
			}
		}
		return nil
	})
	if err != nil || vips == nil {
		return err
	}
	found := findListeners(d.hostView.Listeners(hostnet.Within(time.Second)), vips)
	return d.inLoop(ctx, func(l *loop) error { l.step(found); return nil })
}

// findListeners returns the TCP ports at which the host would accept each VIP's clients. Those that are bound to the VIP come first.
func findListeners(all *hostnet.Listeners, vips []netip.Prefix) failover.ListenersFound {
	portsAt := map[netip.Addr][]uint16{} // The zero address stands for the wildcard addresses.
	for _, port := range all.TCP.Ports() {
		for _, s := range all.TCP.OnPort(port) {
			address := s.Local.Addr()
			if isWildcard(s) {
				address = netip.Addr{}
			}
			portsAt[address] = append(portsAt[address], port)
		}
	}
	found := make(failover.ListenersFound, len(vips))
	for _, vip := range vips {
		var listeners []spotcheck.Listener
		for _, port := range slices.Concat(portsWithin(portsAt, vip), portsAt[netip.Addr{}]) {
			if len(listeners) == maxUnlistedPorts {
				break
			}
			accepting := all.At(hostnet.Port{VIP: vip, Number: port})
			isBound := slices.ContainsFunc(accepting, func(s sockets.Socket) bool { return !isWildcard(s) })
			if listener := (spotcheck.Listener{Port: port, Wildcard: !isBound}); accepting != nil && !slices.Contains(listeners, listener) {
				listeners = append(listeners, listener)
			}
		}
		found[vip] = listeners
	}
	return found
}

func isWildcard(s sockets.Socket) bool { return s.Local.Addr().IsUnspecified() }

// portsWithin returns the ports of the addresses that a VIP contains, in ascending order.
func portsWithin(portsAt map[netip.Addr][]uint16, vip netip.Prefix) (ports []uint16) {
	if vip.IsSingleIP() {
		return portsAt[vip.Addr()]
	}
	for address, more := range portsAt {
		if vip.Contains(address) {
			ports = append(ports, more...)
		}
	}
	slices.Sort(ports)
	return ports
}
