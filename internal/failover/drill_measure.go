package failover

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// drilledService is what this node has observed of one service during a drill. A time is zero until its step has happened.
type drilledService struct {
	from, to []string // the victims that were active, and the nodes that took over

	detected, withdrawn, takenOver, returned time.Time

	unannounced outage
	sites       map[string]*drilledSite // those from which path probes were answered
	needed      bool                    // only victims can serve it
	complete    bool                    // it has returned, or will not
	notReturned string                  // why not
}

// drilledSite is the reachability of a service from the nodes of one site.
type drilledSite struct {
	probed      map[string][]netip.Prefix // by node, the VIPs that have answered; a firewall may drop the others' probes
	reached     time.Time                 // since when the probes arrive at nodes outside the drill
	answeredBy  string
	unreachable outage
}

// outage measures the longest period for which a condition held.
type outage struct {
	since   time.Time
	longest time.Duration
}

func (o *outage) longestAt(now time.Time) time.Duration {
	if o.since.IsZero() {
		return o.longest
	}
	return max(o.longest, now.Sub(o.since))
}

// reportedState returns what a node publishes about a service; the zero value if it is down.
func (e *Engine) reportedState(s *service, node string) cluster.ServiceState {
	if node == e.node.Self() {
		return e.node.Published.Services[s.name]
	}
	return s.view.PeerState(node)
}

