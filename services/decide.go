package services

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Decide makes the failover decision: it elects each service's active nodes and gives Self its
// verdict. Equal inputs give the same candidates on every node.
func Decide(in Inputs) Plan {
	d := decider{in: in, nodes: make(map[string]Node, len(in.Nodes)), load: map[string]int{}}
	for _, n := range in.Nodes {
		d.nodes[n.Name] = n
		d.sorted = append(d.sorted, n.Name)
	}
	slices.Sort(d.sorted)
	d.sites = d.electSites()
	decided := make(map[string]Decision, len(in.Services))
	for _, s := range byPriority(in.Services) {
		decided[s.Name] = d.decideService(s)
	}
	plan := Plan{Decisions: make([]Decision, 0, len(in.Services))}
	for _, s := range in.Services {
		plan.Decisions = append(plan.Decisions, decided[s.Name])
	}
	return plan
}

// byPriority sorts services for assignment, so that higher priorities get capacity first.
func byPriority(all []Service) []Service {
	sorted := slices.Clone(all)
	slices.SortStableFunc(sorted, func(a, b Service) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Name, b.Name))
	})
	return sorted
}

type decider struct {
	in     Inputs
	nodes  map[string]Node
	sorted []string                 // names of nodes
	load   map[string]int           // services assigned besides the main one, by node
	sites  map[string]*siteElection // by colocated group
}

func (d *decider) decideService(s Service) Decision {
	w := d.overridesFor(s.Name)
	out := Decision{Service: s.Name}
	candidates := d.candidates(s, w)
	if g := s.Colocation(); g != nil {
		d.sites[g.Name].confine(s.Name, candidates)
		out.Placement = &d.sites[g.Name].Placement
	} else if !s.PerSite {
		w.applySiteSwitches(candidates)
	}
	split := electionGroups(s, candidates)
	served := bestFitness(candidates) >= Trial
	for _, group := range split {
		out.Wanted += d.electWithShift(s, w, group, served, &out)
	}
	if p := out.Placement; p != nil {
		d.sites[p.Group].explain(candidates)
	}
	deselectStoppingNodes(split)
	if len(split) == 1 && len(candidates) > 0 {
		out.Candidates = split[0] // saves a copy; verdict only reads the groups
	} else {
		out.Candidates = slices.Concat(split...)
	}
	if w.drainedEverywhere {
		out.Wanted = 0
	}
	d.verdict(s, w, split, &out)
	d.applyShare(&out)
	if d.in.Covered[s.Name] {
		d.releaseDrainedNodes(&out)
	}
	return out
}

// releaseDrainedNodes lets the drain of a whole site complete.
func (d *decider) releaseDrainedNodes(out *Decision) {
	for i := range out.Candidates {
		c := &out.Candidates[i]
		if !c.drained {
			continue
		}
		c.Chosen = false
		if c.Node == d.in.Self {
			out.Verdict = Withdraw
			out.Rank = 0
			out.Reason = c.Reason
		}
	}
}

// electionGroups returns one group per site for a PerSite service, otherwise a single group. It preserves order.
func electionGroups(s Service, all []Candidate) [][]Candidate {
	if !s.PerSite {
		return [][]Candidate{all}
	}
	var out [][]Candidate
	at := map[string]int{}
	for _, c := range all {
		i, ok := at[c.Site]
		if !ok {
			i = len(out)
			at[c.Site] = i
			out = append(out, nil)
		}
		out[i] = append(out[i], c)
	}
	return out
}

// deselectStoppingNodes removes stopping nodes from the result once another elected node can
// advertise.
func deselectStoppingNodes(split [][]Candidate) {
	stays := func(c Candidate) bool { return c.Chosen && c.Fitness > Stuck && !c.stopping }
	if !slices.ContainsFunc(split, func(g []Candidate) bool { return slices.ContainsFunc(g, stays) }) {
		return
	}
	for _, group := range split {
		for i := range group {
			group[i].Chosen = group[i].Chosen && !group[i].stopping
		}
	}
}

func bestFitness(group []Candidate) Fitness {
	f := Unknown
	for _, c := range group {
		f = max(f, c.Fitness)
	}
	return f
}

