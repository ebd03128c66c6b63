package starter

import (
	"cmp"
	"slices"
	"strings"

	"rhid/internal/config"
)

// This file spreads the answers about the OSPF link over the cluster, the sites and the nodes. Each key stands at the
// highest level that it can, so that a node that is added later needs none of its own.

const backbone = "0"

func isBackbone(area string) bool {
	id, err := config.ParseArea(cmp.Or(area, backbone))
	return err == nil && id.IsUnspecified()
}

// siteLink returns the link of the site with an index. Its Interface is the one that most nodes there have.
func (s *Setup) siteLink(site int) config.OSPFLink {
	answer := func(bySite []string) string {
		if site < len(bySite) {
			return bySite[site]
		}
		return ""
	}
	var interfaces []string
	for _, n := range s.Sites()[site].Nodes {
		interfaces = append(interfaces, s.HostInterface(n))
	}
	return config.OSPFLink{
		Area:            cmp.Or(answer(s.OSPF.areas), backbone),
		AreaType:        cmp.Or(answer(s.OSPF.areaTypes), config.AreaNormal),
		Network:         config.NetworkBroadcast,
		Interface:       mostCommon(interfaces),
		RouterInterface: answer(s.OSPF.routerInterfaces),
		RouterVendor:    s.Vendor,
	}
}

// HostInterface returns a node's uplink, or "" if that answer is missing.
func (s *Setup) HostInterface(n Node) string {
	if i := slices.Index(s.Nodes, n); i < len(s.OSPF.hostInterfaces) {
		return s.OSPF.hostInterfaces[i]
	}
	return ""
}

// mostCommon returns the first of the most frequent values.
func mostCommon(values []string) string {
	counts := map[string]int{}
	for _, value := range values {
		counts[value]++
	}
	return slices.MaxFunc(values, func(a, b string) int { return counts[a] - counts[b] })
}

// siteKeys returns the link of a site as YAML keys with their values.
func (s *Setup) siteKeys(site int) []string {
	l := s.siteLink(site)
	return []string{
		"area: " + word(l.Area), "area_type: " + l.AreaType, "network: " + l.Network,
		"interface: " + word(l.Interface), "router_interface: " + word(l.RouterInterface), "router_vendor: " + l.RouterVendor,
	}
}

// ClusterLink returns the keys of the link that all sites have in common.
func (s *Setup) ClusterLink() []string {
	common := s.siteKeys(0)
	for site := range s.Sites() {
		keys := s.siteKeys(site)
		common = slices.DeleteFunc(common, func(key string) bool { return !slices.Contains(keys, key) })
	}
	return common
}

// SiteLink returns the other keys of a site as a YAML mapping, or "" if there are none.
func (s *Setup) SiteLink(site int) string {
	if !s.UsesOSPF() {
		return ""
	}
	common := s.ClusterLink()
	own := slices.DeleteFunc(s.siteKeys(site), func(key string) bool { return slices.Contains(common, key) })
	if len(own) == 0 {
		return ""
	}
	return "{" + strings.Join(own, ", ") + "}"
}

// NodeLink returns a YAML mapping with a node's interface, or "" if that is its site's.
func (s *Setup) NodeLink(n Node) string {
	site := slices.IndexFunc(s.Sites(), func(site Site) bool { return slices.Contains(site.Nodes, n) })
	if !s.UsesOSPF() || s.HostInterface(n) == s.siteLink(site).Interface {
		return ""
	}
	return "{interface: " + word(s.HostInterface(n)) + "}"
}
