package services

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Placement is the site that was elected for a colocated group.
type Placement struct {
	Group string `json:"group"`
	Site  string `json:"site,omitempty"`  // empty if no site can serve any member
	Split string `json:"split,omitempty"` // why the members are in several sites; empty if Site serves all
}

// member is a service of a colocated group that some node can serve.
type member struct {
	service    *Service
	candidates []Candidate
}

// siteElection is the result for one colocated group.
type siteElection struct {
	Placement
	trial      siteScore // the winner if the nodes that failed to advertise succeed this time
	afterDelay string    // the winner once the running hold-downs have ended

	starting map[string]string // by site, a node that is still starting some member
	stays    map[string]string // by healthy member, the site in which it stays instead of following the group
}

// electSites elects the site of each colocated group, by group name.
func (d *decider) electSites() map[string]*siteElection {
	groups := map[string][]*Service{}
	for i := range d.in.Services {
		if g := d.in.Services[i].Colocation(); g != nil {
			groups[g.Name] = append(groups[g.Name], &d.in.Services[i])
		}
	}
	if len(groups) == 0 {
		return nil
	}
	elections := make(map[string]*siteElection, len(groups))
	for name, all := range groups {
		slices.SortFunc(all, func(a, b *Service) int { return cmp.Compare(a.Name, b.Name) })
		elections[name] = d.electSite(all)
	}
	return elections
}

func (d *decider) electSite(all []*Service) *siteElection {
	var members []member
	for _, s := range all {
		// A member that is down or drained everywhere must not take the others with it.
		if candidates := d.candidates(*s, d.overridesFor(s.Name)); bestFitness(candidates) >= Trial {
			members = append(members, member{s, candidates})
		}
	}
	group := all[0].Colocation()
	switches := d.overridesFor(all[0].Name).siteSwitches
	sites := rankSites(group, members, switches, asReported)
	out := &siteElection{
		Group:      group.Name,
		trial:      rankSites(group, members, switches, retriesSucceed)[0],
		afterDelay: rankSites(group, members, switches, holdDownsEnd)[0].site,
		starting:   startingNodes(members),
	}
	if len(sites[0].lacks) < len(members) {
		out.Site = sites[0].site
	}
	if len(sites[0].lacks) > 0 {
		out.Split = describeSplit(sites)
	}
	out.keepHealthyMembers(members, sites)
	return out
}

// keepHealthyMembers finds the members that do not follow the group to its best site yet. sites are ranked, best first.
//
// A member that fails moves at once. A healthy member follows only for the sake of colocation, and loses its connections
// by that. It therefore stays while the move may be in vain: some member has just failed, and may be about to fail in
// the other sites too, or some member has failed in the new site recently. It does not wait if an operator has asked for
// the new site, or if its own site can serve the whole group, which makes the move a fail-back.
func (e *siteElection) keepHealthyMembers(members []member, sites []siteScore) {
	best := &sites[0]
	relapsing := slices.IndexFunc(members, func(m member) bool { return m.isRecoveringIn(best.site) })
	if relapsing < 0 && !slices.ContainsFunc(members, member.hasJustFailed) {
		return
	}
	e.stays = map[string]string{}
	for _, current := range sites[1:] {
		hasFault := len(current.lacks)+current.impaired > 0
		if !hasFault || best.overrideClock > current.overrideClock {
			continue
		}
		for _, m := range members {
			if m.isHealthyIn(current.site) && m.hasLeft(best.site) {
				e.stays[m.service.Name] = current.site
			}
		}
	}
	// The short wait after a failure is part of an ordinary move. Only the longer one is reported.
	if relapsing >= 0 && len(e.stays) > 0 && e.Split == "" {
		e.Split = fmt.Sprintf("healthy members do not follow to site %s yet, because %s has failed there recently",
			best.site, members[relapsing].service.Name)
	}
}

// hasJustFailed reports that an active node of the member has just failed. The routers may tell of its withdrawal before gossip does.
func (m member) hasJustFailed() bool {
	return slices.ContainsFunc(m.candidates, func(c Candidate) bool {
		routeJustWent := c.state.Witness == RouteGone && m.activeOn(&c)
		return c.Alive && (c.state.JustFailed || routeJustWent)
	})
}

