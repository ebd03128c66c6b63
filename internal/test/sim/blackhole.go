package sim

import (
	"slices"
	"strings"
)

// BlackHole is a set of faults that keep packets from a host's service while its health checks, routes and gossip work.
type BlackHole uint16

// The black holes. The last three stop only probes.
const (
	RouterDropsVIPs BlackHole = 1 << iota // at the router's port to the host
	HostDropsVIPs                         // the host's firewall, in either direction
	HostDropsPort                         // every port of the service
	HostDropsNewConnections
	NoListener
	NoSecondListener
	QueueFull          // its listeners accept nothing more
	HostDropsSecondVIP // as with a rule for one address family
	HostDropsSecondPort
	RouterDropsSecondPort
	WrongSource // the UDP server of the second port answers from the host's own address
	RouterDropsServiceProbes
	HostDropsServiceProbes // it admits only the branches' subnets to the ports
	RouterDropsProbesOfHost
)

func blackHoleNames() map[string]BlackHole {
	return map[string]BlackHole{
		"router": RouterDropsVIPs, "host": HostDropsVIPs, "port": HostDropsPort, "new-connections": HostDropsNewConnections,
		"listener": NoListener, "second-listener": NoSecondListener, "full": QueueFull, "second-vip": HostDropsSecondVIP,
		"router-port": RouterDropsSecondPort, "router-probes": RouterDropsServiceProbes,
		"probes-to": HostDropsServiceProbes, "probes-from": RouterDropsProbesOfHost, "second-port": HostDropsSecondPort,
		"wrong-source": WrongSource,
	}
}

func (b BlackHole) String() string {
	var names []string
	for name, kind := range blackHoleNames() {
		if b.has(kind) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

func (b BlackHole) has(kinds BlackHole) bool { return b&kinds != 0 }

// blackHolesAt returns the black holes of a host that concern this VIP.
func (v *VIP) blackHolesAt(h *Host) BlackHole {
	if h.BlackHoles.has(HostDropsSecondVIP) && v.isSecond() {
		return h.BlackHoles | HostDropsVIPs
	}
	return h.BlackHoles &^ HostDropsSecondVIP
}

func (v *VIP) isSecond() bool { return v.Prefix.Addr().AsSlice()[v.Prefix.Addr().BitLen()/8-1] == 2 }

// admit reports that the firewalls pass a client's packets to a port; 0 is ICMP.
func (b BlackHole) admit(port uint16, established bool) bool {
	switch {
	case b.has(RouterDropsVIPs | HostDropsVIPs), !b.arrives(port):
		return false
	case port == secondPort && b.has(HostDropsSecondPort|WrongSource):
		return false
	case port == 0:
		return true
	default:
		return !b.has(HostDropsPort) && (established || !b.has(HostDropsNewConnections|QueueFull))
	}
}

// arrives reports that the router passes a port, if it passes the VIP.
func (b BlackHole) arrives(port uint16) bool {
	return port != secondPort || !b.has(RouterDropsSecondPort)
}

func (b BlackHole) listens(port uint16) bool {
	return port == 0 || (!b.has(NoListener) && (port != secondPort || !b.has(NoSecondListener)))
}

func (b BlackHole) harmsClients() bool {
	return b&^(RouterDropsServiceProbes|HostDropsServiceProbes|RouterDropsProbesOfHost) != 0
}
