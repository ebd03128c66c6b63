package failover

import (
	"slices"

	"rhid/internal/dns/policy"
	"rhid/services"
)

// losesDNSSite reports that a drill fails every able node of a site that DNS uses for the service.
func (s *service) losesDNSSite(spec *drillSpec) bool {
	able := func(c services.Candidate) bool { return c.Fitness >= services.Trial }
	return len(s.dns.companions) > 0 && slices.ContainsFunc(s.Plan.Candidates, func(victim services.Candidate) bool {
		survives := func(c services.Candidate) bool {
			return c.Site == victim.Site && able(c) && !spec.fails(c.Node, s.name)
		}
		return able(victim) && !slices.ContainsFunc(s.Plan.Candidates, survives)
	})
}

// dnsSuccessors reports whether clients can do without a DNS-only service of one site: each name that requires it
// has another site in use, outside the drill. It returns those sites. A VIP is never given up, as resolvers have cached it.
func (e *Engine) dnsSuccessors(spec *drillSpec, s *service) (sites []string, covered bool) {
	if !s.view.DNSOnly() || e.dns.table == nil || len(e.node.Config().SitesOf(s.Model.Conf)) > 1 {
		return nil, false
	}
	own := e.node.SiteOf(s.Model.Conf.Order[0])
	for _, zone := range e.node.Config().DNS.Zones {
		for i := range zone.Names {
			if !slices.Contains(zone.Names[i].Services, s.name) {
				continue
			}
			before := len(sites)
			for site, h := range e.dns.sites[displayName(zone.Names[i].Name, zone.Zone)] {
				if site != own && h.State != policy.Down && h.State != policy.Drained && !e.drillsSite(spec, site) {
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

func (e *Engine) coveredByDNS(spec *drillSpec, s *service) bool {
	_, covered := e.dnsSuccessors(spec, s)
	return covered
}

func (e *Engine) drillsSite(spec *drillSpec, site string) bool {
	for node := range spec.Victims {
		if e.node.SiteOf(node) == site {
			return true
		}
	}
	return false
}

// releaseDrainedSite ends the last-resort election of drained nodes once DNS uses other sites, so that the drain completes.
func (e *Engine) releaseDrainedSite(s *service, d *services.Decision) {
	if !s.view.DNSOnly() || !slices.ContainsFunc(d.Candidates, services.Candidate.IsDrained) || !e.coveredByDNS(&drillSpec{}, s) {
		return
	}
	for i := range d.Candidates {
		c := &d.Candidates[i]
		if !c.IsDrained() {
			continue
		}
		if c.Chosen = false; c.Node == e.node.Self() {
			d.Verdict, d.Rank, d.Reason = services.Withdraw, 0, c.Reason
		}
	}
}

// recheckDNSCover has the services that may rely on coveredByDNS elected again, after a change of the table.
func (e *Engine) recheckDNSCover() {
	for _, s := range e.ordered {
		if s.view.DNSOnly() && (e.drilled(s) != nil || slices.ContainsFunc(s.Plan.Candidates, services.Candidate.IsDrained)) {
			e.markDirty(s)
		}
	}
}
