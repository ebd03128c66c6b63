package services

import (
	"cmp"
	"slices"
)

// assumption is what a ranking of sites takes for granted.
type assumption uint8

const (
	asReported     assumption = iota // the nodes are as they report
	retriesSucceed                   // the nodes that failed to advertise will succeed this time
	holdDownsEnd                     // the running hold-downs have ended
)

// siteScore is how well one site can host a colocated group.
type siteScore struct {
	site     string
	lacks    []string        // members that it cannot serve
	retries  map[string]bool // members whose only nodes here are Unproven
	impaired int             // members without a Ready node
	active   int             // members that it announces and is not handing over
	terms    []uint64        // for each member that it announces, the earliest term

	overrideClock uint64 // of the latest pin, freeze or site switch that favours it
	frozen        bool
	reclaims      bool // a drill has displaced the group from here, and has ended
	sticky        bool // it announces a member that has failback never
}

// rankSites scores the sites of a group, best first.
func rankSites(g *Group, members []member, switches []Intent, assume assumption) []siteScore {
	sites := make([]siteScore, len(g.Sites))
	for i, site := range g.Sites {
		sites[i] = scoreSite(site, members, assume)
	}
	for _, move := range switches {
		to := slices.Index(g.Sites, move.Site)
		if to >= 0 && (sites[to].active > 0 || slices.MinFunc(sites, compareSites).site == move.From) {
			sites[to].overrideClock = max(sites[to].overrideClock, move.Clock)
		}
	}
	slices.SortStableFunc(sites, compareSites)
	return sites
}

// compareSites sorts the better site for a colocated group first. The first line that tells two sites apart
// decides. A tie leaves them in the configured order.
func compareSites(a, b siteScore) int {
	frozenMembers := 0
	if a.frozen && b.frozen {
		frozenMembers = cmp.Or(cmp.Compare(b.active, a.active), cmp.Compare(len(b.terms), len(a.terms)))
	}
	longerActive := 0
	if a.incumbent() && b.incumbent() {
		longerActive = cmp.Or(cmp.Compare(len(b.terms), len(a.terms)), slices.Compare(a.terms, b.terms))
	}
	return cmp.Or(
		cmp.Compare(len(a.lacks), len(b.lacks)),       // the site that can serve more members
		cmp.Compare(b.overrideClock, a.overrideClock), // the latest pin, freeze or site switch
		frozenMembers,                           // in a freeze, the site that announces more members
		cmp.Compare(a.impaired, b.impaired),     // the site that has a Ready node for more members
		trueFirst(a.reclaims, b.reclaims),       // the site that a drill displaced the group from
		trueFirst(a.incumbent(), b.incumbent()), // the active site, where a move would gain nothing
		longerActive,                            // of two such sites, the one with more members, or with earlier terms
	)
}

// incumbent reports that the group is here, and that a move to an equal site would gain nothing.
func (s *siteScore) incumbent() bool {
	return len(s.terms) > 0 && (s.sticky || s.impaired+len(s.lacks) > 0)
}

func scoreSite(site string, members []member, assume assumption) siteScore {
	score := siteScore{site: site, retries: map[string]bool{}}
	// A hold-down or a start-up only keeps a group from moving to a site. Neither may drive the group away from
	// the site where it is established, which would otherwise happen when a reload adds a member.
	established := slices.ContainsFunc(members, func(m member) bool {
		return slices.ContainsFunc(m.candidates, func(c Candidate) bool { return c.Site == site && c.Fitness == Ready && m.activeOn(&c) })
	})
	for _, m := range members {
		best, proven := m.fitnessIn(site, established, assume)
		switch {
		case best < Trial, !proven && assume != retriesSucceed:
			score.lacks = append(score.lacks, m.service.Name)
		case best == Trial:
			score.impaired++
		}
		if best >= Trial && !proven {
			score.retries[m.service.Name] = true
		}
		score.addIncumbency(m)
	}
	return score
}

// fitnessIn returns the member's best fitness in a site. Unproven nodes count only if no other can serve.
func (m member) fitnessIn(site string, established bool, assume assumption) (best Fitness, proven bool) {
	unproven := Unknown
	for i := range m.candidates {
		c := &m.candidates[i]
		if c.Site != site {
			continue
		}
		fitness := c.Fitness
		// A member without a result has just been added by a reload, unless the whole node has restarted.
		// A restarted node is no reason for the group to stay.
		added := fitness == Unknown && !c.drained && !c.restarted
		activeButDamped := c.state.Code == CodeDamped && m.activeOn(c)
		waiting := added || (fitness == Trial && (c.state.Code == CodeFailback || activeButDamped))
		switch {
		case assume == holdDownsEnd && c.inHoldDown():
			fitness = Ready
		case c.state.Recovering && m.hasLeft(site): // Its return is a fail-back, even if other members are still here.
			fitness = min(fitness, Trial)
		case established && waiting:
			fitness = Ready
		}
		if c.state.Unproven {
			unproven = max(unproven, fitness)
		} else {
			best = max(best, fitness)
		}
	}
	if best < Trial {
		return unproven, false
	}
	return best, true
}

// activeOn reports that a node announces the member, other than at the worst rank of a handover or a backup route.
func (m member) activeOn(c *Candidate) bool {
	return c.Holds && !c.state.Unproven && !c.state.Tentative && c.state.Rank < len(m.service.Order)
}

// activeSites returns the site of each node that is active for the member, and can serve it.
func (m member) activeSites() (sites []string) {
	for i := range m.candidates {
		if c := &m.candidates[i]; c.Fitness >= Trial && m.activeOn(c) {
			sites = append(sites, c.Site)
		}
	}
	return sites
}

// hasLeft reports that the member is active in other sites only.
func (m member) hasLeft(site string) bool {
	active := m.activeSites()
	return len(active) > 0 && !slices.Contains(active, site)
}

// addIncumbency counts a member's routes and overrides in the site.
func (s *siteScore) addIncumbency(m member) {
	var terms []uint64
	active := false
	for i := range m.candidates {
		c := &m.candidates[i]
		if c.Site != s.site {
			continue
		}
		s.overrideClock = max(s.overrideClock, c.overrideClock)
		s.frozen = s.frozen || c.frozen
		s.reclaims = s.reclaims || (c.state.Displaced && c.Fitness == Ready)
		if c.Holds && !c.state.Unproven {
			terms = append(terms, c.state.Term)
			active = active || m.activeOn(c)
			s.sticky = s.sticky || (m.service.Sticky && !c.state.Young)
		}
	}
	if terms != nil {
		s.terms = append(s.terms, slices.Min(terms))
	}
	if active {
		s.active++
	}
}
