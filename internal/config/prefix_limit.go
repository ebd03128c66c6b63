package config

import (
	"fmt"
	"slices"
)

// minPrefixLimit is the lowest prefix limit of a generated router configuration.
const minPrefixLimit = 2000

// AnnouncedTo reports whether a node can announce the service to the router r.
func (s *Service) AnnouncedTo(node string, r *Router) bool {
	return s.HasVia(ViaBGP) && slices.Contains(s.Order, node) && (r.Services == nil || slices.Contains(r.Services, s.Name))
}

// PrefixLimit returns the limit that the router r should set on a node's prefixes of one family, "ipv4" or "ipv6".
// It leaves at least 50 % of headroom, and grows by doubling, so that routers rarely need a change.
func (c *Config) PrefixLimit(node string, r *Router, family string) int {
	limit := minPrefixLimit
	for vips := c.sessionVIPs(node, r, family); limit < vips+vips/2; {
		limit *= 2
	}
	return limit
}

// sessionVIPs counts the VIPs of a family that a session carries when its node is the last one left.
func (c *Config) sessionVIPs(node string, r *Router, family string) (count int) {
	if !slices.Contains(r.Families, family) {
		return 0
	}
	for i := range c.Services {
		if s := &c.Services[i]; s.AnnouncedTo(node, r) {
			for _, vip := range s.VIPs {
				if vip.Addr().Is4() == (family == "ipv4") {
					count++
				}
			}
		}
	}
	return count
}

// PrefixLimitWarnings names the node's routers whose prefix limit, as generated from old, is too low for c.
// Every rise of the limit is reported, or a series of small reloads could pass a router's limit unnoticed.
func (c *Config) PrefixLimitWarnings(old *Config, node string) (warnings []string) {
	oldRouters := old.RoutersOf(node)
	for _, r := range c.RoutersOf(node) {
		i := slices.IndexFunc(oldRouters, func(o Router) bool { return o.Address == r.Address && o.Interface == r.Interface })
		if i < 0 {
			continue
		}
		for _, family := range r.Families {
			vips := c.sessionVIPs(node, &r, family)
			was := old.PrefixLimit(node, &oldRouters[i], family)
			now := c.PrefixLimit(node, &r, family)
			if now <= was {
				continue
			}
			risk := "approach"
			if vips > was {
				risk = "exceed"
			}
			warnings = append(warnings, fmt.Sprintf("router %s: %d %s VIPs %s its prefix limit of %d, at which it ends the session; "+
				"raise it to %d (rhid config router)", r.Name, vips, family, risk, was, now))
		}
	}
	return warnings
}
