package starter

import (
	"net/netip"
	"slices"
)

// defaultSite is the name of the only site, if the nodes name none.
const defaultSite = "main"

// Site is a data centre of a new cluster.
type Site struct {
	Name           string
	Nodes          []Node
	Routers        []netip.Addr
	RouterASN, ASN uint32
}

// Service is a service of a new cluster.
type Service struct {
	Name  string
	VIPs  []netip.Prefix
	Order []string // the takeover order, which begins with the main node

	Ports, UDPPorts []uint16
	Servers         []Server // behind HAProxy; nil without HAProxy

	main      string // empty until it is chosen
	checksUDP bool   // The health check is for the first UDP port, and not for the first TCP port.
}

// Sites returns the sites that the answers name, or else one site with all nodes.
func (s *Setup) Sites() []Site {
	if s.sites != nil {
		return s.sites
	}
	return []Site{{Name: defaultSite, Nodes: s.Nodes, Routers: s.Routers, RouterASN: s.RouterASN, ASN: s.ASN}}
}

// Services returns the services with their takeover orders.
// A service without a chosen main node gets the first node among those with the fewest services.
func (s *Setup) Services() []Service {
	services := slices.Clone(s.services)
	if services == nil {
		services = []Service{{Name: s.Service, VIPs: s.VIPs, Ports: s.Ports}}
	}
	load := map[string]int{}
	for _, service := range services {
		load[service.main]++
	}
	for i := range services {
		if services[i].main == "" {
			services[i].main = slices.MinFunc(s.Order(), func(a, b string) int { return load[a] - load[b] })
			load[services[i].main]++
		}
	}
	for i := range services {
		services[i].Order = s.takeoverOrder(services[i].main, load, i)
	}
	return services
}

// takeoverOrder lists the main node, the rest of its site, and then the other sites. In each site the spares come before
// the nodes that have a service of their own. Equal nodes are rotated by turn, so that services do not all pick the same one.
func (s *Setup) takeoverOrder(main string, load map[string]int, turn int) []string {
	var near, far []string
	for _, site := range s.Sites() {
		var spares, busy []string
		isHome := false
		for _, node := range site.Nodes {
			switch {
			case node.Name == main:
				isHome = true
			case load[node.Name] == 0:
				spares = append(spares, node.Name)
			default:
				busy = append(busy, node.Name)
			}
		}
		standbys := slices.Concat(rotate(spares, turn), rotate(busy, turn))
		if isHome {
			near = standbys
		} else {
			far = append(far, standbys...)
		}
	}
	return slices.Concat([]string{main}, near, far)
}

func rotate(names []string, by int) []string {
	by %= max(1, len(names))
	return slices.Concat(names[by:], names[:by])
}
