package starter

import (
	_ "embed"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"text/template"
)

// HAProxyName is the file name of HAProxy's configuration.
const HAProxyName = "haproxy.cfg"

// haproxySocket is directly in /run, because not every distribution has /run/haproxy.
const haproxySocket = "/run/haproxy-rhid.sock"

//go:embed haproxy.cfg.tmpl
var haproxyTemplate string

// UsesHAProxy reports whether any service is behind HAProxy.
func (s *Setup) UsesHAProxy() bool {
	return slices.ContainsFunc(s.services, func(service Service) bool { return service.Servers != nil })
}

// haproxyQuestion asks for the servers behind HAProxy. It must follow the questions about the VIPs and the ports.
func (s *Setup) haproxyQuestion() *Question {
	return &Question{
		Flag:    "haproxy",
		Help:    "use HAProxy with this `server` behind it, as ADDRESS[:PORT] or SERVICE=ADDRESS[:PORT]",
		Prompt:  "HAProxy? Answer no, or the servers behind it, as in 10.9.1.1:8443,10.9.1.2:8443",
		Propose: func() string { return answerNo },
		Obvious: s.checksOnlyUDP,
		parse:   s.parseServers,
		owners:  s.serviceOwners,
	}
}

func (s *Setup) checksOnlyUDP() bool {
	return len(s.services) > 0 && !slices.ContainsFunc(s.services, func(service Service) bool { return !service.checksUDP })
}

// parseServers gives the servers without a label to every TCP service that has none of its own.
func (s *Setup) parseServers(words []string) error {
	if answer := strings.ToLower(strings.Join(words, ",")); answer == answerNo || answer == "n" {
		return nil
	}
	byService, err := distribute(words, s.serviceOwners(), false, func(servers *[]netip.AddrPort) func([]string) error {
		return parseEach(s.parseServer, servers)
	})
	if err != nil {
		return err
	}
	for _, service := range s.services {
		isNamed := slices.ContainsFunc(words, func(word string) bool { return strings.HasPrefix(word, service.Name+"=") })
		if service.checksUDP && (isNamed || s.checksOnlyUDP()) {
			return fmt.Errorf("HAProxy does not forward the UDP of service %s; leave it out, or write its first port as PORT/tcp", service.Name)
		}
	}
	for i, servers := range byService {
		if !s.services[i].checksUDP {
			s.services[i].Servers = servers
		}
	}
	for i := range s.services {
		if service := &s.services[i]; service.mixesPorts() {
			return fmt.Errorf("would send the clients of one port of service %s to the servers of another; "+
				"write its servers without a port, as in %s=%s, so that each port reaches its own", service.Name, service.Name,
				service.Servers[0].Addr())
		}
	}
	return nil
}

// mixesPorts reports that the servers' ports are meant for different ports of the clients. HAProxy would balance each
// client over all of them. Several ports may still share one port of the servers, if that is none of their own.
func (s Service) mixesPorts() bool {
	hasOwnPort := func(server netip.AddrPort) bool { return slices.Contains(s.Ports, server.Port()) }
	differsFromFirst := func(server netip.AddrPort) bool { return server.Port() != s.Servers[0].Port() }
	return len(s.Ports) > 1 && (slices.ContainsFunc(s.Servers, hasOwnPort) || slices.ContainsFunc(s.Servers, differsFromFirst))
}

// parseServer returns port 0 for a server that is written without a port.
func (s *Setup) parseServer(text string) (netip.AddrPort, error) {
	server, err := netip.ParseAddrPort(text)
	valid := err == nil && server.Port() != 0
	if address, err := netip.ParseAddr(text); err == nil {
		server = netip.AddrPortFrom(address, 0)
		valid = true
	}
	address := server.Addr().Unmap()
	isUnicast := (address.IsGlobalUnicast() || address.IsLoopback()) && address.Zone() == ""
	switch {
	case !valid || !isUnicast:
		return server, errors.New("is not the IP address of a server behind HAProxy, as in 10.9.1.1, 10.9.1.1:8443 or [fd00:9::1]:8443")
	case slices.ContainsFunc(s.VIPs, func(vip netip.Prefix) bool { return vip.Contains(address) }):
		return server, errors.New("is a VIP; give the address of a server behind HAProxy")
	}
	return netip.AddrPortFrom(address, server.Port()), nil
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

// ServerLines returns HAProxy's line for each server. HAProxy connects to a server without a port at the port that
// the client has used, and must then be told which port to check.
func (s Service) ServerLines() (lines []string) {
	for i, server := range s.Servers {
		target := server.String() + " check"
		if server.Port() == 0 {
			target = fmt.Sprintf("%s check port %d", strings.TrimSuffix(server.String(), ":0"), s.Ports[0])
		}
		lines = append(lines, fmt.Sprintf("server %s-%d %s", s.Name, i+1, target))
	}
	return lines
}

func (s *Setup) haproxyFile() (File, error) {
	var text strings.Builder
	functions := template.FuncMap{"socket": func() string { return haproxySocket }}
	err := template.Must(template.New(HAProxyName).Funcs(functions).Parse(haproxyTemplate)).Execute(&text, s)
	return File{Name: HAProxyName, Purpose: "for HAProxy on every node", Content: text.String()}, err
}
