package banklab

// AnnounceFromLoopback has a router announce an IPv4 address from its loopback, as the appliance did that rhid has replaced.
// With OSPF, the address is in the given area. The returned function removes it again.
func (n *Network) AnnounceFromLoopback(router, address, area string) (remove func()) {
	n.tb.Helper()
	node := n.Node(router)
	prefix := address + "/32"
	instance, statement := "router bgp", "network "+prefix
	if n.Protocol == OSPF {
		instance = "router ospf"
		statement += " area " + area
	}
	node.Must("ip", "address", "add", prefix, "dev", "lo")
	node.Must("vtysh", "-c", "configure", "-c", instance, "-c", statement)
	return func() {
		n.tb.Helper()
		node.Must("vtysh", "-c", "configure", "-c", instance, "-c", "no "+statement)
		node.Must("ip", "address", "del", prefix, "dev", "lo")
	}
}
