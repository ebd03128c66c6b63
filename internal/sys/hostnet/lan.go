package hostnet

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"

	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/vrf"
)

// LANAddress is an address on an Ethernet link, where the host answers ARP or neighbour solicitations for it.
type LANAddress struct {
	Address

	Interface string
	MAC       net.HardwareAddr
}

// ReadLANAddresses lists the addresses on the Ethernet links of a VRF. It leaves out loopback and dummy devices, and links that are down.
func ReadLANAddresses(in vrf.Name) ([]LANAddress, error) {
	device, err := in.Find()
	if err != nil {
		return nil, err
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	const ethernetAddress = 6
	const wanted = net.FlagUp | net.FlagMulticast
	layout := vrf.ReadLayout()
	links := map[int]net.Interface{}
	for _, link := range interfaces {
		if link.Flags&wanted == wanted && len(link.HardwareAddr) == ethernetAddress && layout.OfLink(link.Index) == device {
			links[link.Index] = link
		}
	}
	addresses, err := ReadAddresses()
	var found []LANAddress
	for _, address := range addresses {
		if link, isLAN := links[address.Link]; isLAN {
			found = append(found, LANAddress{Address: address, Interface: link.Name, MAC: link.HardwareAddr})
		}
	}
	return found, err
}

// WatchAddresses calls changed whenever an address on another link than lo may have been added or removed, until ctx ends.
func WatchAddresses(ctx context.Context, changed func()) {
	const loopback = 1
	for ctx.Err() == nil {
		updates := make(chan netlink.AddrUpdate)
		subscription, unsubscribe := context.WithCancel(ctx)
		err := netlink.AddrSubscribe(updates, subscription.Done())
		changed() // Nothing has reported the changes before the subscription.
		if err == nil {
			for update := range updates { // The channel is also closed when the kernel has dropped events.
				if update.LinkIndex != loopback {
					changed()
				}
			}
		}
		unsubscribe()
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// ReadGateways lists the next hops of the routes in all tables. It leaves out host routes, whose next hop is often the host that has the
// address, and no router. After an error, some are missing.
func ReadGateways() (gateways []netip.Addr) {
	add := func(ip net.IP) {
		if gateway := ipaddr.Of(ip); gateway.IsValid() && !slices.Contains(gateways, gateway) {
			gateways = append(gateways, gateway)
		}
	}
	visit := func(route netlink.Route) bool {
		if route.Dst != nil {
			if ones, bits := route.Dst.Mask.Size(); ones > 0 && ones == bits {
				return true
			}
		}
		add(route.Gw)
		for _, hop := range route.MultiPath {
			add(hop.Gw)
		}
		return true
	}
	_ = netlink.RouteListFilteredIter(netlink.FAMILY_ALL, &netlink.Route{}, netlink.RT_FILTER_TABLE, visit) //nolint:errcheck // see above
	return gateways
}

// ReadMACs returns the MAC addresses that the neighbour table has for some hosts. After an error, some are missing.
func ReadMACs(hosts []netip.Addr) (macs []net.HardwareAddr) {
	neighbours, _ := netlink.NeighList(0, netlink.FAMILY_ALL) //nolint:errcheck // see above
	for i := range neighbours {
		if n := &neighbours[i]; len(n.HardwareAddr) > 0 && slices.Contains(hosts, ipaddr.Of(n.IP)) {
			macs = append(macs, n.HardwareAddr)
		}
	}
	return macs
}
