package steering

import (
	"cmp"
	"slices"

	"rhid/internal/config"
	"rhid/internal/dns/policy"
	"rhid/services"
)

// Summaries has the Summary of each service or part, by name.
type Summaries map[string]Summary

// Summary is the part of a service's election that affects DNS.
type Summary struct {
	configuredName string
	sites          map[string]siteSummary
	groupSite      string // of its colocated group
	move           move
	siteSwitches   []services.Intent // oldest first
	minority       bool              // partition: quorum applies, and this side has none
}

// move is an operator's pin or shift between sites.
type move struct {
	clock uint64 // 0 if there is none
	pin   string
	shift *policy.Shift
}

// siteSummary describes the best nodes of a site for one service.
type siteSummary struct {
	grade    grade
	code     services.Code // why the grade is not healthy
	nodes    []string      // all of that grade
	elected  []string
	rampShed int // percent of clients that a fail-back ramp has yet to return
}

// DNSOnly returns the configured services that have no VIPs, for Summarise.
func DNSOnly(cfg *config.Config) map[string]bool {
	names := map[string]bool{}
	for i := range cfg.Services {
		names[cfg.Services[i].Name] = cfg.Services[i].DNSOnly()
	}
	return names
}

// Summarise elects in.Services on gossip alone. A node's own route evidence is left out, because its peers may lack it.
func Summarise(in services.Inputs, dnsOnly map[string]bool) Summaries {
	minority := in.LacksQuorum()
	inContact := map[string]bool{}
	in.Views = sharedViews(in.Views, minority)
	for _, node := range in.Nodes {
		inContact[node.Site] = inContact[node.Site] || in.Views[node.Name].Alive
	}
	all := make(Summaries, len(in.Services))
	for i, d := range services.Decide(in).Decisions {
		service := &in.Services[i]
		s := Summary{configuredName: cmp.Or(service.PartOf, service.Name), minority: minority}
		g := grader{in: &in, decision: &d, perSite: service.PerSite, dnsOnly: dnsOnly[s.configuredName], inContact: inContact}
		s.sites = g.summariseSites(len(service.Order))
		if d.Placement != nil && d.Placement.Split == "" && len(s.sites) > 1 {
			s.groupSite = d.Placement.Site
		}
		s.applyPins(&d, service, in.Intents)
		s.applyShift(&d, in.Views)
		all[service.Name] = s
	}
	return all
}

// sharedViews returns the views without this node's local evidence. In a minority it also marks the standbys as
// stuck at once. Otherwise each standby would be elected until it has reported the loss of quorum itself, and its
// site would become the active one.
func sharedViews(views map[string]services.View, minority bool) map[string]services.View {
	shared := make(map[string]services.View, len(views))
	for node, view := range views {
		states := make(map[string]services.State, len(view.Services))
		for name, state := range view.Services {
			state.Witness = services.Abstains
			state.Overdue = false
			if minority && view.Alive && !state.Announcing && state.Fitness >= services.Trial {
				state.Limit(services.Stuck, services.NoQuorumReason())
			}
			states[name] = state
		}
		view.Services = states
		shared[node] = view
	}
	return shared
}

func (g *grader) summariseSites(orderLength int) map[string]siteSummary {
	sites := map[string]siteSummary{}
	for i := range g.decision.Candidates {
		c := &g.decision.Candidates[i]
		if c.Place >= orderLength {
			continue
		}
		site, seen := sites[c.Site]
		own := g.grade(c)
		// A better grade replaces the site's grade, with one exception: a node that has no result yet does not
		// contradict a node that has found a failure. The failed node comes first among the candidates.
		hidesFailure := own == unchecked && site.grade == failed
		if !seen || (own < site.grade && !hidesFailure) {
			site = siteSummary{grade: own, code: c.Reason.Code, elected: site.elected}
			if own <= standby { // use the node's own code, because the election may have replaced it
				site.code = g.report(c.Node).Code
			}
		}
		if own == site.grade {
			site.nodes = append(site.nodes, c.Node)
		}
		if c.Chosen {
			site.elected = append(site.elected, c.Node)
		}
		sites[c.Site] = site
	}
	return sites
}

func (s *Summary) applyPins(d *services.Decision, service *services.Service, overrides []services.Intent) {
	var pin services.Intent
	for _, override := range overrides {
		switch {
		case override.Kind != services.Pin, override.Service != "" && override.Service != service.Name:
		case override.From != "":
			s.siteSwitches = append(s.siteSwitches, override)
		case override.Clock > pin.Clock:
			pin = override
		}
	}
	slices.SortStableFunc(s.siteSwitches, func(a, b services.Intent) int { return cmp.Compare(a.Clock, b.Clock) })
	withinSite := len(s.sites) == 1 || (service.PerSite && pin.Node != "")
	if pin.Clock == 0 || withinSite {
		return
	}
	for i := range d.Candidates {
		c := &d.Candidates[i]
		isTarget := c.Node == pin.Node || (pin.Node == "" && c.Site == pin.Site)
		if isTarget && c.Chosen && c.Reason.Code == services.CodePinned {
			s.move = move{clock: pin.Clock, pin: c.Site}
		}
	}
}

func (s *Summary) applyShift(d *services.Decision, views map[string]services.View) {
	shift := d.Shift
	if shift == nil || shift.Ended != "" || shift.From == "" {
		return
	}
	from := d.Candidate(shift.From).Site
	to := d.Candidate(shift.To).Site
	switch target := s.sites[to]; {
	case from == to:
	case !shift.Ramp:
		s.move = move{clock: shift.Override.Clock, shift: &policy.Shift{From: from, To: to, Percent: shift.Percent}}
	case !servedThroughout(d, to, views) && !views[shift.To].Services[d.Service].KeepsClients:
		target.rampShed = services.AllTraffic - shift.Percent
		s.sites[to] = target
	}
}

// servedThroughout reports that a ramp's site has a ready node that comes after the ramp's source in the order.
// The service then left the site because of the order alone, and the site has kept its DNS clients.
func servedThroughout(d *services.Decision, site string, views map[string]services.View) bool {
	source := d.Candidate(d.Shift.From)
	return slices.ContainsFunc(d.Candidates, func(c services.Candidate) bool {
		reported := views[c.Node].Services[d.Service]
		return c.Site == site && isReady(&c, &reported) && c.Place > source.Place
	})
}
