package dns

import (
	"slices"

	"rhid/internal/config"
	"rhid/internal/dns/policy"
	"rhid/internal/dns/steering"
)

// Cover says to which sites DNS sends the clients of each DNS name. A Cover is a snapshot, and never changes.
type Cover struct {
	config *config.Config
	sites  siteStates // nil until the first table of DNS answers has been built
	table  *policy.Table
}

// Addresses returns the addresses of the DNS names that list a service without a VIP.
func (c Cover) Addresses(service *config.Service) policy.ServiceAddresses {
	if c.table == nil {
		return policy.ServiceAddresses{}
	}
	return c.table.Services[service.Of()]
}

// HasUnreachableAddress reports whether one of a service's Addresses has stopped answering.
func (c Cover) HasUnreachableAddress(service *config.Service) bool {
	addresses := c.Addresses(service)
	isUnreachable := func(test policy.AddressTest) bool { return test.Finding == policy.Unreachable }
	return len(addresses.LeftOut) > 0 || slices.ContainsFunc(addresses.InUse, isUnreachable)
}

// Successors reports whether other sites can replace a DNS-only service, that is, one without a VIP, that runs in one site. The service is
// then "covered". That needs, for each DNS name that requires the service, another site that is in use and answers in the same address
// families as the service's site. The sites in the argument `excluded` do not count. Successors returns the sites in use, as `site:NAME`.
//
// A service with a VIP is never covered, because resolvers have cached the VIP.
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
			var inUse []string
			for site, h := range c.sites[displayName(zone.Names[i].Name, zone.Zone)] {
				if h.State != policy.Down && h.State != policy.Drained && !slices.Contains(excluded, site) {
					sites = append(sites, "site:"+site)
					inUse = append(inUse, site)
				}
			}
			if inUse == nil || !coversFamilies(&zone.Names[i], c.config.SitesOf(service), inUse) {
				return nil, false
			}
		}
	}
	slices.Sort(sites)
	return slices.Compact(sites), true
}

// coversFamilies reports whether the sites that take the clients (`successors`) have a DNS answer in each address family in which the sites
// that lose the clients (`vacated`) have one.
func coversFamilies(name *config.DNSName, vacated, successors []string) bool {
	covered := map[string]bool{}
	for _, a := range name.Answers {
		if slices.Contains(successors, a.Site) {
			covered[steering.RecordType(a.Address)] = true
		}
	}
	for _, a := range name.Answers {
		if slices.Contains(vacated, a.Site) && !covered[steering.RecordType(a.Address)] {
			return false
		}
	}
	return true
}
