package forward

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"rhid/internal/sys/owned"
	"rhid/internal/sys/sysctl"
	"rhid/internal/sys/vrf"
)

const (
	lowerDevice     = owned.UnderlayDevice
	deviceMTU       = 16000 // above any jumbo frame: the outer packet is fragmented, never the client's
	devconfRPFilter = 8     // IPV4_DEVCONF_RP_FILTER
)

// findDevice returns the tunnel device, or nil if it does not exist.
func findDevice() (netlink.Link, error) {
	link, err := netlink.LinkByName(Device)
	if err != nil && !errors.As(err, new(netlink.LinkNotFoundError)) {
		return nil, fmt.Errorf("looking up the device %s: %w", Device, err)
	}
	return link, nil
}

// ensureDevice adopts a matching device, or creates one and leaves it down.
func ensureDevice(options Options, overlay, underlay vrf.Device, lease time.Duration) (netlink.Link, error) {
	lower, err := ensureLowerDevice(overlay, underlay)
	if err != nil {
		return nil, fmt.Errorf("adding the dummy device %s: %w", lowerDevice, err)
	}
	mac := tunnelMAC(options.Self.Name)
	wanted := &netlink.Vxlan{
		LinkAttrs: netlink.NewLinkAttrs(),
		VxlanId:   int(options.VNI), Port: int(options.Port), SrcAddr: options.Self.Address.AsSlice(), UDPCSum: true, VtepDevIndex: lower,
	}
	wanted.PortLow, wanted.PortHigh = options.sourcePorts()
	wanted.Name = Device
	wanted.HardwareAddr = mac[:]
	wanted.MTU = deviceMTU
	wanted.MasterIndex = overlay.Index
	link, err := findDevice()
	if err != nil {
		return nil, err
	}
	if link != nil {
		existing, ok := link.(*netlink.Vxlan)
		if !ok {
			return nil, fmt.Errorf("a %s device has that name: rename it", link.Type())
		}
		sameTunnel := existing.VxlanId == wanted.VxlanId && existing.Port == wanted.Port && existing.SrcAddr.Equal(wanted.SrcAddr)
		sameVRFs := existing.MasterIndex == overlay.Index && existing.VtepDevIndex == lower
		// Other source ports are no reason to replace the device. That can take a second, and the peers would then reset its connections.
		if sameTunnel && sameVRFs && bytes.Equal(existing.HardwareAddr, mac[:]) {
			return link, configureDevice(link, lease)
		}
		if err := netlink.LinkDel(link); err != nil {
			return nil, err
		}
	}
	if err := netlink.LinkAdd(wanted); err != nil {
		return nil, err
	}
	return wanted, configureDevice(wanted, lease)
}

// sourcePorts returns the smallest range of source ports that has the tunnel's own port. Connection tracking must see one
// answered flow for each peer, which the probes keep alive. By default Linux chooses a port for each inner connection.
// Each would need an entry of its own, and a host with a full table would drop them all. Exempting the tunnel from
// tracking would instead break the firewalls that admit it with "ct state new".
//
// Older kernels exclude the range's end, but newer ones use it too. So the rules also set the source port, before
// connection tracking reads it: in all packets that arrive, and in the probes that leave.
func (o Options) sourcePorts() (low, high int) {
	low = min(int(o.Port), math.MaxUint16-1) // The end must be a port too.
	return low, low + 1
}

// ensureLowerDevice returns the index of the device that selects the VRF of the tunnel's own packets. A VRF device cannot
// be both below and above the tunnel, and an uplink would limit its MTU, so a dummy stands in if both are in one VRF.
func ensureLowerDevice(overlay, underlay vrf.Device) (int, error) {
	if underlay.Name == "" || underlay != overlay {
		return underlay.Index, nil
	}
	attributes := netlink.NewLinkAttrs()
	attributes.Name = lowerDevice
	attributes.MasterIndex = underlay.Index
	attributes.MTU = 2 * deviceMTU
	link, err := netlink.LinkByName(lowerDevice)
	if err != nil {
		link = &netlink.Dummy{LinkAttrs: attributes}
		err = netlink.LinkAdd(link)
	} else if link.Attrs().MasterIndex != underlay.Index {
		err = netlink.LinkSetMasterByIndex(link, underlay.Index)
	}
	return link.Attrs().Index, err
}

// gatewaySubnet returns the subnet of the tunnel's addresses. It is half of the reserved one, whose length release 0.11.0
// uses. After a rollback, that release therefore adds permanent addresses, instead of adopting ones that expire.
func gatewaySubnet() netip.Prefix {
	return netip.PrefixFrom(owned.TunnelSubnet().Addr(), owned.TunnelSubnet().Bits()+1)
}

func configureDevice(link netlink.Link, lease time.Duration) error {
	if link.Attrs().MTU != deviceMTU {
		if err := netlink.LinkSetMTU(link, deviceMTU); err != nil {
			return fmt.Errorf("setting the MTU: %w", err)
		}
	}
	// Loose reverse-path filtering needs an address on the device too.
	for _, address := range probeAddresses(gatewaySubnet().Bits(), lease) {
		if err := netlink.AddrAdd(link, address); err != nil && !errors.Is(err, unix.EEXIST) {
			return fmt.Errorf("adding %s: %w", address, err)
		}
	}
	if sysctl.Read("net/ipv4/conf/"+Device+"/rp_filter") == "2" {
		return nil
	}
	return setLooseRPFilter(link.Attrs().Index)
}

