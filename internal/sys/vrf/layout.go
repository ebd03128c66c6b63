package vrf

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
)

// Layout tells which VRF each interface and address of the host is in.
type Layout struct {
	byLink  map[int]Device // without those of the default VRF
	subnets []subnet       // nil on a host without VRFs
}

type subnet struct {
	own    netip.Prefix // the host's address, with the length of its subnet
	device Device
}

// ReadLayout reads the host's VRFs from the kernel. An interface or address that cannot be listed counts as part of the
// default VRF.
func ReadLayout() Layout {
	links, _ := netlink.LinkList() //nolint:errcheck // an interrupted list is still of use
	devices := map[int]Device{}
	l := Layout{byLink: map[int]Device{}}
	for _, link := range links {
		if device := deviceOf(link); device.Name != "" {
			devices[device.Index] = device
			l.byLink[device.Index] = device
		}
	}
	if len(devices) == 0 {
		return l
	}
	for _, link := range links {
		if device, enslaved := devices[link.Attrs().MasterIndex]; enslaved {
			l.byLink[link.Attrs().Index] = device
		}
	}
	addresses, _ := netlink.AddrList(nil, netlink.FAMILY_ALL) //nolint:errcheck // likewise
	for i := range addresses {
		if own, err := netip.ParsePrefix(addresses[i].IPNet.String()); err == nil {
			l.subnets = append(l.subnets, subnet{own, l.byLink[addresses[i].LinkIndex]})
		}
	}
	return l
}

// Devices returns all VRFs but the default one.
func (l Layout) Devices() (devices []Device) {
	for _, index := range slices.Sorted(maps.Keys(l.byLink)) {
		if l.byLink[index].Index == index {
			devices = append(devices, l.byLink[index])
		}
	}
	return devices
}

// OfLink returns the VRF of the interface with an index.
func (l Layout) OfLink(index int) Device { return l.byLink[index] }

// OfAddress returns the VRF that has one of the host's addresses. It returns preferred if no VRF has the address, or if
// preferred is one of those that have it.
func (l Layout) OfAddress(address netip.Addr, preferred Name) Name {
	return l.find(preferred, func(own netip.Prefix) bool { return own.Addr() == address.Unmap().WithZone("") })
}

// OfHostOnLink is like OfAddress, for the address of another host in one of this host's subnets.
func (l Layout) OfHostOnLink(address netip.Addr, preferred Name) Name {
	return l.find(preferred, func(own netip.Prefix) bool { return own.Contains(address.Unmap()) })
}

func (l Layout) find(preferred Name, matches func(netip.Prefix) bool) Name {
	var found []Name
	for _, s := range l.subnets {
		if matches(s.own) {
			found = append(found, s.device.Name)
		}
	}
	if found == nil || slices.Contains(found, preferred) {
		return preferred
	}
	return found[0]
}
