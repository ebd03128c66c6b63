package services

import (
	"fmt"
	"maps"
	"slices"
)

// Failure is a simulated failure of a node, a site, a group, or a service on one node.
type Failure struct {
	Kind string // node, site, service or group
	Name string
	Node string // required for a service, optional for a group
}

// ParseFailure parses node:NAME, site:NAME, service:NAME@NODE or group:NAME[@NODE], and validates the names against in.
func ParseFailure(text string, in Inputs) (Failure, error) {
	subject := ParseSubject(text)
	f := Failure{Kind: string(subject.Kind), Name: subject.Name, Node: subject.Node}
	hasNode := func(name string) bool {
		return slices.ContainsFunc(in.Nodes, func(n Node) bool { return n.Name == name })
	}
	var exists bool
	switch subject.Kind {
	case SubjectNode:
		exists = hasNode(f.Name)
	case SubjectSite:
		exists = f.Name != "" && slices.ContainsFunc(in.Nodes, func(n Node) bool { return n.Site == f.Name })
	case SubjectGroup:
		exists = slices.ContainsFunc(in.Services, func(s Service) bool { return s.inGroup(f.Name) })
		if exists && subject.OnNode && !hasNode(f.Node) {
			return f, fmt.Errorf("%q: there is no node %q; write group:NAME or group:NAME@NODE", text, f.Node)
		}
	case SubjectService:
		if !hasNode(f.Node) {
			return f, fmt.Errorf("%q: there is no node %q; write service:NAME@NODE", text, f.Node)
		}
		exists = slices.ContainsFunc(in.Services, func(s Service) bool { return s.Is(f.Name) })
	default:
		return Failure{}, fmt.Errorf("%q is none of node:NAME, site:NAME, group:NAME and service:NAME@NODE", text)
	}
	if !exists {
		return f, fmt.Errorf("%q: there is no such %s", text, f.Kind)
	}
	return f, nil
}

// Simulate simulates the failures and returns the resulting steady state.
func Simulate(in Inputs, failures ...Failure) Inputs {
	out := SteadyState(in)
	for _, f := range failures {
		if f.Kind == "group" {
			out.failGroup(f)
		}
		for _, n := range in.Nodes {
			v := out.Views[n.Name]
			switch {
			case f.Kind == "node" && f.Name == n.Name, f.Kind == "site" && f.Name == n.Site:
				v.Alive = false
				v.Lost = false
			case f.Kind == "service" && f.Node == n.Name:
				failService(v.Services, in.Services, f.Name)
			}
			out.Views[n.Name] = v
		}
	}
	out.endCutOffs()
	out.promoteReplicas()
	return SteadyState(out)
}

const simulatedFailure = "simulated failure"

// promoteReplicas lets the first remaining node pass the check of an exclusive service that has lost its active node.
func (in Inputs) promoteReplicas() {
	for _, s := range in.Services {
		passes := func(node string) bool { return in.Views[node].Alive && in.Views[node].Services[s.Name].Fitness > Out }
		replica := slices.IndexFunc(s.Order, func(node string) bool {
			state := in.Views[node].Services[s.Name]
			return in.Views[node].Alive && state.Code == CodeCheckDown && state.Evidence != simulatedFailure
		})
		if s.Exclusive && replica >= 0 && !slices.ContainsFunc(s.Order, passes) {
			in.Views[s.Order[replica]].Services[s.Name] = State{Fitness: Ready}
		}
	}
}

// failService marks a service, or all its parts, as down in states.
func failService(states map[string]State, all []Service, name string) {
	for _, s := range all {
		if s.Is(name) {
			st := states[s.Name]
			st.Fitness = Out
			st.Reason = Reason{Code: CodeCheckDown, Evidence: simulatedFailure}
			states[s.Name] = st
		}
	}
}

