package forward

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"

	"rhid/internal/sys/sockets"
)

const (
	serviceProbePorts = 0xf000 // the first of the 256 source ports of service probes

	// openStates are the TCP states in which data may still be in transit.
	openStates = sockets.Connected | sockets.Opening | 1<<netlink.TCP_LAST_ACK | 1<<netlink.TCP_CLOSING
)

// countConnections counts this host's TCP connections to each VIP. It streams a sock_diag dump, because the netlink
// library's own dump would hold every socket in memory, including those in TIME_WAIT.
func countConnections(vips []VIP) (map[netip.Prefix]int, error) {
	counts := map[netip.Prefix]int{}
	var lengths []int
	for _, vip := range vips {
		counts[vip.Prefix.Masked()] = 0
		if vip.Prefix.IsValid() && !slices.Contains(lengths, vip.Prefix.Bits()) {
			lengths = append(lengths, vip.Prefix.Bits())
		}
	}
	add := func(local netip.Addr) {
		for _, length := range lengths {
			prefix := netip.PrefixFrom(local, length).Masked()
			if _, isVIP := counts[prefix]; isVIP {
				counts[prefix]++
			}
		}
	}
	err := sockets.EachTCP(openStates, func(s sockets.Socket) {
		if hasRemoteClient(s) {
			add(s.Local.Addr())
		}
	})
	if errors.As(err, new(sockets.MissingModuleError)) {
		return nil, fmt.Errorf("counting TCP connections: %w: load it", err)
	} else if err != nil {
		return nil, fmt.Errorf("counting TCP connections: %w", err)
	}
	// IPVS connections are counted one by one, because the counters of IPVS include the handshakes that service probes
	// leave open.
	err = sockets.SearchIPVS(func(server, _ netip.Addr) bool {
		add(server)
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("counting the connections of IPVS: %w", err)
	}
	byVIP := make(map[netip.Prefix]int, len(vips))
	for _, vip := range vips {
		byVIP[vip.Prefix] = counts[vip.Prefix.Masked()]
	}
	return byVIP, nil
}

// hasRemoteClient reports whether a client on another host depends on a socket.
func hasRemoteClient(s sockets.Socket) bool {
	closedAndDelivered := s.State == sockets.FinWait2 && !s.Owned
	fromThisHost := s.Remote.Addr() == s.Local.Addr() || s.Remote.Addr().IsLoopback() // such as a health check
	// If the VIP has moved before a service probe was reset, its handshake stays open here for a minute.
	serviceProbe := s.State == sockets.Opening && s.Remote.Port()&^0xff == serviceProbePorts
	return !closedAndDelivered && !fromThisHost && !serviceProbe
}
