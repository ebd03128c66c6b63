package drill

import (
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/override"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

const (
	maxWhy      = 1024 // bytes
	maxUntested = 8    // how many untested standbys are named in an error, or in a drill that is too large to gossip
)

// Planner has a copy of the engine's state, so that a drill can be planned outside the event loop.
type Planner struct {
	Node     view.Node // the field Published is empty, because the engine goes on changing the original
	Ready    bool
	Running  string // the subject of the drill in progress
	Inputs   services.Inputs
	Services map[string]*Subject
	Cover    dns.Cover
	History  []Record // the finished drills, oldest first
}

// Subject is what a Planner knows about one service.
type Subject struct {
	Conf      *config.Service
	Plan      services.Decision
	Reachable bool // a router has a route, and no node's path probes are lost
	Steered   bool // a DNS name requires the service
}

// Start returns the record that starts a drill when it is gossiped, and the drill's ID. It refuses a drill that would put clients at risk.
func (p *Planner) Start(r control.DrillRequest) (intent cluster.Intent, id string, err error) {
	if err := validate(r); err != nil {
		return intent, "", err
	}
	var s *spec
	switch r.Subject {
	case control.DrillNext:
		s, err = p.planNext()
	case control.DrillRetry:
		s, err = p.planRetry()
	default:
		s, err = p.planSubject(r.Subject)
	}
	if err != nil {
		return intent, "", err
	}
	s.ID = p.Node.Now.UTC().Format("20060102-150405.000-") + p.Node.Self()
	s.RTO = time.Duration(r.RTO)
	length := timing.DrillLead + time.Duration(r.For)
	if intent = s.intent(r.Who, r.Why, length); len(intent.Data) > cluster.MaxIntentData {
		// The record is too large to gossip, so leave out the predicted successors. The nodes that take over first then count as the standbys.
		s.Successors = nil
		s.Untested = s.Untested[:min(len(s.Untested), maxUntested)]
		intent = s.intent(r.Who, r.Why, length)
	}
	if len(intent.Data) > cluster.MaxIntentData {
		return intent, "", override.Refuse("%s has too many services for one drill; drill a node, a site or a smaller group", s.Subject)
	}
	return intent, s.ID, nil
}

// planSubject plans the drill of a service, a group, a node or a site.
func (p *Planner) planSubject(subject string) (*spec, error) {
	failures, err := p.failures(services.ParseSubject(subject))
	if err != nil {
		return nil, err
	}
	if err := p.requireCalmCluster(); err != nil {
		return nil, err
	}
	return p.plan(subject, failures)
}

// plan returns the drill that injects the failures, with the nodes that are to take over.
func (p *Planner) plan(subject string, failures []services.Failure) (*spec, error) {
	s := &spec{Subject: subject, Victims: p.victimsOf(failures), Successors: map[string]successors{}}
	effects := services.Predict(p.Inputs, nil, failures...).Services
	if err := p.requireTakeover(s, effects); err != nil {
		return nil, err
	}
	for _, effect := range effects {
		if !slices.ContainsFunc(effect.Before, func(node string) bool { return s.fails(node, effect.Service) }) {
			continue
		}
		isPerSite := func(service services.Service) bool { return service.Name == effect.Service && service.PerSite }
		next := successors{PerSite: slices.ContainsFunc(p.Inputs.Services, isPerSite)}
		for _, node := range effect.After {
			if slices.Contains(effect.Before, node) {
				next.Staying = append(next.Staying, node)
			} else {
				next.Standbys = append(next.Standbys, node)
			}
		}
		s.Successors[effect.Service] = next
	}
	return s, nil
}

// Stop returns the record that ends the running drill when it is gossiped, and the drill's ID. If the argument `id` is not empty, it must
// be the ID of the running drill.
func (p *Planner) Stop(id, who string) (cluster.Intent, string, error) {
	s, at := find(p.Node.Cluster.Intents)
	if at < 0 || s.End != "" {
		return cluster.Intent{}, "", override.Refuse("no drill is running")
	}
	if id != "" && id != s.ID {
		return cluster.Intent{}, "", override.Refuse("the running drill is %s, not %q", s.ID, id)
	}
	return s.endIntent(who, "stopped by "+who+" on "+p.Node.Self()), s.ID, nil
}

func validate(r control.DrillRequest) error {
	length := time.Duration(r.For)
	rto := time.Duration(r.RTO)
	switch {
	case length < timing.MinDrill || length > timing.MaxDrill:
		return override.Refuse("--for %s: a drill lasts between 1s and 24h", length)
	case rto <= 0 || rto > timing.MaxDrill:
		return override.Refuse("--rto %s: must be positive and at most 24h, such as 10s", rto)
	case strings.TrimSpace(r.Why) == "" || len(r.Why) > maxWhy:
		return override.Refuse("--why: give a reason of 1 to %d bytes, for the journal", maxWhy)
	}
	return nil
}

// victimNodes returns the nodes on which a drill fails a service. That is the node that the subject names, or else the
// best active node. In a drill of the service's colocated group, it is every candidate in that node's site.
func victimNodes(d *services.Decision, subject services.Subject) []string {
	if subject.OnNode {
		return []string{subject.Node}
	}
	best := slices.IndexFunc(d.Candidates, func(c services.Candidate) bool { return c.Chosen })
	if best < 0 {
		return nil
	}
	wholeSite := d.Placement != nil && subject == services.Subject{Kind: services.SubjectGroup, Name: d.Placement.Group}
	var nodes []string
	for i, c := range d.Candidates {
		if i == best || (wholeSite && c.Site == d.Candidates[best].Site) {
			nodes = append(nodes, c.Node)
		}
	}
	return nodes
}

func (p *Planner) victimsOf(failures []services.Failure) map[string][]string {
	victims := map[string][]string{}
	for _, f := range failures {
		for _, n := range p.Node.Model.Nodes {
			switch {
			case f.Kind == "node" && f.Name == n.Name, f.Kind == "site" && f.Name == n.Site:
				victims[n.Name] = nil
			case f.Node == n.Name:
				victims[n.Name] = append(victims[n.Name], f.Name)
			}
		}
	}
	return victims
}

// failures returns the failures to simulate for a drill's subject, such as `node:a1` or `service:web`.
func (p *Planner) failures(subject services.Subject) ([]services.Failure, error) {
	var failures []services.Failure
	switch subject.Kind {
	case services.SubjectNode:
		failures = []services.Failure{{Kind: "node", Name: subject.Name}}
	case services.SubjectSite:
		failures = siteFailures(p.Node.Config(), subject.Name)
	case services.SubjectService, services.SubjectGroup:
		for _, member := range override.Services(p.Node.Model, subject) {
			for _, victim := range victimNodes(&p.Services[member].Plan, subject) {
				failures = append(failures, services.Failure{Kind: "service", Name: member, Node: victim})
			}
		}
	default:
		return nil, override.Refuse("%q is none of service:NAME[@NODE], group:NAME, node:NAME and site:NAME", subject)
	}
	return failures, override.Require(p.Node.Model, subject)
}

// requireCalmCluster refuses a drill unless this node is synchronised, and there is no other drill, no freeze and no outage.
func (p *Planner) requireCalmCluster() error {
	members := &p.Node.Cluster
	if !p.Ready || !p.Node.Settled() || members.Refusal() != "" {
		return override.Refuse("%s is not synchronised with the other nodes; see rhid status", p.Node.Self())
	}
	if p.Running != "" {
		return override.Refuse("the drill of %s is in progress; wait for its report, or end it with rhid drill stop", p.Running)
	}
	if slices.ContainsFunc(p.Node.Overrides, func(i services.Intent) bool { return i.Kind == services.Freeze }) {
		return override.Refuse("the cluster is frozen; run rhid unfreeze first")
	}
	for peer := range p.Node.Peers {
		drains := func(i services.Intent) bool {
			return i.Kind == services.Drain && i.Service == "" && (i.Node == peer.Name || (i.Site == peer.Site && i.Site != ""))
		}
		if peer.Liveness == cluster.Dead && !slices.ContainsFunc(p.Node.Overrides, drains) {
			return override.Refuse("there is an outage: node %s is down; repair or drain it first", peer.Name)
		}
	}
	for _, each := range p.Inputs.Services {
		if s := p.Services[each.Name]; (s.Plan.Everywhere || !s.Reachable) && s.Plan.Wanted > 0 {
			return override.Refuse("there is an outage: %s is down or unreachable; see rhid explain %s", each.Name, each.Name)
		}
	}
	return nil
}

// requireTakeover checks the effects of the failures, as `rhid plan` predicts them. Each affected service needs a healthy node that is not
// drained.
func (p *Planner) requireTakeover(planned *spec, effects []services.Effect) error {
	moves := false
	for _, effect := range effects {
		name := effect.Service
		s := p.Services[effect.Service]
		isVictim := func(node string) bool { return planned.fails(node, name) }
		losesDNSSite := s.Steered && planned.takesWholeSite(&s.Plan)
		switch {
		case s.Plan.Shift != nil && planned.affects(s.Conf): // The failure would cancel the shift for good.
			return override.Refuse("the traffic of %s is being shifted; wait, or run rhid switch %s --auto", name, name)
		case !slices.ContainsFunc(effect.Before, isVictim) && !losesDNSSite: // The drill does not move this service.
		case effect.NoQuorum:
			return override.Refuse("no node would take %s over: the others have no quorum without %s", name, planned.Subject)
		case (effect.Lost || !planned.hasSurvivor(&s.Plan)) && !planned.covered(p.Cover, &p.Node, s.Conf):
			return override.Refuse("no node would take %s over; see rhid explain %s", name, name)
		default:
			moves = true
		}
	}
	if !moves {
		return override.Refuse("%s announces nothing, so there is no takeover to test", planned.Subject)
	}
	return nil
}