// SteadyState returns a copy of in at steady state, with all handovers complete.
func SteadyState(in Inputs) Inputs {
	out := in
	out.Views = make(map[string]View, len(in.Views))
	for name, v := range in.Views {
		v.Lost = false
		v.Services = maps.Clone(v.Services)
		for service, state := range v.Services {
			state.JustFailed = false
			v.Services[service] = state
		}
		out.Views[name] = v
	}
	for range len(in.Nodes) + 1 {
		out.demoteMinorityStandbys()
		if !out.applyPlan(Decide(out)) {
			break
		}
	}
	return out
}

// applyPlan updates the views to match p, and reports whether anything changed. With all_down keep, a
// service that no node can serve stays on its last active node.
func (in Inputs) applyPlan(p Plan) bool {
	changed := false
	for i, d := range p.Decisions {
		last := ""
		if d.Everywhere && in.Services[i].KeepDown {
			last = in.lastResort(&in.Services[i], d.Candidates)
		}
		newest := newestTerm(d.Candidates)
		for _, c := range d.Candidates {
			if c.keepsBackupRoute() {
				continue
			}
			st := c.state
			elected := c.Chosen && !in.barredByQuorum(&in.Services[i], &c)
			announces := elected || c.Node == last
			if announces && !st.Announcing {
				newest++
				st.Term = newest
			}
			routeChanges := announces && (st.Rank != c.Rank || st.Retrying)
			if st.Announcing != announces || routeChanges {
				changed = true
			}
			if announces { // A simulated attempt to advertise always succeeds.
				st.Unproven = false
				st.Retrying = false
			}
			st.Announcing = announces
			st.Exported = announces
			st.Converged = announces
			st.Rank = c.Rank
			if services := in.Views[c.Node].Services; services != nil {
				services[d.Service] = st
			}
		}
	}
	return changed
}

func newestTerm(candidates []Candidate) uint64 {
	var newest uint64
	for _, c := range candidates {
		newest = max(newest, c.state.Term)
	}
	return newest
}

// Defers reports that failover is deferred: an elected node's heartbeat is lost, but the routers still have its route.
func (d Decision) Defers() bool {
	return slices.ContainsFunc(d.Candidates, func(c Candidate) bool { return c.Chosen && !c.Alive })
}

// ElectedNodes returns the elected nodes, best first.
func ElectedNodes(d Decision) []string {
	out := []string{}
	for _, c := range d.Candidates {
		if c.Chosen {
			out = append(out, c.Node)
		}
	}
	return out
}

// Effect is the predicted impact of failures on one service.
type Effect struct {
	Service string   `json:"service"`
	Before  []string `json:"before"` // active nodes, best first
	After   []string `json:"after"`
	Moves   bool     `json:"moves"`
	Lost    bool     `json:"lost"`      // no node is left to announce it
	Removed bool     `json:"removed"`   // by a reload: it is no longer configured
	OneSite bool     `json:"last_site"` // the usable nodes shrink from several sites to one

	NoQuorum bool `json:"no_quorum,omitempty"` // a standby could serve it, but partition: quorum forbids the takeover

	Recovery *Recovery `json:"recovery,omitempty"` // the estimated outage of a service that moves; set by callers with the configuration

	// LacksPorts means that the service moves and lists no port, so those bounds of [NetworkOutages] that need service probes do not hold.
	LacksPorts bool `json:"lacks_ports,omitempty"`
	// InOneSite means that the service moves, and that all its nodes are in one site. No move then cures a fault of that site or its routers.
	InOneSite bool `json:"in_one_site,omitempty"`

	Blocked []string `json:"blocked,omitempty"` // a sentence for each node of After that standby probes have found blocked
	NoRoom  []string `json:"no_room,omitempty"` // a sentence for each limit of HAProxy that the moves would reach

	// ResetByDrain has, for each node, the established connections that the move would reset even if it were planned.
	ResetByDrain map[string]int `json:"reset_by_drain,omitempty"`
}

