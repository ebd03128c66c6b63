package config

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"rhid/checks"
	"rhid/internal/config/strict"
)

// Values of fate and families, and the host name that means the service's own VIPs.
const (
	fateAny       = "any"
	fatePerVIP    = "per-vip"
	familiesApart = "apart"
	ownVIP        = "vip"
)

// MaxServices is the maximum number of services and parts that gossip can carry.
const MaxServices = 4096

// Of returns the service's configured name, which differs from Name for a part.
func (s *Service) Of() string { return cmp.Or(s.PartOf, s.Name) }

// Parts returns the units of the election: each service, or one part for each address family (families:
// apart) or VIP (fate: per-vip), with its own servers.
func (c *Config) Parts() []Service {
	out := slices.Grow([]Service(nil), len(c.Services))
	for i := range c.Services {
		out = append(out, c.Services[i].parts()...)
	}
	return out
}

func (s *Service) parts() []Service {
	switch {
	case s.Fate == fatePerVIP:
		var out []Service
		for _, p := range s.VIPs {
			name := strings.NewReplacer(":", "-", "/", "-").Replace(p.String())
			if p.IsSingleIP() {
				name = strings.ReplaceAll(p.Addr().String(), ":", "-")
			}
			out = append(out, s.part(s.Name+"-"+name, []netip.Prefix{p}))
		}
		return out
	case s.Families == familiesApart:
		v4 := slices.DeleteFunc(slices.Clone(s.VIPs), func(p netip.Prefix) bool { return !p.Addr().Is4() })
		v6 := slices.DeleteFunc(slices.Clone(s.VIPs), func(p netip.Prefix) bool { return p.Addr().Is4() })
		return []Service{s.part(s.Name+"-"+familyIPv4, v4), s.part(s.Name+"-"+familyIPv6, v6)}
	case s.checksVIPs():
		return []Service{s.part(s.Name, s.VIPs)}
	case s.DNSOnly():
		part := *s
		part.Ports = nil // They are those of its DNS answers (see PortFinder), and the nodes have no VIP at which to test them.
		return []Service{part}
	default:
		return []Service{*s}
	}
}

func (s *Service) part(name string, vips []netip.Prefix) Service {
	p := *s
	p.Name = name
	p.VIPs = vips
	p.PartOf = s.Name
	if s.Servers == nil || len(vips) == 0 {
		return p
	}
	servers := *s.Servers
	servers.Addresses = nil
	for _, srv := range s.Servers.Addresses {
		servers.Addresses = append(servers.Addresses, p.servers(srv)...)
	}
	if s.checksVIPs() && s.Fate == fateAny {
		servers.MinHealthy = checks.Quorum{N: 1}
	} else if s.checksVIPs() {
		servers.MinHealthy = checks.Quorum{Percent: 100}
	}
	p.Servers = &servers
	return p
}

// servers returns the servers that srv expands to in the part s.
func (s *Service) servers(srv Server) []Server {
	host, port, err := splitTarget(srv.Address)
	switch {
	case err == nil && host == ownVIP:
		var out []Server
		for _, v := range s.VIPs {
			one := srv
			one.Address = v.Addr().String()
			if port != "" {
				n, _ := strconv.ParseUint(port, 10, 16) // validated
				one.Address = netip.AddrPortFrom(v.Addr(), uint16(n)).String()
			}
			out = append(out, one)
		}
		return out
	case err == nil && s.Families == familiesApart:
		if a, err := netip.ParseAddr(host); err == nil && a.Unmap().Is4() != s.VIPs[0].Addr().Is4() {
			return nil
		}
	}
	return []Server{srv}
}

func (s *Service) checksVIPs() bool {
	return s.Servers != nil && slices.ContainsFunc(s.Servers.Addresses, isOwnVIP)
}

func isOwnVIP(srv Server) bool {
	host, _, err := splitTarget(srv.Address)
	return err == nil && host == ownVIP
}

// parts validates the settings that split a service. names has the names of all parts so far.
func (v *validator) parts(p strict.Path, s *Service, names map[string]strict.Path) {
	own := s.checksVIPs()
	if s.Fate == fatePerVIP && s.Families == familiesApart {
		v.fail(p.With("families"), "apart has no effect when fate is per-vip")
		return
	}
	v.refuse((s.Fate == fateAny || s.Fate == fatePerVIP) && !own, p.With("fate"),
		"%s: no check distinguishes the health of one VIP from that of another; let servers have the address vip:PORT", s.Fate)
	if own {
		v.ownVIPs(p, s)
	}
	if s.Families == familiesApart {
		v.apart(p, s)
	}
	for _, part := range s.parts() {
		if part.Name != s.Name {
			unique(v, names, p.With("name"), part.Name, "one of its parts is named %q, which is the name of another service", part.Name)
			v.name(p.With("name"), part.Name)
		}
	}
}

func (v *validator) ownVIPs(p strict.Path, s *Service) {
	v.refuse(slices.ContainsFunc(s.Servers.Addresses, func(srv Server) bool { return !isOwnVIP(srv) }),
		p.With("servers", "addresses"), "vip cannot be combined with other servers")
	v.refuse(s.VIP.Bind == bindAnnouncing, p.With("servers"),
		"vip: the VIP is on this host only while it is announced, so the check could never go up; set bind to always or never")
	for i, vip := range s.VIPs {
		v.refuse(vip.IsValid() && !vip.IsSingleIP(), p.With("vips", i), "the block %s has no address of its own to check as vip", vip)
	}
}

// apart verifies that both address families have VIPs and servers of their own.
func (v *validator) apart(p strict.Path, s *Service) {
	for _, part := range s.parts() {
		family := strings.TrimPrefix(part.Name, s.Name+"-")
		switch {
		case len(part.VIPs) == 0:
			v.fail(p.With("families"), "apart needs VIPs of both families, and there is none of %s", family)
		case s.Servers == nil:
			v.fail(p.With("families"), "apart: no check distinguishes the health of the two families; give the service servers of both")
			return
		case len(part.Servers.Addresses) == 0:
			v.fail(p.With("servers", "addresses"), "has no server of %s, and families are apart", family)
		case part.Servers.MinHealthy.N > len(part.Servers.Addresses):
			v.fail(p.With("servers", "min_healthy"), "%d is more than the %d servers of %s",
				part.Servers.MinHealthy.N, len(part.Servers.Addresses), family)
		}
	}
}
