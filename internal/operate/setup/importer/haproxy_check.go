package importer

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"rhid/internal/config"
	"rhid/internal/sys/prose"
)

// This file gives a service the ports and the health check that follow from HAProxy's configuration.

// vipGroup is the VIPs of an instance at which HAProxy has the same ports.
type vipGroup struct {
	vips   []netip.Prefix
	ports  []int
	routes []haproxyRoute
}

// groupVIPs divides an instance's VIPs, because rhid expects each port of a service at each of its VIPs.
// Without HAProxy's file they stay together.
func (f *haproxyFile) groupVIPs(vips []netip.Prefix, devices []string) (groups []vipGroup) {
	if f == nil {
		return []vipGroup{{vips: vips}}
	}
	for _, vip := range vips {
		routes := f.routesOf(vip.Addr(), devices...)
		var ports []int
		for _, route := range routes {
			ports = append(ports, route.port)
		}
		ports = slices.Compact(ports)
		at := slices.IndexFunc(groups, func(g vipGroup) bool { return slices.Equal(g.ports, ports) })
		if at < 0 {
			at = len(groups)
			groups = append(groups, vipGroup{ports: ports})
		}
		groups[at].vips = append(groups[at].vips, vip)
		groups[at].routes = append(groups[at].routes, routes...)
	}
	return groups
}

// proxyCheck is the haproxy check of an instance.
type proxyCheck struct {
	*check
	frontends []*haproxySection // all that take the instance's clients
	backends  []string          // each with a port, as in web:443
	isShared  bool              // There are several backends.
}

// useProxy gives the instance its ports, and a haproxy check if HAProxy has a backend for it.
func (in *instance) useProxy(routes []haproxyRoute) {
	if in.host.proxy == nil {
		return
	}
	all := routes
	routes = in.takePorts(routes)
	routes = slices.DeleteFunc(routes, func(route haproxyRoute) bool { return len(route.backends) == 0 })
	if len(routes) == 0 {
		in.at.todof("%s has no backend for %s, so the service keeps keepalived's checks; make sure that it is this node's file",
			in.host.proxy.source.main, strings.Join(prose.Strings(in.vips), ", "))
		return
	}
	// The check watches the limits of one frontend. One in TCP mode holds its clients longest, so it is the likeliest to fill up.
	main := routes[max(0, slices.IndexFunc(routes, func(r haproxyRoute) bool { return r.frontend.setting("mode").arg(1) != "http" }))]
	backend := main.backends[len(main.backends)-1]
	p := &proxyCheck{check: &check{at: main.frontend.directive, name: "haproxy-" + in.name}}
	for _, route := range routes {
		if !slices.Contains(p.frontends, route.frontend) {
			p.frontends = append(p.frontends, route.frontend)
		}
		for _, b := range route.backends {
			p.backends = append(p.backends, fmt.Sprintf("%s:%d", b.name(), route.port))
			p.isShared = p.isShared || b != backend
		}
	}
	slices.Sort(p.backends)
	p.backends = slices.Compact(p.backends)
	socket, _ := in.host.proxy.socket()
	p.fields.set("type", "haproxy")
	p.fields.set("socket", socket)
	p.fields.set("frontend", main.frontend.name())
	p.fields.set("backend", backend.name())
	if p.isShared {
		p.fields.setList("backend_ports", p.backends...)
	}
	in.proxy = p
	in.checks = append(in.checks, p.check)
	in.watchCertificates(all)
}

// takePorts sets the instance's ports, and returns their routes. If there are too many, each frontend and each backend
// keeps one port at least.
func (in *instance) takePorts(routes []haproxyRoute) []haproxyRoute {
	hasPort := map[*haproxySection]bool{}
	for _, route := range routes {
		for _, section := range append([]*haproxySection{route.frontend}, route.backends...) {
			if !hasPort[section] {
				hasPort[section] = true
				in.addPort(route.port)
			}
		}
	}
	isListed := map[int]bool{}
	for _, port := range in.ports {
		isListed[port] = true
	}
	for _, route := range routes {
		if !isListed[route.port] {
			isListed[route.port] = true
			in.ports = append(in.ports, route.port)
		}
	}
	if len(in.ports) > config.MaxPorts {
		reportExcessPorts(in.at, in.ports[config.MaxPorts:])
		in.ports = in.ports[:config.MaxPorts]
	}
	slices.Sort(in.ports)
	return slices.DeleteFunc(slices.Clone(routes), func(route haproxyRoute) bool { return !slices.Contains(in.ports, route.port) })
}

var (
	// mentionsHAProxy matches the program or its socket, and not any other file in its directories.
	mentionsHAProxy = regexp.MustCompile(`(?im)^[^#\n]*haproxy(\.sh|\.py|\.pid|\.service|\.sock|[^./\n]|$|/\S*(sock|stats|pid))`)
	// localAddress matches an address of this host with a port, or a URL of this host.
	localAddress = regexp.MustCompile(`(https?://)?(localhost|[0-9]+(?:\.[0-9]+){3}|\[[0-9A-Fa-f:]+\])(?:[:/ ]([0-9]+)\b)?`)
)

// isCoveredByProxyCheck reports whether a check of keepalived tests HAProxy: its process, its socket or one of its ports.
// A request through one port must not stay, because that port's servers would take the other ports down.
func (in *instance) isCoveredByProxyCheck(c *check) bool {
	if in.proxy == nil {
		return false
	}
	if host, port, err := net.SplitHostPort(c.fields.get("address")); err == nil {
		return in.reachesProxy(host, port)
	}
	reachesProxy := func(match []string) bool {
		usualPort := strings.NewReplacer("http://", "80", "https://", "443").Replace(match[1])
		return in.reachesProxy(strings.Trim(match[2], "[]"), cmp.Or(match[3], usualPort))
	}
	return c.watchesHAProxy() || mentionsHAProxy.MatchString(c.script) ||
		slices.ContainsFunc(localAddress.FindAllStringSubmatch(c.script, -1), reachesProxy)
}

// reachesProxy reports whether this node's HAProxy listens at a host and port.
func (in *instance) reachesProxy(host, port string) bool {
	ip, _ := netip.ParseAddr(strings.Replace(host, "localhost", "127.0.0.1", 1))
	number, _ := strconv.Atoi(port)
	isLocal := ip.IsLoopback() || in.hasVIP(ip) || ip == in.host.address || ip == in.host.givenAddress
	return ip.IsValid() && slices.ContainsFunc(in.host.proxy.listeners, func(l haproxyListener) bool {
		return l.port == number && l.accepts(ip) && (isLocal || l.ip == ip)
	})
}

// alignProxyChecks gives every node the haproxy check of the service's first node, if variables cannot express their differences.
func (s *service) alignProxyChecks() {
	first := s.instances[0]
	for _, in := range s.instances[1:] {
		if first.proxy == nil || in.proxy == nil {
			continue
		}
		isSameShape := slices.Equal(in.ports, first.ports) && first.proxy.fields.differsOnlyInValues(in.proxy.fields)
		if !isSameShape {
			in.proxy.at.todof("this HAProxy has %s, and that of %s has %s, which applies to all nodes; make the files alike, and import again",
				describeProxy(in), first.proxy.at.file, describeProxy(first))
			in.proxy.fields = first.proxy.fields
		}
	}
}

func describeProxy(in *instance) string {
	return fmt.Sprintf("the ports %s with the backends %s", strings.Join(prose.Strings(in.ports), ", "), strings.Join(in.proxy.backends, ", "))
}
