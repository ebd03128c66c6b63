package hostnet

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/ipaddr"
	"rhid/internal/sys/owned"
)

// Address is an address of this host.
type Address struct {
	Prefix netip.Prefix // the address, with the length of its subnet
	Peer   netip.Prefix // the other end of a point-to-point address, or the zero prefix
	Link   int          // the index of its interface
}

// ReadAddresses lists the host's addresses, including the VIPs. After an error, some may be missing.
func ReadAddresses() (addresses []Address, err error) {
	const attempts = 5
	var all []netlink.Addr
	for range attempts {
		if all, err = netlink.AddrList(nil, netlink.FAMILY_ALL); !errors.Is(err, netlink.ErrDumpInterrupted) {
			break
		}
	}
	for i := range all {
		if prefix := ipaddr.PrefixOf(all[i].IPNet); !owned.IsAddress(prefix) {
			addresses = append(addresses, Address{Prefix: prefix, Peer: ipaddr.PrefixOf(all[i].Peer), Link: all[i].LinkIndex})
		}
	}
	if err != nil {
		return addresses, fmt.Errorf("listing addresses: %w", err)
	}
	return addresses, nil
}

// LocalNetworks are the addresses that reach this host without a router: its own, its containers', and those on its links.
type LocalNetworks struct {
	prefixes map[netip.Prefix]bool
	lengths  map[int]bool
}

// ReadLocalNetworks takes the protocol number of this daemon's routes. After an error, some networks may be missing.
func ReadLocalNetworks(protocol int) (LocalNetworks, error) {
	networks := LocalNetworks{prefixes: map[netip.Prefix]bool{}, lengths: map[int]bool{}}
	addresses, err := ReadAddresses()
	for _, address := range addresses {
		networks.add(address.Prefix)
		networks.add(address.Peer)
	}
	// Routes count too: a container with its own host route is in no subnet, and an AnyIP VIP has no address.
	for _, origin := range []int{unix.RTPROT_BOOT, unix.RTPROT_STATIC, protocol} {
		err = errors.Join(err, searchRoutes(routeFilter{protocol: origin}, func(r route) bool {
			isAnnouncement := origin == protocol && r.kind != unix.RTN_LOCAL
			if !isAnnouncement && (r.makesLocal() || r.leadsToHostOnLink()) {
				networks.add(r.destination)
			}
			return true
		}))
	}
	return networks, err
}

func (n LocalNetworks) add(p netip.Prefix) {
	if p.IsValid() {
		n.prefixes[p.Masked()] = true
		n.lengths[p.Bits()] = true
	}
}

// Contains reports whether an address is in one of the networks.
func (n LocalNetworks) Contains(address netip.Addr) bool {
	for length := range n.lengths {
		if n.prefixes[netip.PrefixFrom(address, length).Masked()] {
			return true
		}
	}
	return false
}
