package drill

import (
	"slices"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/dns/policy"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/view"
	"rhid/services"
)

// This file measures a service without a VIP. It has recovered when probes from other sites connect to every address that its DNS
// names give out.

// addressReach is what the address probes have shown while the drill's failure lasted.
type addressReach struct {
	reached  time.Time // since when every address is verified
	from     []string  // the sites whose probes verify them
	unproven string    // why some address is not verified
}

// vacatedNodes returns the nodes that serve a service's DNS clients without being active, if the drill fails all of them in their site.
// DNS uses every healthy site, so the drill moves those clients too.
func vacatedNodes(d *drill, s *view.Service) (nodes []string) {
	if !s.DNSOnly() {
		return nil
	}
	survives := map[string]bool{}
	for _, node := range s.Model.Conf.Order {
		switch state := s.Reported(node); {
		case state.Fitness < services.Trial && state.Code != services.CodeDrill:
		case d.spec.fails(node, s.Name):
			nodes = append(nodes, node)
		default:
			survives[s.Node.SiteOf(node)] = true
		}
	}
	return slices.DeleteFunc(nodes, func(node string) bool { return survives[s.Node.SiteOf(node)] })
}

// movesOnlyNames reports whether none of the drill's services has a VIP.
func (d *drill) movesOnlyNames() bool {
	for _, m := range d.services {
		if !m.conf.DNSOnly() {
			return false
		}
	}
	return len(d.services) > 0
}

// observeAddresses reports whether clients are given an address that is known to be unreachable.
func (m *measurement) observeAddresses(s *view.Service, cover dns.Cover) (failing bool) {
	if !s.DNSOnly() || !m.drill.ended.IsZero() {
		return false
	}
	reach := &m.addresses
	reach.from = nil
	reach.unproven = ""
	inUse := cover.Addresses(m.conf).InUse
	if inUse == nil {
		reach.unproven = "this node has no table of DNS answers"
	}
	for i := range inUse {
		test := &inUse[i]
		failing = failing || test.Finding == policy.Unreachable
		switch {
		case !test.Answers():
			reach.unproven = test.Describe()
		case test.Explained:
			reach.unproven = "DNS still gives out " + test.Address.String() + " of site " + test.Site
		}
		reach.from = append(reach.from, test.From...)
	}
	slices.Sort(reach.from)
	reach.from = slices.Compact(reach.from)
	s.TrackSince(&reach.reached, reach.unproven == "" && !m.takenOver.IsZero())
	return failing
}

// addressReports returns an entry for each site whose probes have verified the addresses. Without that proof, every site is unverified.
func (d *drill) addressReports(m *measurement) (reports []control.DrillSite) {
	reach := &m.addresses
	failed := m.failing.longestAt(d.node.Now)
	if failed == 0 && !reach.reached.IsZero() {
		for _, site := range reach.from {
			reports = append(reports, control.DrillSite{
				Site: site, Reachable: d.offset(reach.reached), Detail: "address probes connect to every address that DNS gives out",
			})
		}
		return reports
	}
	detail := reach.unproven
	if failed > 0 {
		detail = "DNS gave out an unreachable address for " + failed.Round(time.Millisecond).String()
	}
	for _, n := range d.node.Model.Nodes {
		if !slices.ContainsFunc(reports, func(r control.DrillSite) bool { return r.Site == n.Site }) {
			reports = append(reports, control.DrillSite{Site: n.Site, Unverified: failed < d.spec.RTO, Detail: detail})
		}
	}
	return reports
}
