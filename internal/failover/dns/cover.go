package dns

import (
	"slices"

	"rhid/internal/config"
	"rhid/internal/dns/policy"
)

// Cover says where DNS sends the clients of each name. It never changes.
type Cover struct {
	config *config.Config
	sites  siteStates // nil before the first table
}

// Successors reports whether clients can do without a DNS-only service of one site: each name that requires
// it has another site in use, apart from the excluded ones. It returns those sites, as site:NAME.
// A VIP is never given up, as resolvers have cached it.
func (c Cover) Successors(service *config.Service, excluded ...string) (sites []string, covered bool) {
	if !service.DNSOnly() || c.sites == nil || len(c.config.SitesOf(service)) > 1 {
		return nil, false
	}
	excluded = slices.Concat(excluded, c.config.SitesOf(service))
	for _, zone := range c.config.DNS.Zones {
		for i := range zone.Names {
			if !slices.Contains(zone.Names[i].Services, service.Name) {
				continue
			}
			before := len(sites)
			for site, h := range c.sites[displayName(zone.Names[i].Name, zone.Zone)] {
				if h.State != policy.Down && h.State != policy.Drained && !slices.Contains(excluded, site) {
					sites = append(sites, "site:"+site)
				}
			}
			if len(sites) == before {
				return nil, false
			}
		}
	}
	slices.Sort(sites)
	return slices.Compact(sites), true
}