// exporters returns the live nodes, including this one, whose route a router has.
func (e *Engine) exporters(s *service) []string {
	var nodes []string
	for _, n := range e.node.Model.Nodes {
		if e.reportedState(s, n.Name).Out() {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}

func (e *Engine) newDrilledService(s *service) *drilledService {
	m := &drilledService{sites: map[string]*drilledSite{}}
	for _, node := range s.Model.Conf.Order {
		state := e.reportedState(s, node)
		active := state.Announcing && state.Handover == cluster.HandoverNone
		displaced := state.Displaced && state.Code == services.CodeDrill // the intent came late
		if e.drill.spec.fails(node, s.name) && (active || displaced) {
			m.from = append(m.from, node)
		}
	}
	e.learnProbedVIPs(s, m)
	return m
}

func (e *Engine) learnProbedVIPs(s *service, m *drilledService) {
	for _, n := range e.node.Model.Nodes {
		for _, path := range e.reportedState(s, n.Name).Paths {
			if len(path.Nodes) == 0 {
				continue
			}
			if m.sites[n.Site] == nil {
				m.sites[n.Site] = &drilledSite{probed: map[string][]netip.Prefix{}}
			}
			if probed := m.sites[n.Site].probed; !slices.Contains(probed[n.Name], path.VIP) {
				probed[n.Name] = append(probed[n.Name], path.VIP)
			}
		}
	}
}

// measureDrill runs after each election of a service.
func (e *Engine) measureDrill(s *service) {
	m := e.drilled(s)
	if m == nil || m.complete || !s.view.Elapsed(e.drill.began, 0) {
		return
	}
	if e.drill.ended.IsZero() {
		e.measureFailover(s, m)
	}
	e.trackOutage(s, &m.unannounced, len(e.exporters(s)) == 0 && !e.coveredByDNS(&e.drill.spec, s), "had no route")
	e.learnProbedVIPs(s, m)
	for _, name := range slices.Sorted(maps.Keys(m.sites)) {
		e.measureSite(s, name, m.sites[name])
	}
	if !e.drill.ended.IsZero() {
		e.measureReturn(s, m)
	}
}

func (e *Engine) markFirst(at *time.Time, happened bool) {
	if happened && at.IsZero() {
		*at = e.node.Now
	}
}

func (e *Engine) measureFailover(s *service, m *drilledService) {
	detected, withdrawn := true, true
	for _, node := range m.from {
		state := e.reportedState(s, node)
		detected = detected && state.Fitness <= services.Out
		withdrawn = withdrawn && !state.Announcing && state.Left == ""
	}
	e.markFirst(&m.detected, detected)
	e.markFirst(&m.withdrawn, withdrawn)
	successors := slices.DeleteFunc(e.exporters(s), func(node string) bool { return e.drill.spec.fails(node, s.name) })
	covered := false
	if len(successors) == 0 && !hasSurvivor(&e.drill.spec, &s.Plan) {
		successors, covered = e.dnsSuccessors(&e.drill.spec, s)
	}
	if detected && (covered || len(successors) > 0) && m.takenOver.IsZero() {
		m.takenOver, m.to = e.node.Now, successors
	}
}

func (e *Engine) measureSite(s *service, name string, site *drilledSite) {
	// A result that names a node that has withdrawn is stale: the loss has not been noticed yet.
	announces := func(node string) bool { return e.reportedState(s, node).Announcing }
	victim := func(node string) bool { return e.drill.spec.fails(node, s.name) }
	var answering []string
	lost := false
	for node, vips := range site.probed {
		state := e.reportedState(s, node)
		if state.Fitness == services.Unknown || state.Code == services.CodeNoRouter { // the node itself is down or has no uplink
			continue
		}
		for _, vip := range s.Model.Conf.VIPs {
			if path, _ := state.PathTo(vip); slices.Contains(vips, vip) {
				answering = append(answering, path.Nodes...)
				lost = lost || !slices.ContainsFunc(path.Nodes, announces)
			}
		}
	}
	recovered := len(answering) > 0 && !lost && !slices.ContainsFunc(answering, victim)
	if recovered && site.reached.IsZero() && e.drill.ended.IsZero() {
		site.reached, site.answeredBy = e.node.Now, slices.Min(answering)
	}
	symptom := "was unreachable"
	if name != "" {
		symptom += " from site " + name
	}
	e.trackOutage(s, &site.unreachable, lost, symptom)
}

// trackOutage updates an outage. A victim aborts the drill once it has lasted for the RTO.
func (e *Engine) trackOutage(s *service, o *outage, down bool, symptom string) {
	o.longest = o.longestAt(e.node.Now)
	e.node.TrackSince(&o.since, down && !s.view.DrainedEverywhere())
	if rto := e.drill.spec.RTO; e.drill.ended.IsZero() && e.isDrillVictim(s) && s.view.Elapsed(o.since, rto) {
		e.abortDrill(fmt.Sprintf("%s %s for longer than the RTO of %s", s.name, symptom, rto))
	}
}

// measureReturn completes a service when its victims are active again and the handover is over, or when they will not be.
func (e *Engine) measureReturn(s *service, m *drilledService) {
	m.notReturned = "the handover was not complete in time"
	for _, node := range m.from {
		switch c := candidateOf(&s.Plan, node); {
		case c.Drilled(), c.Chosen && !e.reportedState(s, node).Out():
			return
		case !c.Chosen:
			m.notReturned = node + ": " + c.Reason.Evidence
			// Its route may still be converging, or it may depend on a victim that recovers a moment later.
			if c.Fitness != services.Stuck && s.view.Elapsed(e.drill.ended, timing.DrillClockTolerance) {
				e.completeDrilledService(m)
			}
			return
		}
	}
	handingOver := func(c services.Candidate) bool {
		return c.Drilled() || !c.Chosen && (c.Holds || e.reportedState(s, c.Node).Left != "")
	}
	if m.from == nil || !slices.ContainsFunc(s.Plan.Candidates, handingOver) {
		m.returned, m.notReturned = e.node.Now, ""
		e.completeDrilledService(m)
	}
}

func (e *Engine) completeDrilledService(m *drilledService) {
	m.complete = true
	e.drill.pending--
	m.unannounced = outage{longest: m.unannounced.longestAt(e.node.Now)}
	for _, site := range m.sites {
		site.unreachable = outage{longest: site.unreachable.longestAt(e.node.Now)}
	}
}
