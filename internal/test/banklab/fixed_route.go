package banklab

import (
	"fmt"
	"strings"
)

// The fixed routes are in the range of the VIPs, which the hosts export, and above those that any page uses.
const (
	firstFixedRoute = 100
	fixedRoutePort  = 8099
)

// AnnounceFixedRoute has a host announce an address through OSPF as rhid announces a VIP, and answer there with its name.
// Nothing ever moves that route, so its clients show what the network alone does to a VIP of this host.
// Each call takes a new address, because FRR can reject a route that returns within a minute.
func (n *Network) AnnounceFixedRoute(host string) (hostPort string, remove func()) {
	n.tb.Helper()
	node := n.Node(host)
	address := fmt.Sprintf("10.255.0.%d", firstFixedRoute+n.fixedRoutes)
	n.fixedRoutes++
	routes := "route %[1]s local %[2]s dev lo table local\nroute %[1]s %[2]s via 169.254.100.10 dev lo onlink\n"
	changeRoutes := func(verb string) {
		n.tb.Helper()
		node.Must("sh", "-c", "ip -batch - <<END\n"+fmt.Sprintf(routes, verb, address)+"END")
	}
	changeRoutes("add")
	rule := node.Must("nft", "--echo", "--handle", "add rule inet filter input ip daddr "+address+" accept")
	_, handle, _ := strings.Cut(rule, "# handle ")
	handle, _, _ = strings.Cut(handle, "\n")
	hostPort = fmt.Sprintf("%s:%d", address, fixedRoutePort)
	server := node.Serve(hostPort)
	return hostPort, func() {
		n.tb.Helper()
		server.Stop()
		node.Must("nft", "delete rule inet filter input handle "+handle)
		changeRoutes("del")
	}
}