// setLooseRPFilter overrides a strict conf/all/rp_filter. It uses netlink because the unit's /proc/sys is read-only.
func setLooseRPFilter(device int) error {
	header := nl.NewIfInfomsg(unix.AF_UNSPEC)
	header.Index = int32(device)
	spec := nl.NewRtAttr(unix.IFLA_AF_SPEC, nil)
	spec.AddRtAttr(unix.AF_INET, nil).AddRtAttr(unix.IFLA_INET_CONF, nil).AddRtAttr(devconfRPFilter, nl.Uint32Attr(2))
	request := nl.NewNetlinkRequest(unix.RTM_SETLINK, unix.NLM_F_ACK)
	request.AddData(header)
	request.AddData(spec)
	if _, err := request.Execute(unix.NETLINK_ROUTE, 0); err != nil {
		return fmt.Errorf("setting rp_filter: %w", err)
	}
	return nil
}

func setUp(link netlink.Link) error {
	if link.Attrs().Flags&net.FlagUp != 0 {
		return nil
	}
	return netlink.LinkSetUp(link)
}

// addNeighbourEntries adds the missing FDB and neighbour entries, and returns those no longer wanted. If a
// family lacks an entry, it changes the plan so that the family's packets are not forwarded.
func addNeighbourEntries(p plan, existing map[string]netlink.Neigh) (stale []netlink.Neigh, err error) {
	existing = maps.Clone(existing)
	ipv6 := p.hasIPv6VIP()
	if ipv6 && sysctl.Read("net/ipv6/conf/"+Device+"/disable_ipv6") == "1" {
		ipv6 = false
		p.changeHops(familyOf(netip.IPv6Loopback()), (*hops).forwardNowhere)
		err = fmt.Errorf("IPv6 is disabled on the tunnel: set net.ipv6.conf.%s.disable_ipv6 to 0", Device)
	}
	for _, name := range slices.Sorted(maps.Keys(p.endpoints)) {
		peer := p.endpoints[name]
		entries := []netlink.Neigh{
			{Family: unix.AF_BRIDGE, Flags: netlink.NTF_SELF, IP: peer.Address.AsSlice()},
			{Family: unix.AF_INET, IP: peer.gateway4.AsSlice()},
		}
		if ipv6 {
			entries = append(entries, netlink.Neigh{Family: unix.AF_INET6, IP: peer.gateway6.AsSlice()})
		}
		for _, entry := range entries {
			entry.LinkIndex = p.device
			entry.State = netlink.NUD_PERMANENT
			entry.HardwareAddr = peer.mac[:]
			old := existing[neighbourEntryKey(entry)]
			delete(existing, neighbourEntryKey(entry))
			if old.IP.Equal(entry.IP) && bytes.Equal(old.HardwareAddr, entry.HardwareAddr) {
				continue
			}
			if setErr := netlink.NeighSet(&entry); setErr != nil {
				err = fmt.Errorf("adding node %s to %s: %w", name, Device, setErr)
				if gateway, ok := netip.AddrFromSlice(entry.IP); ok && entry.Family != unix.AF_BRIDGE { // The probes test the FDB.
					p.changeHops(familyOf(gateway), (*hops).forwardNowhere)
				}
			}
		}
	}
	return slices.Collect(maps.Values(existing)), err
}

func listNeighbourEntries(device int) (map[string]netlink.Neigh, error) {
	permanent := map[string]netlink.Neigh{}
	for _, family := range []int{unix.AF_BRIDGE, unix.AF_UNSPEC} {
		// An entry that an interrupted dump misses is only written again.
		entries, err := netlink.NeighList(device, family)
		if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
			return nil, fmt.Errorf("listing the neighbours of %s: %w", Device, err)
		}
		for _, entry := range entries {
			if entry.State&netlink.NUD_PERMANENT != 0 && entry.IP != nil {
				permanent[neighbourEntryKey(entry)] = entry
			}
		}
	}
	return permanent, nil
}

// assignedGateways returns the IPv4 gateways among the entries, by MAC address.
func assignedGateways(entries map[string]netlink.Neigh) map[[6]byte]netip.Addr {
	gateways := map[[6]byte]netip.Addr{}
	for _, entry := range entries {
		if address, _ := netip.AddrFromSlice(entry.IP.To4()); gatewaySubnet().Contains(address) && len(entry.HardwareAddr) == 6 {
			gateways[[6]byte(entry.HardwareAddr)] = address
		}
	}
	return gateways
}

// neighbourEntryKey identifies an entry as the kernel does when it replaces one.
func neighbourEntryKey(entry netlink.Neigh) string {
	if entry.Family == unix.AF_BRIDGE {
		return entry.HardwareAddr.String()
	}
	return entry.IP.String()
}

func deleteNeighbourEntries(entries []netlink.Neigh) error {
	for _, entry := range entries {
		if err := netlink.NeighDel(&entry); err != nil && !errors.Is(err, unix.ENOENT) {
			return fmt.Errorf("removing the neighbour %s from %s: %w", entry.IP, Device, err)
		}
	}
	return nil
}
