package failover

import (
	"slices"
	"strings"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/override"
	"rhid/internal/failover/timing"
	"rhid/services"
)

const maxDrillWhy = 1024 // bytes

// PlanDrill returns the intent that starts a drill, and its ID. It refuses a drill that would put clients at risk.
func (e *Engine) PlanDrill(r control.DrillRequest) (intent cluster.Intent, id string, err error) {
	if err := validateDrill(r); err != nil {
		return intent, "", err
	}
	failures, err := e.drillFailures(services.ParseSubject(r.Subject))
	if err != nil {
		return intent, "", err
	}
	if err := e.requireCalmCluster(); err != nil {
		return intent, "", err
	}
	spec := drillSpec{
		ID: e.node.Now.UTC().Format("20060102-150405.000-") + e.node.Self(), Subject: r.Subject,
		RTO: time.Duration(r.RTO), Victims: e.victimsOf(failures),
	}
	if err := e.requireTakeover(&spec, failures); err != nil {
		return intent, "", err
	}
	if intent = spec.intent(r.Who, r.Why, timing.DrillLead+time.Duration(r.For)); len(intent.Data) > cluster.MaxIntentData {
		return intent, "", override.Refuse("%s has too many services for one drill; drill a node, a site or a smaller group", r.Subject)
	}
	return intent, spec.ID, nil
}

// PlanDrillStop returns the intent that ends the running drill, and its ID. A non-empty id must match.
func (e *Engine) PlanDrillStop(id, who string) (cluster.Intent, string, error) {
	spec, at := findDrill(e.node.Cluster.Intents)
	if at < 0 || spec.End != "" {
		return cluster.Intent{}, "", override.Refuse("no drill is running")
	}
	if id != "" && id != spec.ID {
		return cluster.Intent{}, "", override.Refuse("the running drill is %s, not %q", spec.ID, id)
	}
	return spec.endIntent(who, "stopped by "+who+" on "+e.node.Self()), spec.ID, nil
}

func validateDrill(r control.DrillRequest) error {
	switch length, rto := time.Duration(r.For), time.Duration(r.RTO); {
	case length < timing.MinDrill || length > timing.MaxDrill:
		return override.Refuse("--for %s: a drill lasts between 1s and 24h", length)
	case rto <= 0 || rto > timing.MaxDrill:
		return override.Refuse("--rto %s: must be positive and at most 24h, such as 10s", rto)
	case strings.TrimSpace(r.Why) == "" || len(r.Why) > maxDrillWhy:
		return override.Refuse("--why: give a reason of 1 to %d bytes, for the journal", maxDrillWhy)
	}
	return nil
}

// victimNodes returns the subject's node, or else a service's best active node or, in a drill of its colocated group, that node's whole site.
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
		if i == best || wholeSite && c.Site == d.Candidates[best].Site {
			nodes = append(nodes, c.Node)
		}
	}
	return nodes
}

func (e *Engine) victimsOf(failures []services.Failure) map[string][]string {
	victims := map[string][]string{}
	for _, f := range failures {
		for _, n := range e.node.Model.Nodes {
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

func (e *Engine) requireCalmCluster() error {
	if !e.ready || !e.node.Settled() || e.node.Cluster.Refusal() != "" {
		return override.Refuse("%s is not synchronised with the other nodes; see rhid status", e.node.Self())
	}
	if old := e.node.Cluster.NodesLacking(cluster.CapabilityDrills); old != nil {
		return override.Refuse("the version of rhid on %s does not support drills; upgrade it first", strings.Join(old, ", "))
	}
	if d := e.drill; d != nil {
		return override.Refuse("the drill of %s is in progress; wait for its report, or end it with rhid drill stop", d.spec.Subject)
	}
	if slices.ContainsFunc(e.node.Cluster.Intents, func(i cluster.Intent) bool { return i.Kind == override.Freeze }) {
		return override.Refuse("the cluster is frozen; run rhid unfreeze first")
	}
	for n := range e.node.Peers {
		if n.Liveness == cluster.Dead && !e.isNodeDrained(n) {
			return override.Refuse("there is an outage: node %s is down; repair or drain it first", n.Name)
		}
	}
	for _, s := range e.ordered {
		down := s.Plan.Everywhere || len(e.exporters(s)) == 0 || !s.Unreachable.IsZero()
		if down && s.Plan.Wanted > 0 {
			return override.Refuse("there is an outage: %s is down or unreachable; see rhid explain %s", s.name, s.name)
		}
	}
	return nil
}

func (e *Engine) isNodeDrained(n *cluster.NodeView) bool {
	return slices.ContainsFunc(e.node.Cluster.Intents, func(i cluster.Intent) bool {
		return i.Kind == override.Drain && (i.Subject == "node:"+n.Name || i.Subject == "site:"+n.Site)
	})
}

// requireTakeover plans the failures as rhid plan does. Each affected service needs a healthy node that is not drained.
func (e *Engine) requireTakeover(spec *drillSpec, failures []services.Failure) error {
	moves := false
	for _, effect := range services.Foresee(e.Inputs(), nil, failures...).Services {
		if s := e.services[effect.Service]; s.Plan.Shift != nil && spec.affects(s) { // the failure would cancel it for good
			return override.Refuse("the traffic of %s is being shifted; wait, or run rhid switch %s --auto", s.name, s.name)
		}
		isVictim := func(node string) bool { return spec.fails(node, effect.Service) }
		if !slices.ContainsFunc(effect.Before, isVictim) && !e.services[effect.Service].losesDNSSite(spec) {
			continue
		}
		if effect.NoQuorum {
			return override.Refuse("no node would take %s over: the others have no quorum without %s", effect.Service, spec.Subject)
		}
		if s := e.services[effect.Service]; (effect.Lost || !hasSurvivor(spec, &s.Plan)) && !e.coveredByDNS(spec, s) {
			return override.Refuse("no node would take %s over; see rhid explain %s", effect.Service, effect.Service)
		}
		moves = true
	}
	if !moves {
		return override.Refuse("%s announces nothing, so there is no takeover to test", spec.Subject)
	}
	return nil
}

// drillFailures resolves a subject.
func (e *Engine) drillFailures(subject services.Subject) ([]services.Failure, error) {
	var failures []services.Failure
	switch subject.Kind {
	case services.SubjectNode:
		failures = []services.Failure{{Kind: "node", Name: subject.Name}}
	case services.SubjectSite:
		failures = e.siteFailures(subject.Name)
	case services.SubjectService, services.SubjectGroup:
		for _, member := range override.Services(e.node.Model, subject) {
			for _, victim := range victimNodes(&e.services[member].Plan, subject) {
				failures = append(failures, services.Failure{Kind: "service", Name: member, Node: victim})
			}
		}
	default:
		return nil, override.Refuse("%q is none of service:NAME[@NODE], group:NAME, node:NAME and site:NAME", subject)
	}
	return failures, override.Require(e.node.Model, subject)
}
