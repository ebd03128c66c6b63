package banklab

import "time"

// This file has faults of a LAN that begin and end at once, and leave all sessions and adjacencies up.

// DropFromLAN has a router forward nothing from its LAN to the WAN, as if it had no routes there.
func (n *Network) DropFromLAN(router string) (repair func()) {
	n.tb.Helper()
	return n.dropForwarded(router, "iifname lan oifname != lan")
}

// RemoveBeijingsRoutes imitates the moment after a designated router has stopped, which OSPF's timers would not let a test repeat
// every few seconds. Beijing's hosts lose their OSPF routes, and its routers forward nothing to the LAN.
func (n *Network) RemoveBeijingsRoutes() (repair func()) {
	n.tb.Helper()
	hosts := []string{"lb-bj-1", "lb-bj-2"}
	configureHosts := func(command string) {
		for _, host := range hosts {
			n.Node(host).Must("vtysh", "-d", "zebra", "-c", "configure", "-c", "route-map none deny 10", "-c", "exit", "-c", command)
		}
	}
	const denyAll = "ip protocol ospf route-map none"
	repairFirst := n.dropForwarded("tor-bj", "oifname lan")
	repairSecond := n.dropForwarded("tor-bj2", "oifname lan")
	configureHosts(denyAll)
	for _, host := range hosts {
		n.WaitFor("the end of the routes of "+host, time.Second, func() bool { return len(n.Node(host).Kernel("10.3.0.0/24")) == 0 })
	}
	return func() {
		n.tb.Helper()
		repairFirst()
		repairSecond()
		configureHosts("no " + denyAll)
	}
}

func (n *Network) dropForwarded(router, match string) (repair func()) {
	n.tb.Helper()
	n.Node(router).Must("nft", "table inet gap { chain forward { type filter hook forward priority 0; "+match+" drop; }; }")
	return func() {
		n.tb.Helper()
		n.Node(router).Must("nft", "delete table inet gap")
	}
}
