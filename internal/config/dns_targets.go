package config

import (
	"maps"
	"net/netip"
	"slices"
)

// AddressTarget is something in another site that a node tests for DNS steering.
type AddressTarget struct {
	To   netip.AddrPort // port 0 stands for an ICMP echo request
	Site string
	// IsControl means that no client depends on the target. Its replies only show that this node's way out works.
	IsControl bool
	// Service and VIP are those of AnswerPorts. Such a target needs no probes of its own.
	Service string
	VIP     netip.Prefix
}

// AddressTargets returns what the nodes of a site test, sorted by address and port: the ports of the other sites' DNS
// answers. The controls are an echo request to each of those addresses, and the name servers that share a network with them.
func (c *Config) AddressTargets(site string) []AddressTarget {
	if c.DNS == nil {
		return nil
	}
	finder := c.NewPortFinder()
	targets := map[netip.AddrPort]AddressTarget{}
	var controls []AddressTarget
	sitesOfNetwork := map[netip.Prefix][]string{}
	for name := range c.DNS.Names {
		for i := range name.Answers {
			answer := &name.Answers[i]
			address := answer.Address.Unmap()
			if network := siteNetwork(address); !slices.Contains(sitesOfNetwork[network], answer.Site) {
				sitesOfNetwork[network] = append(sitesOfNetwork[network], answer.Site)
			}
			found := finder.Find(name, answer)
			if answer.Site == site || len(found.Ports) == 0 {
				continue
			}
			for _, port := range found.Ports {
				to := netip.AddrPortFrom(address, port)
				targets[to] = AddressTarget{To: to, Site: answer.Site, Service: found.Service, VIP: found.VIP}
			}
			if found.Service == "" {
				controls = append(controls, AddressTarget{To: netip.AddrPortFrom(address, 0), Site: answer.Site, IsControl: true})
			}
		}
	}
	if controls != nil {
		controls = append(controls, c.DNS.nameServerControls(site, sitesOfNetwork)...)
	}
	for _, control := range controls {
		if _, isTaken := targets[control.To]; !isTaken {
			targets[control.To] = control
		}
	}
	return slices.SortedFunc(maps.Values(targets), func(a, b AddressTarget) int { return a.To.Compare(b.To) })
}

// nameServerControls returns the name servers that are known to be outside a site. The configuration does not say where
// a name server is, so it must share its network with the answers of exactly one site.
func (d *DNS) nameServerControls(site string, sitesOfNetwork map[netip.Prefix][]string) (controls []AddressTarget) {
	const dnsPort = 53
	for _, zone := range d.Zones {
		for _, addresses := range zone.Nameservers {
			for _, address := range addresses {
				address = address.Unmap()
				if sites := sitesOfNetwork[siteNetwork(address)]; len(sites) == 1 && sites[0] != site {
					controls = append(controls, AddressTarget{To: netip.AddrPortFrom(address, dnsPort), Site: sites[0], IsControl: true})
				}
			}
		}
	}
	return controls
}

// siteNetwork returns the smallest network around an address that the Internet routes by itself.
func siteNetwork(address netip.Addr) netip.Prefix {
	if address.Is4() {
		return netip.PrefixFrom(address, 24).Masked()
	}
	return netip.PrefixFrom(address, 48).Masked()
}
