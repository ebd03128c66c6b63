package shadow

import (
	"fmt"
	"hash/maphash"
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"

	"rhid/internal/sys/sockets"
)

// Sign is what one host shows of a service.
type Sign string

// The signs, which are sent between nodes. The zero value means that the host has none of the VIPs.
const (
	OnInterface Sign = "interface" // a VIP is on a network interface, where VRRP puts it on the master only
	OnLoopback  Sign = "loopback"  // a VIP is on a loopback or dummy device, as it is on the standbys of ExaBGP too
	Receiving   Sign = "receiving" // as OnLoopback, and clients connect to it
)

// Signs are those of one host, by service.
type Signs map[string]Sign

const (
	// receivingFor is how long a new connection counts as a sign. A move is seen that much later, so it is well
	// below Grace.
	receivingFor = 3 * time.Second
	// maxTracked bounds the connections that are compared between two samples.
	maxTracked = 200_000
)

// Host reads this host's addresses and sockets. Only one goroutine at a time may use it.
type Host struct {
	seed        maphash.Seed
	connections map[uint64]bool      // of the previous sample; nil if that is missing or incomplete
	connectedAt map[string]time.Time // by service
}

// NewHost returns a Host that has seen nothing yet.
func NewHost() *Host { return &Host{seed: maphash.MakeSeed(), connectedAt: map[string]time.Time{}} }

// Sample returns the signs of the services in owners, which maps each VIP to its service. Connections from nodes
// are health checks, and do not count as clients.
func (h *Host) Sample(owners map[netip.Prefix]string, nodes map[netip.Addr]bool, now time.Time) (Signs, error) {
	addresses, err := localAddresses()
	if err != nil {
		return nil, fmt.Errorf("listing the host's addresses: %w", err)
	}
	signs := Signs{}
	watched := map[netip.Addr]string{}
	for address, sign := range addresses {
		service := ownerOf(owners, address)
		if service != "" && signs[service] != OnInterface {
			signs[service] = sign
		}
		if service != "" && sign == OnLoopback {
			watched[address] = service
		}
	}
	isClient := func(remote netip.Addr) bool { return !nodes[remote] && addresses[remote] == "" }
	if err := h.findNewConnections(watched, isClient, now); err != nil {
		return nil, err
	}
	for service, at := range h.connectedAt {
		if now.Sub(at) >= receivingFor {
			delete(h.connectedAt, service)
		} else if signs[service] == OnLoopback {
			signs[service] = Receiving
		}
	}
	return signs, nil
}

func ownerOf(owners map[netip.Prefix]string, address netip.Addr) string {
	for bits := address.BitLen(); bits > 0; bits-- {
		if service, found := owners[netip.PrefixFrom(address, bits).Masked()]; found {
			return service
		}
	}
	return ""
}

func localAddresses() (map[netip.Addr]Sign, error) {
	devices, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	signs := map[int]Sign{}
	for _, device := range devices {
		switch {
		case device.Flags&net.FlagUp == 0:
		case device.Flags&net.FlagMulticast == 0: // VRRP cannot run there
			signs[device.Index] = OnLoopback
		default:
			signs[device.Index] = OnInterface
		}
	}
	list, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	addresses := map[netip.Addr]Sign{}
	for _, a := range list {
		address, _ := netip.AddrFromSlice(a.IP)
		if sign := signs[a.LinkIndex]; sign != "" && addresses[address.Unmap()] != OnInterface {
			addresses[address.Unmap()] = sign
		}
	}
	return addresses, err
}

// findNewConnections notes the services that have a client connection which the previous sample lacked. It ignores
// older connections, which stay on a host long after its route has gone.
func (h *Host) findNewConnections(watched map[netip.Addr]string, isClient func(netip.Addr) bool, now time.Time) error {
	previous := h.connections
	current := map[uint64]bool{}
	h.connections = nil
	if len(watched) == 0 {
		h.connections = current
		return nil
	}
	const all = sockets.States(1<<(netlink.TCP_CLOSING+1) - 2) // a connection that skipped a sample while it closed would look new
	err := sockets.EachTCP(all&^(sockets.Listening|sockets.Bound), func(s sockets.Socket) {
		service := watched[s.Local.Addr()]
		if service == "" || !isClient(s.Remote.Addr()) {
			return
		}
		id := maphash.Comparable(h.seed, [2]netip.AddrPort{s.Local, s.Remote})
		if previous != nil && !previous[id] {
			h.connectedAt[service] = now
		}
		if len(current) < maxTracked {
			current[id] = true
		}
	})
	if err == nil && len(current) < maxTracked {
		h.connections = current
	}
	return err
}
