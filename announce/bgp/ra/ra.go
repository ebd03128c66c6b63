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
	sendEvery     = 10 * time.Second // FRR's own interval for unnumbered sessions
	tickEvery     = time.Second      // interval of neighbour solicitations, and of all messages while there is no router
	retryAfter    = time.Second      // when the interface is missing or down
	forgetAfter   = 35 * time.Second // time without advertisements after which another router may replace the current one
	maxUnanswered = 3                // neighbour solicitations after which another router may do so (RFC 4861, 10)
	hopLimit      = 255              // a forwarded packet has a lower value (RFC 4861, 6.1.2)
)

// advertisementSize is the length of an advertisement's body in bytes. Hop limit, flags, lifetime, reachable time and
// retransmission timer are all zero.
const advertisementSize = 12

// reservedSize is the length of the reserved field that begins the body of a solicitation.
const reservedSize = 4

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

	router     netip.Addr
	heard      time.Time  // when the router last advertised
	unanswered int        // neighbour solicitations since the router was last heard, including the one under way
	own        netip.Addr // this host's address, as the router last used it
	advertised time.Time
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
	w.advertised = time.Time{} // The interface may be new.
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
	filter.Accept(ipv6.ICMPTypeNeighborAdvertisement)
	err = errors.Join(
		p.SetICMPFilter(&filter), p.SetControlMessage(ipv6.FlagInterface|ipv6.FlagHopLimit|ipv6.FlagDst, true),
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
	buf := make([]byte, 1500)
	due := time.Now()
	for {
		if now := time.Now(); !now.Before(due) {
			// Nothing wakes the read when the interface is deleted, and a router waits for an advertisement on the new one.
			if err := p.SetMulticastInterface(ifi); err != nil {
				return fmt.Errorf("interface %s: %w", w.iface, err)
			}
			if err := send(p, ifi, w.tick(now)...); err != nil {
				w.unanswered = 0 // The silence may be this host's fault.
				return err
			}
			due = now.Add(tickEvery)
		}
		if err := p.SetReadDeadline(due); err != nil {
			return fmt.Errorf("waiting for advertisements: %w", err)
		}
		n, cm, src, err := p.ReadFrom(buf)
		var netErr net.Error
		switch {
		case errors.As(err, &netErr) && netErr.Timeout():
		case err != nil:
			return fmt.Errorf("hearing advertisements: %w", err)
		case cm != nil && cm.IfIndex == ifi.Index && cm.HopLimit == hopLimit && n > 0:
			to, _ := netip.AddrFromSlice(cm.Dst)
			if w.handleMessage(ipv6.ICMPType(buf[0]), address(src, w.iface), to, time.Now()) {
				if err := send(p, ifi, advertisement()); err != nil {
					return err
				}
			}
		}
	}
}

// message is an ICMPv6 message to be sent.
type message struct {
	kind ipv6.ICMPType
	to   *net.IPAddr
	body []byte
}

func advertisement() message {
	return message{ipv6.ICMPTypeRouterAdvertisement, allNodes(), make([]byte, advertisementSize)}
}

func routerSolicitation() message {
	return message{ipv6.ICMPTypeRouterSolicitation, allRouters(), make([]byte, reservedSize)}
}

func neighbourSolicitation(target netip.Addr) message {
	body := append(make([]byte, reservedSize), target.AsSlice()...)
	return message{ipv6.ICMPTypeNeighborSolicitation, &net.IPAddr{IP: target.AsSlice()}, body}
}

func send(p *ipv6.PacketConn, ifi *net.Interface, messages ...message) error {
	for _, m := range messages {
		packet, err := (&icmp.Message{Type: m.kind, Body: &icmp.RawBody{Data: m.body}}).Marshal(nil)
		if err == nil {
			_, err = p.WriteTo(packet, &ipv6.ControlMessage{IfIndex: ifi.Index, HopLimit: hopLimit}, m.to)
		}
		if err != nil {
			return fmt.Errorf("sending a %v: %w", m.kind, err)
		}
	}
	return nil
}

// hasRouter reports whether the known router still advertises, and answers at its address.
func (w *watcher) hasRouter(now time.Time) bool {
	return w.router.IsValid() && now.Sub(w.heard) <= forgetAfter && w.unanswered <= maxUnanswered
}

// tick returns the messages that are due. Advertisements are too rare to tell a router with a new address from a second
// router on the link, so the known router is asked whether it still has its address (RFC 4861, 7.3).
func (w *watcher) tick(now time.Time) (due []message) {
	if w.router.IsValid() {
		w.unanswered++
		due = append(due, neighbourSolicitation(w.router))
	}
	switch {
	case !w.hasRouter(now):
		w.advertised = now
		return append(due, advertisement(), routerSolicitation())
	case now.Sub(w.advertised) >= sendEvery:
		w.advertised = now
		return append(due, advertisement())
	}
	return due
}

// handleMessage processes a received message and reports whether to send an advertisement at once.
func (w *watcher) handleMessage(kind ipv6.ICMPType, from, to netip.Addr, now time.Time) (advertise bool) {
	switch {
	case !from.IsLinkLocalUnicast():
		return false
	case kind == ipv6.ICMPTypeRouterSolicitation:
		return true
	case kind == ipv6.ICMPTypeNeighborAdvertisement && from == w.router:
		return w.handleAnswer(to)
	case kind != ipv6.ICMPTypeRouterAdvertisement:
		return false
	case from == w.router:
		w.heard = now
		w.unanswered = 0
		return false
	case w.hasRouter(now):
		return false // a second router on the link: the first one is the neighbour
	}
	w.router = from
	w.heard = now
	w.unanswered = 0
	w.found(from)
	return true
}

// handleAnswer processes the router's answer to a neighbour solicitation. It reports whether the answer went to a new
// address of this host, which the router accepts as its neighbour only after an advertisement.
func (w *watcher) handleAnswer(to netip.Addr) (isNew bool) {
	w.unanswered = 0
	if !to.IsLinkLocalUnicast() || to == w.own {
		return false
	}
	w.own = to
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
