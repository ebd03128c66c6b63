package starter

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Server is a server behind HAProxy.
type Server struct {
	Address netip.AddrPort // Port 0 stands for the client's port.
	Site    string         // empty if the nodes of every site use it alike
}

// haproxyQuestion asks for the servers behind HAProxy. It must follow the questions about the VIPs and the ports.
func (s *Setup) haproxyQuestion() *Question {
	return &Question{
		Flag:    "haproxy",
		Help:    "use HAProxy with this `server` behind it, as [SERVICE=][SITE:]ADDRESS[:PORT]",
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
	if err := s.checkSiteLabels(words); err != nil {
		return err
	}
	byService, err := distribute(s.spellOutSites(words), s.serviceOwners(), false, func(servers *[]Server) func([]string) error {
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
				service.Servers[0].Address.Addr())
		}
	}
	return nil
}

// checkSiteLabels refuses a site's name in the place of a service's, and shows where it belongs.
func (s *Setup) checkSiteLabels(words []string) error {
	services := s.serviceOwners().names
	for _, word := range words {
		label, value, hasLabel := strings.Cut(word, "=")
		site, service, hasService := strings.Cut(label, ":")
		if !hasLabel || slices.Contains(services, label) || !slices.Contains(s.siteOwners().names, site) {
			continue
		}
		if hasService {
			return fmt.Errorf("%q has the site before the service; write %s=%s:%s", word, service, site, value)
		}
		return fmt.Errorf("%q has a site in the place of a service; write %s:%s", word, site, value)
	}
	return nil
}

// spellOutSites writes the site before each server. A site's name lasts until the next site's or service's name.
func (s *Setup) spellOutSites(words []string) (spelled []string) {
	current := ""
	for _, word := range words {
		value := word
		if match := valueLabel.FindStringSubmatch(word); match != nil {
			current = ""
			value = match[2]
		}
		if site, _ := s.cutSite(value); site != "" {
			current = site
		} else if current != "" {
			word = current + ":" + value
		}
		spelled = append(spelled, word)
	}
	return spelled
}

// cutSite splits a site's name off a server. A name such as dc1 could also begin an IPv6 address, so it counts as a site if
// an address follows, unless the whole text is the likelier address. A site that is misspelled is then refused.
func (s *Setup) cutSite(text string) (site, address string) {
	site, address, found := strings.Cut(text, ":")
	_, hasAddress := parseServerAddress(address)
	_, isAddress := parseServerAddress(text)
	if found && hasAddress && (!isAddress || s.beginsWithName(text)) {
		return site, address
	}
	return "", text
}

// beginsWithName reports whether an IPv6 address is probably a name, a colon and another address, as dc1:fd00:9::1 is.
// The rest must be an address of an assigned range. The name must be a site's, or else put the whole outside those ranges.
func (s *Setup) beginsWithName(text string) bool {
	name, rest, _ := strings.Cut(text, ":")
	isSite := slices.ContainsFunc(s.siteOwners().names, func(site string) bool { return strings.EqualFold(site, name) })
	return isAssignedIPv6(rest) && (isSite || !isAssignedIPv6(text))
}

// isAssignedIPv6 reports whether text is a global or unique local address (RFC 3587, RFC 4193), or one of NAT64 (RFC 6052).
func isAssignedIPv6(text string) bool {
	address, err := netip.ParseAddr(text)
	contains := func(block string) bool { return netip.MustParsePrefix(block).Contains(address) }
	return err == nil && slices.ContainsFunc([]string{"2000::/3", "fc00::/7", "64:ff9b::/32", "::1/128"}, contains)
}

// mixesPorts reports whether the servers' ports are meant for different ports of the clients. HAProxy would balance each
// client over all of them. Several ports may still share one port of the servers, if that is none of their own.
func (s Service) mixesPorts() bool {
	hasOwnPort := func(server Server) bool { return slices.Contains(s.Ports, server.Address.Port()) }
	differsFromFirst := func(server Server) bool { return server.Address.Port() != s.Servers[0].Address.Port() }
	return len(s.Ports) > 1 && (slices.ContainsFunc(s.Servers, hasOwnPort) || slices.ContainsFunc(s.Servers, differsFromFirst))
}

func (s *Setup) parseServer(text string) (Server, error) {
	site, text := s.cutSite(text)
	server, valid := parseServerAddress(text)
	address := server.Addr()
	isUnicast := (address.IsGlobalUnicast() || address.IsLoopback()) && address.Zone() == ""
	sites := s.siteOwners().names
	switch {
	case !valid || !isUnicast:
		return Server{}, errors.New("is not the IP address of a server behind HAProxy, as in 10.9.1.1, 10.9.1.1:8443 or [fd00:9::1]:8443")
	case slices.ContainsFunc(s.VIPs, func(vip netip.Prefix) bool { return vip.Contains(address) }):
		return Server{}, errors.New("is a VIP; give the address of a server behind HAProxy")
	case site != "" && len(sites) > 0 && !slices.Contains(sites, site):
		return Server{}, fmt.Errorf("is in no known site; --node names %s", strings.Join(sites, ", "))
	}
	return Server{Address: server, Site: site}, nil
}

// parseServerAddress returns port 0 for a server that is written without a port.
func parseServerAddress(text string) (server netip.AddrPort, valid bool) {
	if address, err := netip.ParseAddr(text); err == nil {
		return netip.AddrPortFrom(address.Unmap(), 0), true
	}
	server, err := netip.ParseAddrPort(text)
	return netip.AddrPortFrom(server.Addr().Unmap(), server.Port()), err == nil && server.Port() != 0
}
