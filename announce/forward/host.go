package forward

import (
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipvs"
	"rhid/internal/sys/vrf"
)

// describeVIPs adds how this host serves each VIP.
func (p plan) describeVIPs(in vrf.Device) error {
	services, err := ipvs.Services()
	if err != nil {
		return fmt.Errorf("listing the services of IPVS: %w", err)
	}
	local, err := localPrefixes(in)
	if err != nil {
		return fmt.Errorf("listing the addresses of VRF %s: %w", in.Name, err)
	}
	for vip, via := range p.vips {
		via.virtual = ipvs.ServicesOf(vip, services) != nil
		via.absent = local != nil && !local[vip]
		p.vips[vip] = via
	}
	for key, via := range p.ports {
		via.virtual = p.vips[key.prefix].virtual
		via.absent = p.vips[key.prefix].absent
		p.ports[key] = via
	}
	return nil
}

// localPrefixes returns the prefixes that are local in a VRF. It returns nil for the default VRF.
func localPrefixes(in vrf.Device) (local map[netip.Prefix]bool, err error) {
	if in.Name == "" {
		return nil, nil //nolint:nilnil // the rules ask the kernel
	}
	filter := &netlink.Route{Table: in.LocalTable(), Type: unix.RTN_LOCAL}
	var routes []netlink.Route
	for range 5 {
		routes, err = netlink.RouteListFiltered(netlink.FAMILY_ALL, filter, netlink.RT_FILTER_TABLE|netlink.RT_FILTER_TYPE)
		if !errors.Is(err, netlink.ErrDumpInterrupted) {
			break
		}
	}
	local = map[netip.Prefix]bool{}
	for i := range routes {
		if prefix, err := netip.ParsePrefix(routes[i].Dst.String()); err == nil {
			local[prefix] = true
		}
	}
	return local, err
}

// nearbyAddressIn returns an address that the host has a route to, like a client's, or the zero address.
func (f family) nearbyAddressIn(in vrf.Device, tunnel int) netip.Addr {
	addresses, _ := netlink.AddrList(nil, netlink.FAMILY_ALL) //nolint:errcheck // an interrupted list is still of use
	for i := range addresses {
		own, err := netip.ParsePrefix(addresses[i].IPNet.String())
		if err != nil || own.IsSingleIP() || !own.Addr().IsGlobalUnicast() || !f.contains(own.Addr()) {
			continue
		}
		for _, nearby := range []netip.Addr{own.Addr().Next(), own.Addr().Prev()} {
			routes, err := netlink.RouteGetWithOptions(nearby.AsSlice(), in.Lookup(nearby))
			if err == nil && slices.ContainsFunc(routes, func(r netlink.Route) bool { return r.Type == unix.RTN_UNICAST && r.LinkIndex != tunnel }) {
				return nearby
			}
		}
	}
	return netip.Addr{}
}

// TryKernel sets up the tunnel and the rules in a network namespace of its own, and returns why
// the kernel refuses them. The namespace needs CAP_SYS_ADMIN.
func TryKernel(options Options) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread and its namespace end with the goroutine
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			result <- fmt.Errorf("making a network namespace: %w", err)
			return
		}
		result <- setUpOnce(options.withDefaults())
	}()
	return <-result
}

func setUpOnce(options Options) error {
	link, err := ensureDevice(options, vrf.Device{}, vrf.Device{}, Lease)
	if err != nil {
		return fmt.Errorf("creating a VXLAN device: %w", err)
	}
	t := tables{options: options, flowLimit: 1, lifetimes: defaultLifetimes()}
	defer t.session.Close()
	wanted := plan{device: link.Attrs().Index, vips: map[netip.Prefix]hops{}}
	for _, f := range families() {
		wanted.vips[netip.PrefixFrom(f.testSource, f.testSource.BitLen())] = hops{first: f.testGateway}
	}
	if err := t.ensure(wanted); err != nil {
		return fmt.Errorf("installing nftables rules: %w", err)
	}
	return nil
}
