package config

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"rhid/internal/dns/policy"
)

// Removals names what clients would lose if next replaced running, as in "service web". A changed setting is not a
// removal, and neither is a VIP that moves to another service. Switching confirm_removals off is a removal,
// because the next reload could then remove anything.
func Removals(running, next *Config) []string {
	kept := map[string]bool{}
	for _, a := range next.assets() {
		kept[a.id] = true
	}
	var removals []string
	lost := map[string]bool{}
	for _, a := range running.assets() {
		if kept[a.id] || lost[a.id] {
			continue
		}
		lost[a.id] = true
		if !slices.ContainsFunc(a.needs, func(id string) bool { return lost[id] }) {
			removals = append(removals, a.name)
		}
	}
	return removals
}

// asset is a part of a configuration that clients depend on.
type asset struct {
	id   string // equal in two configurations that both have it
	name string // for people
	// needs has the ids of earlier assets that this asset depends on. If one of them is removed, this asset is not named too.
	needs []string
}

func newAsset(name string, needs ...string) asset { return asset{id: name, name: name, needs: needs} }

// assets lists the assets of the configuration. Those whose loss is the most serious come first.
func (c *Config) assets() []asset {
	var all []asset
	for i := range c.Services {
		s := &c.Services[i]
		all = append(all, newAsset("service "+s.Name))
		for _, vip := range s.VIPs {
			all = append(all, asset{id: vipID(vip), name: fmt.Sprintf("VIP %s of %s", vip, s.Name)})
		}
	}
	for i := range c.Nodes {
		all = append(all, newAsset("node "+c.Nodes[i].Name))
	}
	all = append(all, c.DNS.assets()...)
	for i := range c.Services {
		s := &c.Services[i]
		for _, node := range s.Order {
			all = append(all, newAsset(orderID(node, s), "service "+s.Name, "node "+node))
		}
	}
	for i := range c.Nodes {
		all = append(all, c.routeAssets(c.Nodes[i].Name)...)
	}
	if c.ConfirmRemovals {
		all = append(all, newAsset("the protection of confirm_removals"))
	}
	return all
}

func vipID(vip netip.Prefix) string { return "VIP " + vip.String() }

func orderID(node string, s *Service) string {
	return fmt.Sprintf("%s from the order of %s", node, s.Name)
}

// routeAssets lists a node's sessions, and each way by which it can announce a VIP.
func (c *Config) routeAssets(node string) []asset {
	var all []asset
	addRoutes := func(s *Service, way string, carries func(netip.Prefix) bool, needs ...string) {
		for _, vip := range s.VIPs {
			if carries(vip) {
				name := fmt.Sprintf("the route of %s from %s %s", vip, node, way)
				all = append(all, newAsset(name, append([]string{vipID(vip), orderID(node, s)}, needs...)...))
			}
		}
	}
	for _, r := range c.RoutersOf(node) {
		router := "router " + r.Address.String()
		if r.Interface != "" {
			router = "the router at " + r.Interface
		}
		session := newAsset(fmt.Sprintf("the session of %s with %s", node, router), "node "+node)
		all = append(all, session)
		for i := range c.Services {
			if s := &c.Services[i]; s.AnnouncedTo(node, &r) {
				addRoutes(s, "to "+router, r.carries, session.id)
			}
		}
	}
	for i := range c.Services {
		if s := &c.Services[i]; s.HasVia(ViaKernel) && slices.Contains(s.Order, node) {
			addRoutes(s, "via kernel", func(netip.Prefix) bool { return true })
		}
	}
	return all
}

// carries reports whether the session exchanges the address family of a VIP.
func (r *Router) carries(vip netip.Prefix) bool {
	if vip.Addr().Is4() {
		return slices.Contains(r.Families, familyIPv4)
	}
	return slices.Contains(r.Families, familyIPv6)
}

// assets lists what resolvers can ask for, and where. d may be nil.
func (d *DNS) assets() []asset {
	if d == nil {
		return nil
	}
	var all []asset
	var zones []string
	for i := range d.Zones {
		zone := d.Zones[i].assets()
		zones = append(zones, zone[0].id)
		all = append(all, zone...)
	}
	for _, record := range d.Records() {
		name := fmt.Sprintf("the %s records of %s", record.Type, fullName(record.Name, record.Zone))
		all = append(all, newAsset(name))
	}
	for _, address := range d.Listen {
		all = append(all, newAsset("the DNS listener "+address, zones...))
	}
	return all
}

// assets lists the assets of a zone, starting with the zone itself.
func (z *DNSZone) assets() []asset {
	zone := newAsset("DNS zone " + fullName("@", z.Zone))
	all := []asset{zone}
	for i := range z.Names {
		name := newAsset("DNS name " + fullName(z.Names[i].Name, z.Zone))
		all = append(all, name)
		for _, answer := range z.Names[i].Answers {
			all = append(all, newAsset(fmt.Sprintf("address %s of %s", answer.Address, name.name), name.id))
		}
	}
	for _, server := range slices.Sorted(maps.Keys(z.Nameservers)) {
		for _, address := range z.Nameservers[server] {
			all = append(all, newAsset(fmt.Sprintf("name server %s of %s", address, zone.name), zone.id))
		}
	}
	return all
}

func fullName(name, zone string) string { return strings.TrimSuffix(policy.FQDN(name, zone), ".") }
