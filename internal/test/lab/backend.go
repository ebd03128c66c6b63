package lab

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"time"
)

// ServeBackend replaces the node's HAProxy, if it runs one, with echo servers on the
// ports. Unlike Serve, they greet with the name of the node that connected, so a
// client learns which load balancer carries its connection. In two-dc, call
// ServeBackend(9101, 9102, 9103, 9104) on srv-a and srv-b before starting rhid.
func (n *Node) ServeBackend(ports ...int) []*Server {
	n.lab.tb.Helper()
	if len(n.Pids("haproxy")) > 0 {
		n.KillAll("haproxy")
	}
	owners := n.lab.addressOwners()
	var servers []*Server
	for _, port := range ports {
		s := &Server{node: n, addr: fmt.Sprintf(":%d", port), conns: map[net.Conn]bool{}}
		s.handle = func(conn net.Conn) { echoWithPeerName(conn, owners) }
		n.lab.WaitFor("a free port "+s.addr+" on "+n.Name, 30*time.Second, func() bool {
			var err error
			s.lis, err = n.Listen(s.addr)
			return err == nil
		})
		go s.accept(s.lis)
		context.AfterFunc(n.lab.ctx, s.close)
		servers = append(servers, s)
	}
	return servers
}

// addressOwners maps each address in the lab to the name of its node.
func (l *Lab) addressOwners() map[netip.Addr]string {
	l.tb.Helper()
	owners := map[netip.Addr]string{}
	for _, n := range l.Nodes() {
		var addrs []net.Addr
		var err error
		n.Go(func() { addrs, err = net.InterfaceAddrs() })
		if err != nil {
			l.tb.Fatalf("%s: listing addresses: %v", n.Name, err)
		}
		for _, addr := range addrs {
			owners[netip.MustParsePrefix(addr.String()).Addr()] = n.Name
		}
	}
	return owners
}

func echoWithPeerName(conn net.Conn, owners map[netip.Addr]string) {
	peer := netip.MustParseAddrPort(conn.RemoteAddr().String()).Addr()
	name, known := owners[peer]
	if !known {
		name = peer.String()
	}
	if _, err := fmt.Fprintln(conn, name); err != nil {
		return // a health check does not wait for the greeting
	}
	// The wrappers prevent splice(2), which would hold a pipe for each connection.
	_, _ = io.CopyBuffer(struct{ io.Writer }{conn}, struct{ io.Reader }{conn}, make([]byte, 256))
}