// isRecoveringIn reports that a site can serve the member, but only on nodes at which it has failed recently.
func (m member) isRecoveringIn(site string) bool {
	recovering := false
	for i := range m.candidates {
		c := &m.candidates[i]
		if c.Site != site || c.Fitness < Trial {
			continue
		}
		if !c.state.Recovering {
			return false
		}
		recovering = true
	}
	return recovering
}

// isHealthyIn reports that a node of a site is active for the member, and has no fault. A hold-down is no fault.
func (m member) isHealthyIn(site string) bool {
	return slices.ContainsFunc(m.candidates, func(c Candidate) bool {
		healthy := c.Fitness == Ready || (c.Fitness == Trial && c.state.heldDown())
		return c.Site == site && healthy && m.activeOn(&c)
	})
}

func startingNodes(members []member) map[string]string {
	bySite := map[string]string{}
	for _, m := range members {
		for i := range m.candidates {
			if c := &m.candidates[i]; c.starting() {
				bySite[c.Site] = c.Node
			}
		}
	}
	return bySite
}

// startingBefore returns a starting node in a site that the group prefers to site, or "". Without
// waiting for it, a cold start would place the group wherever the health checks finish first.
func (e *siteElection) startingBefore(g *Group, site string) string {
	for _, preferred := range g.Sites {
		if preferred == site {
			break
		}
		if node := e.starting[preferred]; node != "" {
			return node
		}
	}
	return ""
}

// maxNamedMembers bounds the members that the description of a split names for each site.
const maxNamedMembers = 3

func describeSplit(sites []siteScore) string {
	var causes []string
	for _, s := range sites {
		lacks := strings.Join(s.lacks[:min(len(s.lacks), maxNamedMembers)], ", ")
		if more := len(s.lacks) - maxNamedMembers; more > 0 {
			lacks += fmt.Sprintf(" and %d more", more)
		}
		causes = append(causes, fmt.Sprintf("site %s cannot serve %s", s.site, lacks))
	}
	slices.Sort(causes)
	return strings.Join(causes, "; ")
}

// confine excludes a member's candidates outside the group's site, provided that one inside can serve.
func (e *siteElection) confine(service string, candidates []Candidate) {
	site := e.Site
	if e.trial.retries[service] { // The member retries alone, so that a failed attempt does not move the whole group there and back.
		site = e.trial.site
	}
	site = cmp.Or(e.stays[service], site)
	serves := func(c Candidate) bool { return c.Site == site && c.Fitness >= Trial }
	overridden := func(c Candidate) bool { return c.overrideClock > 0 }
	if site == "" || !slices.ContainsFunc(candidates, serves) {
		return
	}
	if e.Split != "" && slices.ContainsFunc(candidates, overridden) {
		return // The group is split anyway, so a pin or freeze of this member decides alone.
	}
	for i := range candidates {
		candidates[i].offSite = candidates[i].Site != site
	}
}

// explain gives the reasons of the candidates that confine has excluded.
func (e *siteElection) explain(service string, candidates []Candidate) {
	for i := range candidates {
		c := &candidates[i]
		if !c.offSite || c.Chosen {
			continue
		}
		switch {
		case c.Fitness == Ready && e.stays[service] != "":
			why := fmt.Sprintf("it stays in site %s until the other members of group %s are stable", e.stays[service], e.Group)
			c.Reason = Reason{Code: CodeColocated, Evidence: why}
		case c.Fitness == Ready:
			why := fmt.Sprintf("group %s is colocated in site %s", e.Group, cmp.Or(e.Site, e.trial.site))
			c.Reason = Reason{Code: CodeColocated, Evidence: why}
		case c.inHoldDown():
			c.Returns = c.Site == e.afterDelay
		}
	}
}

// inHoldDown reports that the node will become Ready by itself.
func (c Candidate) inHoldDown() bool { return c.Fitness == Trial && c.state.Soon && !c.comesLast }
