package config

import (
	"net/netip"
	"slices"

	"rhid/checks"
)

// AnswerPorts says at which TCP ports the address of a DNS answer is tested.
type AnswerPorts struct {
	Ports []uint16 // sorted; empty if the configuration names none
	// Listed means that the ports are from a service's `ports`. Otherwise they are those of servers or health checks,
	// and the address may not have all of them.
	Listed bool
	// Service and VIP are set if the address is a VIP that moves between sites. Its service probes test it already.
	Service string
	VIP     netip.Prefix
}

// PortFinder finds the ports of DNS answers in the rest of a configuration.
type PortFinder struct {
	services map[string]servicePorts
	hosts    map[netip.Addr]AnswerPorts // the VIPs with ports that are single addresses
	networks map[netip.Prefix]AnswerPorts
}

// servicePorts is what a service says about the ports of the names that require it.
type servicePorts struct {
	sites           []string
	listed, checked []uint16
}

// NewPortFinder indexes the services.
func (c *Config) NewPortFinder() *PortFinder {
	f := &PortFinder{services: map[string]servicePorts{}, hosts: map[netip.Addr]AnswerPorts{}, networks: map[netip.Prefix]AnswerPorts{}}
	inUse := c.DNS.Services()
	for i := range c.Services {
		s := &c.Services[i]
		if inUse[s.Name] {
			f.services[s.Name] = servicePorts{sites: c.SitesOf(s), listed: portNumbers(s.Ports), checked: c.checkedPorts(s)}
		}
		if len(s.Ports) > 0 {
			f.addVIPs(s, len(c.SitesOf(s)) > 1)
		}
	}
	return f
}

func (f *PortFinder) addVIPs(s *Service, spansSites bool) {
	parts := s.parts()
	for i := range parts {
		for _, vip := range parts[i].VIPs {
			found := AnswerPorts{Ports: portNumbers(s.Ports), Listed: true}
			if spansSites {
				found.Service = parts[i].Name
				found.VIP = vip
			}
			if vip.IsSingleIP() {
				f.hosts[vip.Addr()] = found
			} else {
				f.networks[vip] = found
			}
		}
	}
}

// Find returns the ports of an answer: the `ports` of the service whose VIP it is, or else those of the services that
// the name requires in the answer's site, or else the ports that those services' health checks test.
func (f *PortFinder) Find(name *DNSName, answer *DNSAnswer) AnswerPorts {
	address := answer.Address.Unmap()
	if found, isVIP := f.hosts[address]; isVIP {
		return found
	}
	for network, found := range f.networks {
		if network.Contains(address) {
			return found
		}
	}
	var listed, checked []uint16
	for _, service := range name.Services {
		if s := f.services[service]; slices.Contains(s.sites, answer.Site) {
			listed = append(listed, s.listed...)
			checked = append(checked, s.checked...)
		}
	}
	if listed != nil {
		return AnswerPorts{Ports: distinctPorts(listed), Listed: true}
	}
	return AnswerPorts{Ports: distinctPorts(checked)}
}

// checkedPorts returns the ports of a service's servers or, if they have none, those in the addresses of its health checks.
func (c *Config) checkedPorts(s *Service) (ports []uint16) {
	add := func(address string) {
		if target, err := ParseTarget(checks.TargetPort, address); err == nil {
			ports = append(ports, target.Port)
		}
	}
	if s.Servers != nil {
		for _, server := range s.Servers.Addresses {
			add(server.Address)
		}
	}
	if ports != nil {
		return distinctPorts(ports)
	}
	for _, leaf := range c.Leaves(s) {
		add(leaf.Check.Address)
	}
	return distinctPorts(ports)
}

func portNumbers(ports []int) (numbers []uint16) {
	for _, port := range ports {
		numbers = append(numbers, uint16(port)) //nolint:gosec // validated
	}
	return distinctPorts(numbers)
}

// distinctPorts sorts ports in place, and returns at most MaxPorts different ones.
func distinctPorts(ports []uint16) []uint16 {
	slices.Sort(ports)
	ports = slices.Compact(ports)
	return ports[:min(len(ports), MaxPorts)]
}
