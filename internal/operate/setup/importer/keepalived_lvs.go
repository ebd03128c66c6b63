package importer

import (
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
			vs.use().actionf("rhid does not configure IPVS: keep this block in keepalived, or use another load balancer")
			in.usesIPVS = true
			for _, server := range vs.all("real_server", "sorry_server") {
				k.host.servers = append(k.host.servers, keepalivedAddress(server.arg(1)))
			}
			port := 0
			if vs.arg(2) != "" {
				port = vs.numberAt(2, 0, 65535)
			}
			in.addVirtualServer(vs, vs.take("protocol").arg(1), port)
			for _, script := range vs.all("quorum_up", "quorum_down") {
				script.todof("if this script adds or removes the VIP, give the service the pool as its servers")
			}
		}
	}
}

// serversWithoutVRRP makes a service of each address in a file that only configures IPVS.
func (k keepalived) serversWithoutVRRP(root *directive) {
	for _, vs := range root.all("virtual_server") {
		if vs.used {
			continue
		}
		if in := k.instanceWithoutVRRP(vs, keepalivedAddress(vs.arg(1))); in != nil {
			k.virtualServers(in)
		}
	}
}

// groupsWithoutVRRP does the same for the entries "ADDRESS PORT" of each virtual_server_group.
func (k keepalived) groupsWithoutVRRP(root *directive) {
	protocols := map[string]string{} // by group
	for _, vs := range root.all("virtual_server") {
		if vs.arg(1) == "group" {
			protocols[vs.arg(2)] = vs.take("protocol").arg(1)
		}
	}
	byAddress := map[netip.Addr]*instance{}
	for _, in := range k.host.instances {
		byAddress[in.vips[0].Addr()] = in
	}
	for _, group := range root.all("virtual_server_group") {
		for _, entry := range group.children {
			address := keepalivedAddress(entry.keyword())
			if byAddress[address] == nil {
				byAddress[address] = k.instanceWithoutVRRP(entry, address)
			}
			in := byAddress[address]
			if in == nil {
				continue
			}
			entry.use()
			group.use().actionf("rhid does not configure IPVS: keep this block in keepalived, or use another load balancer")
			if strings.Contains(entry.keyword(), "-") {
				entry.todof("only the first address of the range is imported; add the others to the service's vips")
			}
			port := 0
			if entry.arg(1) != "" {
				port = entry.number(0, 0, 65535)
			}
			in.addVirtualServer(entry, protocols[group.arg(1)], port)
		}
	}
}

// instanceWithoutVRRP adds the instance for an address of IPVS. It returns nil if the address cannot be a VIP.
func (k keepalived) instanceWithoutVRRP(at *directive, address netip.Addr) *instance {
	if !address.IsValid() || len(k.host.instances) == maxInstances {
		return nil
	}
	in := &instance{at: at, host: k.host, name: "vip-" + address.String(), priority: 100, usesIPVS: true}
	in.addVIP(at, netip.PrefixFrom(address, address.BitLen()))
	if len(in.vips) == 0 {
		return nil
	}
	at.todof("no vrrp_instance says which node has this address; choose the service's order and its check")
	in.failback.set("mode", "never")
	in.checks = []*check{alwaysUp(at)}
	k.host.instances = append(k.host.instances, in)
	return in
}
