package demo

import (
	"context"
	"net"
	"net/netip"
)

// network connects the hosts, the router and the branch. The router is the stage's own process.
type network interface {
	// plugIn gives a node a new host, as after a boot.
	plugIn(n node) error
	// unplug cuts a host off, without a sign to the others.
	unplug(n node) error
	// onHost calls f so that the sockets and processes that it creates belong to the node's host.
	onHost(name string, f func() error) error
	// forwardTo sends the VIP's traffic to a node's address, or nowhere if that is invalid.
	forwardTo(nextHop netip.Addr) error
	// dialService connects to the service from the branch.
	dialService(ctx context.Context) (net.Conn, error)
}

// firewalled is a network whose hosts have firewalls.
type firewalled interface {
	// blockService makes a host's firewall drop the service's clients, and unblockService removes that rule.
	blockService(name string) error
	unblockService(name string) error
}

func dial(ctx context.Context, address netip.Addr, port uint16) (net.Conn, error) {
	return new(net.Dialer).DialTCP(ctx, "tcp", netip.AddrPort{}, netip.AddrPortFrom(address, port))
}
