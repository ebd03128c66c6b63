package starter

import (
	_ "embed"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"text/template"
)

// HAProxyName is the file name of HAProxy's configuration, if all nodes have the same.
const HAProxyName = "haproxy.cfg"

// What rhid's health checks need in HAProxy's global section.
const (
	// HAProxySocket is directly in /run, because not every distribution has /run/haproxy.
	HAProxySocket = "/run/haproxy-rhid.sock"
	// HAProxySocketLine lets the user rhid read HAProxy's state, and change nothing.
	HAProxySocketLine = "stats socket " + HAProxySocket + " user rhid mode 600 level user"
	// HAProxyStatsSessions is the value of "stats maxconn".
	HAProxyStatsSessions = 100
)

//go:embed haproxy.cfg.tmpl
var haproxyTemplate string

// UsesHAProxy reports whether any service is behind HAProxy.
func (s *Setup) UsesHAProxy() bool {
	return slices.ContainsFunc(s.services, func(service Service) bool { return service.Servers != nil })
}

// ClientsPerService returns each service's maxconn. The services share the clients that HAProxy can hold under systemd, so that none
// locks out the others. A small deployment leaves room for services that are added later.
func (s *Setup) ClientsPerService() int {
	const allClients, fewestShares, fewestClients = 250_000, 5, 4000
	shares := 0
	for _, service := range s.services {
		if service.Servers != nil {
			shares++
		}
	}
	return max(allClients/max(shares, fewestShares), fewestClients)
}

// Binds returns each of the service's TCP ports at each of its VIPs.
func (s Service) Binds() (binds []netip.AddrPort) {
	for _, vip := range s.VIPs {
		for _, port := range s.Ports {
			binds = append(binds, netip.AddrPortFrom(vip.Addr(), port))
		}
	}
	return binds
}

// ServerLines returns HAProxy's line for each server, for the nodes of a site. The other sites' servers are backups,
// unless the site has none of its own.
func (s Service) ServerLines(site string) []string { return s.ServerLinesOfPort(site, 0) }

// FurtherPorts returns the ports that need a backend of their own: all but the first, if each reaches its own port of the servers.
// One backend could check them all, but would then take a server out for every port when one dies.
func (s Service) FurtherPorts() []uint16 {
	if slices.ContainsFunc(s.Servers, func(server Server) bool { return server.Address.Port() == 0 }) {
		return s.Ports[1:]
	}
	return nil
}

// ServerLinesOfPort is like ServerLines, for the backend of a further port. Port 0 stands for the service's own backend.
func (s Service) ServerLinesOfPort(site string, port uint16) (lines []string) {
	isLocal := func(server Server) bool { return server.Site == "" || server.Site == site }
	for i, server := range s.Servers {
		target := server.Address.String() + " check"
		if port != 0 {
			target = netip.AddrPortFrom(server.Address.Addr(), port).String() + " check"
		} else if server.Address.Port() == 0 { // HAProxy connects to the client's port, and must be told which port to check.
			target = fmt.Sprintf("%s check port %d", strings.TrimSuffix(server.Address.String(), ":0"), s.Ports[0])
		}
		line := fmt.Sprintf("server %s-%d %s tcp-ut 30s", s.Name, i+1, target)
		if !isLocal(server) && slices.ContainsFunc(s.Servers, isLocal) {
			line += " backup"
		}
		lines = append(lines, line)
	}
	return lines
}

// HasServersBySite reports whether any server belongs to a site, so that each site needs its own file for HAProxy.
func (s *Setup) HasServersBySite() bool {
	hasSite := func(server Server) bool { return server.Site != "" }
	return slices.ContainsFunc(s.services, func(service Service) bool { return slices.ContainsFunc(service.Servers, hasSite) })
}

// HAProxySiteName returns the file name of HAProxy's configuration for the nodes of a site.
func HAProxySiteName(site string) string { return "haproxy-" + site + ".cfg" }

func (s *Setup) haproxyFiles() ([]File, error) {
	if !s.HasServersBySite() {
		text, err := s.haproxyText("")
		return []File{{Name: HAProxyName, Purpose: "for HAProxy on every node", Content: text}}, err
	}
	var files []File
	for _, site := range s.Sites() {
		text, err := s.haproxyText(site.Name)
		if err != nil {
			return nil, err
		}
		files = append(files, File{Name: HAProxySiteName(site.Name), Purpose: "for HAProxy on the nodes of " + site.Name, Content: text})
	}
	return files, nil
}

// haproxyText returns HAProxy's configuration for the nodes of a site, or for all nodes if site is empty.
func (s *Setup) haproxyText(site string) (string, error) {
	var text strings.Builder
	functions := template.FuncMap{
		"socketLine": func() string { return HAProxySocketLine }, "statsSessions": func() int { return HAProxyStatsSessions },
		"site": func() string { return site },
	}
	err := template.Must(template.New(HAProxyName).Funcs(functions).Parse(haproxyTemplate)).Execute(&text, s)
	return text.String(), err
}