// electActiveNodes sorts a group, marks the elected nodes and returns the desired count. Drained and
// stuck nodes are a last resort; drained ones are skipped while another group can serve.
func (d *decider) electActiveNodes(s Service, group []Candidate, served bool) int {
	slices.SortStableFunc(group, compareCandidates)
	want := cmp.Or(s.Announcers, len(group))
	least := min(bestFitness(group), Trial)
	if least == Drained && served {
		least = Trial
	}
	ranks := ranking{want: want}
	asked := 0
	for i := range group {
		c := &group[i]
		c.Remedy = remedies[c.Reason.Code]
		outranked := c.preference < group[0].preference
		if c.isAsked(s) && !outranked {
			asked++
		}
		switch {
		case !c.Usable(), c.offSite && c.Share == 0:
		case ranks.hasRoomFor(c) && c.Fitness >= least && !outranked:
			ranks.elect(c)
		case c.Fitness == Ready && outranked:
			why := fmt.Sprintf("its preference is %d, and that of %s is %d", c.preference, group[0].Node, group[0].preference)
			c.Reason = Reason{CodeBetterNode, why}
		case c.Fitness == Ready:
			c.Reason = Reason{CodeBetterNode, ranks.describe(group[:i])}
		default: // keep the reason, which explains the lower rank
			c.Reason = c.Reason.and(ranks.describe(group[:i]))
		}
		c.Returns = !c.Chosen && d.willFailBack(*c, group[:i])
		if c.Place > 0 && (c.Chosen || (c.Holds && c.Usable())) { // capacity is released only after the withdrawal
			d.load[c.Node]++
		}
	}
	return min(want, asked)
}

// isAsked reports that the configuration and the operator want the node to be able to announce.
func (c *Candidate) isAsked(s Service) bool {
	return !c.drained && !c.offSite && c.Place < len(s.Order)
}

// willFailBack reports whether c will preempt an elected node after its hold-down or first health
// checks.
func (d *decider) willFailBack(c Candidate, better []Candidate) bool {
	starts := c.Alive && c.Fitness == Unknown && d.in.Views[c.Node].Fresh
	c.incumbent = false
	soon := c.inHoldDown() || starts
	c.Fitness = Ready
	return soon && slices.ContainsFunc(better, func(b Candidate) bool { return b.Chosen && compareCandidates(c, b) < 0 })
}

// lacksRouter reports a node that cannot announce at all: it has no session, or still listens after losing contact.
func (c *Candidate) lacksRouter() bool {
	return c.Fitness == Stuck && (c.state.Code == CodeNoRouter || c.state.Connecting)
}

// compareCandidates orders by traffic share, the group's site, latest operator override, frozen rank, fitness, having a router,
// incumbency (earlier term first), preference, spare capacity and configured order.
func compareCandidates(a, b Candidate) int {
	frozen := 0
	keep := 0
	if a.frozen && b.frozen {
		frozen = cmp.Compare(a.state.Rank, b.state.Rank)
	}
	if a.incumbent {
		keep = cmp.Compare(a.state.Term, b.state.Term)
	}
	return cmp.Or(
		trueFirst(a.Share > 0, b.Share > 0),
		trueFirst(!a.offSite, !b.offSite),
		cmp.Compare(b.overrideClock, a.overrideClock), trueFirst(a.frozen, b.frozen), frozen,
		cmp.Compare(b.Fitness, a.Fitness),
		trueFirst(!a.lacksRouter(), !b.lacksRouter()),
		trueFirst(!a.stopping, !b.stopping), trueFirst(a.incumbent, b.incumbent), keep,
		cmp.Compare(b.preference, a.preference), trueFirst(a.staysOnTie, b.staysOnTie),
		trueFirst(!a.atCapacity, !b.atCapacity),
		cmp.Compare(a.Place, b.Place),
	)
}

// trueFirst sorts true before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	default:
		return 1
	}
}

func names(cands []Candidate, pass func(Candidate) bool) string {
	var out []string
	for _, c := range cands {
		if pass(c) {
			out = append(out, c.Node)
		}
	}
	return strings.Join(out, ", ")
}
