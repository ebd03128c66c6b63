package kernel

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/async"
)

// connectedLinks are the interfaces that have carrier, by index.
type connectedLinks map[int]connectedLink

type connectedLink struct {
	name    string
	subnets []netip.Prefix
}

// carrierRetry is the pause after a failed listing, which a concurrent change can cause.
const carrierRetry = 100 * time.Millisecond

// WatchCarrier calls lost whenever an interface loses carrier, is set down or is deleted, until
// ctx ends. subnets are those of the interface that no other interface with carrier has.
func WatchCarrier(ctx context.Context, log *slog.Logger, lost func(iface string, subnets []netip.Prefix)) error {
	sub, err := nl.Subscribe(unix.NETLINK_ROUTE, unix.RTNLGRP_LINK, unix.RTNLGRP_IPV4_IFADDR, unix.RTNLGRP_IPV6_IFADDR)
	if err != nil {
		return fmt.Errorf("subscribe to link changes: %w", err)
	}
	context.AfterFunc(ctx, sub.Close)
	var previous connectedLinks // kept because an interface that is set down loses its IPv6 addresses
	for ctx.Err() == nil {
		pause := missedPause
		if current, err := listConnectedLinks(); err != nil {
			log.Debug("listing interfaces failed", "error", err)
			pause = carrierRetry
		} else {
			previous.reportLosses(current, lost)
			previous = current
			awaitLinkChange(sub)
		}
		async.Sleep(ctx, pause)
	}
	return nil
}

// awaitLinkChange blocks until a link or an address has changed. It skips the frequent changes of VIPs and of the lease
// on lo. It also returns after an error, because changes may have been missed.
func awaitLinkChange(sub *nl.NetlinkSocket) {
	relevant := func(m syscall.NetlinkMessage) bool {
		// ifinfomsg and ifaddrmsg have the interface index at the same offset.
		return len(m.Data) >= unix.SizeofIfAddrmsg && binary.NativeEndian.Uint32(m.Data[4:]) != loopback
	}
	for {
		if msgs, _, err := sub.Receive(); err != nil || slices.ContainsFunc(msgs, relevant) {
			return
		}
	}
}

// listConnectedLinks returns the interfaces that have carrier, with their subnets. It reads the addresses first, so that
// the list is complete for a link that is still up afterwards.
func listConnectedLinks() (connectedLinks, error) {
	addrs, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	if err != nil {
		return nil, fmt.Errorf("list addresses: %w", err)
	}
	links, err := netlink.LinkList()
	if err != nil {
		return nil, fmt.Errorf("list links: %w", err)
	}
	subnets := map[int][]netip.Prefix{}
	for _, a := range addrs {
		for _, network := range []string{a.IPNet.String(), a.Peer.String()} {
			if p, err := netip.ParsePrefix(network); err == nil {
				subnets[a.LinkIndex] = append(subnets[a.LinkIndex], p.Masked())
			}
		}
	}
	connected := connectedLinks{}
	for _, l := range links {
		if a := l.Attrs(); a.Index != loopback && a.RawFlags&unix.IFF_LOWER_UP != 0 {
			connected[a.Index] = connectedLink{a.Name, subnets[a.Index]}
		}
	}
	return connected, nil
}

func (c connectedLinks) reportLosses(current connectedLinks, lost func(iface string, subnets []netip.Prefix)) {
	for index, l := range c {
		if _, up := current[index]; !up {
			lost(l.name, slices.DeleteFunc(l.subnets, current.hasSubnet))
		}
	}
}

func (c connectedLinks) hasSubnet(p netip.Prefix) bool {
	for _, l := range c {
		if slices.Contains(l.subnets, p) {
			return true
		}
	}
	return false
}
