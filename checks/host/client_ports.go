package host

import (
	"net/netip"
	"slices"
	"time"

	"rhid/checks"
	"rhid/internal/sys/hostnet"
	"rhid/internal/sys/sockets"
)

// ClientPorts implements checks.ClientPorts. Its services must be added before the check runs.
type ClientPorts struct {
	view      *hostnet.View
	freeMoves *FreeMoves

	services []string
	ports    []hostnet.Port // The number 0 stands for the listeners that are bound to the VIP itself.
}

// NewClientPorts returns the ports of no service. Checks that share a view also share its readings of the listeners.
func NewClientPorts(view *hostnet.View, freeMoves *FreeMoves) *ClientPorts {
	return &ClientPorts{view: view, freeMoves: freeMoves}
}

// AddService adds the ports of a service. One without VIPs has its listeners at any address.
func (c *ClientPorts) AddService(name string, vips []netip.Prefix, ports []int) {
	c.services = append(c.services, name)
	switch {
	case len(vips) == 0 && len(ports) > 0:
		vips = []netip.Prefix{netip.PrefixFrom(netip.IPv4Unspecified(), 0), netip.PrefixFrom(netip.IPv6Unspecified(), 0)}
	case len(ports) == 0:
		ports = []int{0}
	}
	for _, vip := range vips {
		for _, number := range ports {
			c.ports = append(c.ports, hostnet.Port{VIP: vip, Number: uint16(number)}) //nolint:gosec // validated
		}
	}
}

// Numbers implements checks.ClientPorts.
func (c *ClientPorts) Numbers() (numbers []uint16) {
	for _, port := range c.ports {
		if port.Number != 0 && !slices.Contains(numbers, port.Number) {
			numbers = append(numbers, port.Number)
		}
	}
	return numbers
}

// KeepsConnections implements checks.ClientPorts.
func (c *ClientPorts) KeepsConnections() bool { return c.freeMoves.hasAll(c.services) }

// Queue implements checks.ClientPorts. One listener is enough, because a port that lacks one is a fault of its own.
func (c *ClientPorts) Queue(notBefore time.Time) (waiting int, listens bool) {
	all := c.view.Listeners(hostnet.Since(notBefore))
	counted := map[sockets.Socket]bool{} // A listener at the wildcard address serves every VIP.
	for _, port := range c.ports {
		for _, listener := range listenersAt(all, port) {
			if !counted[listener] {
				counted[listener] = true
				waiting += listener.Unread
			}
		}
	}
	return waiting, len(counted) > 0
}

func listenersAt(all *hostnet.Listeners, port hostnet.Port) (found []sockets.Socket) {
	if port.Number != 0 {
		return all.At(port)
	}
	for _, number := range all.TCP.Ports() {
		for _, listener := range all.At(hostnet.Port{VIP: port.VIP, Number: number}) {
			if !listener.Local.Addr().IsUnspecified() {
				found = append(found, listener)
			}
		}
	}
	return found
}

// FindClient implements checks.ClientPorts. It prefers an open connection, and finds none if the kernel does not list the sockets.
// Checks that share a view also share its walk through the kernel's table of sockets.
func (c *ClientPorts) FindClient() (client checks.Client, found bool) {
	for local, accepted := range c.view.Accepted(hostnet.Within(time.Second)) {
		isOwn := func(port hostnet.Port) bool {
			return (port.Number == 0 || port.Number == local.Port()) && port.VIP.Contains(local.Addr())
		}
		if !slices.ContainsFunc(c.ports, isOwn) {
			continue
		}
		client = checks.Client{IsOpen: accepted.Owned, Owner: accepted.Owner}
		found = true
		if client.IsOpen {
			break
		}
	}
	return client, found
}