// Outlook is the predicted impact of failures on all services.
type Outlook struct {
	Fail     []string `json:"fail"`
	Services []Effect `json:"services"`
	Full     []string `json:"over_capacity"` // nodes that would announce more than their capacity

	Groups  []Placement `json:"groups,omitempty"`  // where the colocated groups would be
	Changes []string    `json:"changes,omitempty"` // one sentence per local session, check or VIP that a reload changes
	Changed []Change    `json:"changed,omitempty"` // Changes as fields, without Failing

	Removals []string `json:"removals,omitempty"` // what a reload takes from clients, such as "service web"

	// Failing has one sentence for each service whose health check would fail on this node after a reload.
	// It is nil if the checks were not tried.
	Failing []string `json:"failing,omitzero"`

	Names []NameEffect `json:"names,omitempty"` // filled in by callers that steer DNS names

	// Network is nil unless a service with a VIP moves.
	Network *NetworkOutages `json:"network,omitempty"`
}

// NetworkOutages are the longest waits of a client after one fault that only the probes notice, in milliseconds. They are all 0 if path
// probes are off.
type NetworkOutages struct {
	BlackHoleMS int64 `json:"black_hole_ms"` // also a refused route, lost flows or, with a second site, a lost site
	// StalledRouterMS is for a router or gateway that forwards nothing. It is 0 if no service that moves has nodes in a second site.
	StalledRouterMS int64 `json:"stalled_router_ms"`
	// IntermittentMS is for the gaps of a fault that comes and goes, a fault of a single port, and one at the last node of a site.
	IntermittentMS int64 `json:"intermittent_ms"`
}

// Predict compares the current plan with the plan after the failures.
func Predict(in Inputs, names []string, failures ...Failure) Outlook {
	return Compare(names, SteadyState(in), Simulate(in, failures...))
}

// Compare returns the differences between two steady states. names labels the causes, for Outlook.Fail.
func Compare(names []string, before, after Inputs) Outlook {
	out := Outlook{Fail: names, Services: []Effect{}, Full: []string{}}
	load := map[string]int{}
	futureByName := map[string]Decision{}
	current, _ := before.decideWithinQuorum()
	future, denied := after.decideWithinQuorum()
	for _, a := range future {
		futureByName[a.Service] = a
		out.addPlacement(a.Placement)
		for _, c := range a.Candidates {
			if c.Chosen && c.Place > 0 {
				load[c.Node]++
			}
		}
	}
	for _, b := range current {
		a, configured := futureByName[b.Service]
		e := Effect{Service: b.Service, Before: ElectedNodes(b), After: ElectedNodes(a), NoQuorum: denied[b.Service]}
		e.Moves = !slices.Equal(e.Before, e.After)
		e.Removed = !configured
		e.Lost = configured && len(e.Before) > 0 && len(e.After) == 0
		e.OneSite = len(sites(b)) > 1 && len(sites(a)) == 1
		out.Services = append(out.Services, e)
	}
	for _, n := range after.Nodes {
		if n.Capacity > 0 && load[n.Name] > n.Capacity {
			out.Full = append(out.Full, fmt.Sprintf("%s: %d of %d", n.Name, load[n.Name], n.Capacity))
		}
	}
	return out
}

// sites returns the sites that have a usable candidate.
func sites(d Decision) map[string]bool {
	out := map[string]bool{}
	for _, c := range d.Candidates {
		if c.Usable() {
			out[c.Site] = true
		}
	}
	return out
}

// AllHealthy returns inputs in which every node is healthy, for planning from a configuration alone.
func AllHealthy(nodes []Node, services []Service) Inputs {
	in := Inputs{Nodes: nodes, Services: services, Views: map[string]View{}, Certainty: Settled, Budget: -1}
	for _, n := range nodes {
		v := View{Alive: true, Services: map[string]State{}}
		for _, s := range services {
			v.Services[s.Name] = State{Fitness: Ready, Code: CodeHealthy, Evidence: "assumed healthy"}
		}
		in.Views[n.Name] = v
	}
	return in
}
