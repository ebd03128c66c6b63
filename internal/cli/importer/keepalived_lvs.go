package importer

import (
	"cmp"
	"net/netip"
	"strings"
)

func virtualServersByVIP(root *directive) map[netip.Addr][]*directive {
	servers := map[netip.Addr][]*directive{}
	for _, vs := range root.all("virtual_server") {
		if vip := keepalivedAddress(vs.arg(1)); vip.IsValid() {
			servers[vip] = append(servers[vip], vs)
		}
	}
	return servers
}

// virtualServers gives the instance the ports of its VIPs' virtual servers. Their real servers are ignored, because
// they never move a VIP in keepalived.
func (k keepalived) virtualServers(in *instance) {
	for _, vip := range in.vips {
		for _, vs := range k.servers[vip.Addr()] {
			vs.use().notef("rhid does not configure IPVS: keep this block in keepalived, or use another load balancer")
			port := 0
			if vs.arg(2) != "" {
				port = vs.numberAt(2, 0, 65535)
			}
			if protocol := cmp.Or(vs.take("protocol").arg(1), "TCP"); strings.EqualFold(protocol, "TCP") && port > 0 {
				in.addPort(port)
			}
			for _, script := range vs.all("quorum_up", "quorum_down") {
				script.todof("if this script adds or removes the VIP, give the service the pool as its servers")
			}
		}
	}
}

// serversWithoutVRRP makes a service of each address in a file that only configures IPVS.
func (k keepalived) serversWithoutVRRP(root *directive) {
	for _, vs := range root.all("virtual_server") {
		address := keepalivedAddress(vs.arg(1))
		if !address.IsValid() || vs.used || len(k.host.instances) == maxInstances {
			continue
		}
		in := &instance{at: vs, host: k.host, name: "vip-" + address.String(), priority: 100}
		in.addVIP(vs, netip.PrefixFrom(address, address.BitLen()))
		if len(in.vips) == 0 {
			continue
		}
		vs.todof("no vrrp_instance says which node has this address; choose the service's order and its check")
		k.virtualServers(in)
		in.failback.set("mode", "never")
		in.checks = []*check{alwaysUp(vs)}
		k.host.instances = append(k.host.instances, in)
	}
}
