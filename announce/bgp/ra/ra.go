// Package ra discovers the router on a link with only link-local addresses (unnumbered BGP). Both sides send
// router advertisements (RFC 4861) and peer with the other's source address. The host advertises a router
// lifetime of 0 and no prefixes, so it is never used as a gateway.
package ra

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv6"

	"rhid/internal/sys/async"
)

const (
	sendEvery   = 10 * time.Second // FRR's own interval for unnumbered sessions
	sendFirst   = time.Second      // interval while no router is advertising
	retryAfter  = time.Second      // when the interface is missing or down
	forgetAfter = 35 * time.Second // silence after which another router may replace the current one
	hopLimit    = 255              // a forwarded packet has a lower value (RFC 4861, 6.1.2)
)

// advertisementSize is the length of an advertisement's body in bytes. Hop limit, flags, lifetime, reachable time and
// retransmission timer are all zero.
const advertisementSize = 12

// allNodes and allRouters return the multicast groups of RFC 4291.
func allNodes() *net.IPAddr   { return &net.IPAddr{IP: net.IP{0: 0xff, 1: 2, 15: 1}} }
func allRouters() *net.IPAddr { return &net.IPAddr{IP: net.IP{0: 0xff, 1: 2, 15: 2}} }

// Watch sends advertisements on an interface and calls found, from its own
// goroutine, with the router's link-local address (with its zone) when it is
// known, and again when another router took its place. It returns when ctx ends.
func Watch(ctx context.Context, iface string, log *slog.Logger, found func(netip.Addr)) {
	w := &watcher{iface: iface, found: found}
	last := ""
	for ctx.Err() == nil {
		err := w.run(ctx)
		if err != nil && ctx.Err() == nil && err.Error() != last {
			last = err.Error()
			log.Warn("cannot discover the router on an interface", "interface", iface, "error", err)
		}
		async.Sleep(ctx, retryAfter)
	}
}

type watcher struct {
	iface string
	found func(netip.Addr)

	router netip.Addr
	heard  time.Time
}

func (w *watcher) run(ctx context.Context) error {
	ifi, err := net.InterfaceByName(w.iface)
	if err != nil {
		return fmt.Errorf("interface %s: %w", w.iface, err)
	}
	conn, err := open(ifi)
	if err != nil {
		return fmt.Errorf("interface %s: %w", w.iface, err)
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	defer func() { _ = conn.Close() }()
	return w.exchangeAdvertisements(conn.IPv6PacketConn(), ifi)
}

func open(ifi *net.Interface) (*icmp.PacketConn, error) {
	conn, err := icmp.ListenPacket("ip6:ipv6-icmp", "::")
	if err != nil {
		return nil, fmt.Errorf("opening a socket for ICMPv6: %w", err)
	}
	p := conn.IPv6PacketConn()
	var filter ipv6.ICMPFilter
	filter.SetAll(true)
	filter.Accept(ipv6.ICMPTypeRouterAdvertisement)
	filter.Accept(ipv6.ICMPTypeRouterSolicitation)
	err = errors.Join(
		p.SetICMPFilter(&filter), p.SetControlMessage(ipv6.FlagInterface|ipv6.FlagHopLimit, true),
		p.SetMulticastInterface(ifi), p.SetMulticastHopLimit(hopLimit), p.SetMulticastLoopback(false),
		p.JoinGroup(ifi, allNodes()), p.JoinGroup(ifi, allRouters()),
	)
	if err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("setting up a socket for ICMPv6: %w", err)
	}
	return conn, nil
}

func (w *watcher) exchangeAdvertisements(p *ipv6.PacketConn, ifi *net.Interface) error {
	message := icmp.Message{Type: ipv6.ICMPTypeRouterAdvertisement, Body: &icmp.RawBody{Data: make([]byte, advertisementSize)}}
	body, err := message.Marshal(nil)
	if err != nil {
		return fmt.Errorf("making an advertisement: %w", err)
	}
	buf := make([]byte, 1500)
	due := time.Now()
	for {
		if now := time.Now(); !now.Before(due) {
			if _, err := p.WriteTo(body, &ipv6.ControlMessage{IfIndex: ifi.Index, HopLimit: hopLimit}, allNodes()); err != nil {
				return fmt.Errorf("sending an advertisement: %w", err)
			}
			due = now.Add(w.pause(now))
		}
		// Nothing wakes the read when the interface is deleted, and a router waits for an advertisement on the new one.
		if err := p.SetMulticastInterface(ifi); err != nil {
			return fmt.Errorf("interface %s: %w", w.iface, err)
		}
		if err := p.SetReadDeadline(time.Now().Add(min(time.Until(due), retryAfter))); err != nil {
			return fmt.Errorf("waiting for advertisements: %w", err)
		}
		n, cm, src, err := p.ReadFrom(buf)
		var netErr net.Error
		switch {
		case errors.As(err, &netErr) && netErr.Timeout():
		case err != nil:
			return fmt.Errorf("hearing advertisements: %w", err)
		case cm != nil && cm.IfIndex == ifi.Index && cm.HopLimit == hopLimit && n > 0:
			if w.handleMessage(ipv6.ICMPType(buf[0]), address(src, w.iface), time.Now()) {
				due = time.Now() // answer solicitations and new routers immediately
			}
		}
	}
}

func (w *watcher) pause(now time.Time) time.Duration {
	if now.Sub(w.heard) > forgetAfter {
		return sendFirst
	}
	return sendEvery
}

// handleMessage processes a received message and reports whether to answer it.
func (w *watcher) handleMessage(kind ipv6.ICMPType, from netip.Addr, now time.Time) (answer bool) {
	switch {
	case !from.IsLinkLocalUnicast():
		return false
	case kind == ipv6.ICMPTypeRouterSolicitation:
		return true
	case kind != ipv6.ICMPTypeRouterAdvertisement:
		return false
	case from == w.router:
		w.heard = now
		return false
	case w.router.IsValid() && now.Sub(w.heard) <= forgetAfter:
		return false // a second router on the link: the first one is the neighbour
	}
	w.router = from
	w.heard = now
	w.found(from)
	return true
}

// address returns the sender's address with the interface as its zone.
func address(a net.Addr, iface string) netip.Addr {
	ip, ok := a.(*net.IPAddr)
	if !ok {
		return netip.Addr{}
	}
	addr, _ := netip.AddrFromSlice(ip.IP)
	return addr.Unmap().WithZone(iface)
}
