package drill

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// measurement is what this node has observed of one service during a drill. A time is zero until its step has happened.
type measurement struct {
	drill    *drill
	conf     *config.Service
	from, to []string // the active nodes that simulate the failure, and the nodes that took over

	vacated []string // see vacatedNodes; nil unless the field `from` is

	detected, withdrawn, takenOver, returned time.Time

	served   map[port]bool // the ports at which a successor has served a client
	unproven string        // a port at which nothing has shown that a successor serves
	failing  outage        // the time in which clients have failed at a successor

	addresses addressReach // of a service without a VIP

	test       standbyTest
	failingFor time.Duration // for how long the clients had been failing when the test of the standbys ended

	unannounced outage
	sites       map[string]*siteReach // the sites from which path probes were answered
	needed      bool                  // no node outside the drill can serve, so the drill was aborted
	complete    bool                  // the service has returned to its original nodes, or will not return
	notReturned string                // why the service has not returned
}

// siteReach is the reachability of a service from the nodes of one site.
type siteReach struct {
	probed      map[string][]netip.Prefix // by node, the VIPs that have answered; a firewall may drop the probes of the other VIPs
	reached     time.Time                 // since when the probes arrive at nodes outside the drill
	answeredBy  string
	unreachable outage

	// These fields keep their last values from the time in which the standbys were being tested.
	servedBy []string      // the nodes outside the drill that the path probes reach
	lostFor  time.Duration // for how long some probes have been lost
	lostPort string        // the port whose service probes are lost, if the path probes arrive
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

// current returns for how long the condition has held without a break.
func (o *outage) current(now time.Time) time.Duration {
	if o.since.IsZero() {
		return 0
	}
	return now.Sub(o.since)
}

// track records whether the service is down, and reports whether the current outage has lasted for the limit. A drain of the whole
// service is not an outage.
func (o *outage) track(s *view.Service, down bool, limit time.Duration) bool {
	o.longest = o.longestAt(s.Now)
	s.TrackSince(&o.since, down && !s.DrainedEverywhere())
	return s.Elapsed(o.since, limit)
}

func newMeasurement(d *drill, s *view.Service) *measurement {
	m := &measurement{drill: d, conf: s.Model.Conf, sites: map[string]*siteReach{}, served: map[port]bool{}}
	m.test = newStandbyTest(&d.spec, s.Name)
	for _, node := range s.Model.Conf.Order {
		state := s.Reported(node)
		active := state.Announcing && state.Handover == cluster.HandoverNone
		displaced := state.Displaced && state.Code == services.CodeDrill // The node failed before this node heard of the drill.
		if d.spec.fails(node, s.Name) && (active || displaced) {
			m.from = append(m.from, node)
		}
	}
	if m.from == nil {
		m.vacated = vacatedNodes(d, s)
		m.test.isPlanned = m.test.isPlanned || m.vacated != nil // The active node stays, so no standby is tested.
	}
	m.learnProbedVIPs(s)
	return m
}

// losers returns the nodes that the drill takes clients from.
func (m *measurement) losers() []string { return slices.Concat(m.from, m.vacated) }

// failsNow reports whether this node simulates its failure at this moment. If the drill fails a standby too, that standby fails before the
// active nodes and recovers after them. Otherwise the service would briefly move to that standby.
func (m *measurement) failsNow(s *view.Service) bool {
	d := m.drill
	if slices.Contains(m.from, s.Node.Self()) {
		return d.ended.IsZero() && s.Elapsed(d.began, 0)
	}
	stillFailed := func(node string) bool { return s.PeerState(node).Code == services.CodeDrill }
	awaitsActive := !m.needed && slices.ContainsFunc(m.from, stillFailed) && s.Within(d.ended, timing.DrillClockTolerance)
	return d.ended.IsZero() || awaitsActive
}

func (m *measurement) learnProbedVIPs(s *view.Service) {
	for _, n := range s.Node.Model.Nodes {
		for _, path := range s.Reported(n.Name).Paths {
			if len(path.Nodes) == 0 {
				continue
			}
			if m.sites[n.Site] == nil {
				m.sites[n.Site] = &siteReach{probed: map[string][]netip.Prefix{}}
			}
			if probed := m.sites[n.Site].probed; !slices.Contains(probed[n.Name], path.VIP) {
				probed[n.Name] = append(probed[n.Name], path.VIP)
			}
		}
	}
}

// update takes the measurements after an election. If an outage has lasted for the recovery time objective (RTO), the result describes that
// outage. Otherwise the result is "".
func (m *measurement) update(s *view.Service, plan *services.Decision, cover dns.Cover) (overdue string) {
	d := m.drill
	if m.complete || !s.Elapsed(d.began, 0) {
		return ""
	}
	if d.ended.IsZero() {
		m.measureFailover(s, plan, cover)
	}
	isTesting := m.observeStandbys(s, plan)
	noRoute := len(s.Exporters()) == 0 && !d.spec.covered(cover, s.Node, s.Model.Conf)
	if m.unannounced.track(s, noRoute, d.spec.RTO) {
		overdue = "had no route"
	}
	evidence := gatherEvidence(s)
	clientsFail := m.observeClients(s, evidence)
	addressFails := m.observeAddresses(s, cover)
	if m.failing.track(s, clientsFail || addressFails, d.spec.RTO) && overdue == "" {
		overdue = "failed its clients"
	}
	if d.ended.IsZero() {
		m.unproven = m.firstUnprovenPort(s, evidence)
	}
	if isTesting {
		m.failingFor = m.failing.current(s.Now)
	}
	m.learnProbedVIPs(s)
	for _, name := range slices.Sorted(maps.Keys(m.sites)) {
		site := m.sites[name]
		if site.unreachable.track(s, m.measureSite(s, site, isTesting), d.spec.RTO) && overdue == "" {
			overdue = "was unreachable"
			if name != "" {
				overdue += " from site " + name
			}
		}
		if isTesting {
			site.lostFor = site.unreachable.current(s.Now)
		}
	}
	if !d.ended.IsZero() {
		m.measureReturn(s, plan)
	}
	return overdue
}

func (m *measurement) measureFailover(s *view.Service, plan *services.Decision, cover dns.Cover) {
	drilled := &m.drill.spec
	detected := true
	withdrawn := true
	for _, node := range m.losers() {
		state := s.Reported(node)
		detected = detected && state.Fitness <= services.Out
		withdrawn = withdrawn && !state.Announcing && state.Left == ""
	}
	s.TrackSince(&m.detected, detected || !m.detected.IsZero())
	s.TrackSince(&m.withdrawn, withdrawn || !m.withdrawn.IsZero())
	successors := m.exportersOutsideDrill(s)
	covered := false
	if len(successors) == 0 && !drilled.hasSurvivor(plan) {
		successors, covered = cover.Successors(s.Model.Conf, drilled.sites(s.Node)...)
	}
	if detected && (covered || len(successors) > 0) && m.takenOver.IsZero() {
		m.takenOver = s.Now
		m.to = successors
	}
}

// readProbes returns the nodes that answer a site's probes, in order. The result `lost` means that the probes of some VIP are lost, and
// that no served client shows the loss to be harmless. lostPort names a port that fails although its VIP is reached.
func (m *measurement) readProbes(s *view.Service, site *siteReach) (answering []string, lost bool, lostPort string) {
	// A result that names a node that has withdrawn is stale: the loss has not been noticed yet.
	announces := func(node string) bool { return s.Reported(node).Announcing }
	for node, vips := range site.probed {
		state := s.Reported(node)
		if state.Fitness == services.Unknown || state.Code == services.CodeNoRouter { // the node itself is down or has no uplink
			continue
		}
		for _, vip := range s.VIPs() {
			if path, _ := state.PathTo(vip); slices.Contains(vips, vip) {
				answering = append(answering, path.Nodes...)
				arrives := slices.ContainsFunc(path.Nodes, announces) || (len(path.Nodes) == 0 && path.Service.Answered())
				portFails := path.Service == cluster.ServiceLost && !m.isContradicted(&path)
				lost = lost || !arrives || portFails
				if arrives && portFails && path.Port != 0 {
					lostPort = fmt.Sprintf("port %d of %s", path.Port, vip)
				}
			}
		}
	}
	slices.Sort(answering)
	return slices.Compact(answering), lost, lostPort
}

// measureSite records who serves a site, and reports whether the site's probes are lost.
func (m *measurement) measureSite(s *view.Service, site *siteReach, isTesting bool) bool {
	victim := func(node string) bool { return m.drill.spec.fails(node, s.Name) }
	answering, lost, lostPort := m.readProbes(s, site)
	recovered := len(answering) > 0 && !lost && !slices.ContainsFunc(answering, victim)
	if isTesting {
		site.lostPort = lostPort
		if len(answering) > 0 && !slices.ContainsFunc(answering, victim) {
			site.servedBy = answering
		}
	}
	// If another node has replaced the planned standby, or the reverse, measure again when the site first reached the new node.
	isReplaced := isTesting && m.test.isStandIn(site.answeredBy) != slices.ContainsFunc(answering, m.test.isStandIn)
	if recovered && (site.reached.IsZero() || isReplaced) && m.drill.ended.IsZero() {
		site.reached = s.Now
		site.answeredBy = answering[max(0, slices.IndexFunc(answering, m.test.isStandIn))]
	}
	return lost
}

// measureReturn ends the measurement of a service when the nodes that simulated the failure are active again and the handover is over, or
// when those nodes will not become active again.
func (m *measurement) measureReturn(s *view.Service, plan *services.Decision) {
	m.notReturned = "the handover was not complete in time"
	for _, node := range m.from {
		switch c := plan.Candidate(node); {
		case c.Drilled(), c.Chosen && !s.Reported(node).IsExported():
			return
		case !c.Chosen:
			m.notReturned = node + ": " + c.Reason.Evidence
			// The node's route may still be converging, or the node may depend on another drilled node that recovers a moment later.
			if c.Fitness != services.Stuck && s.Elapsed(m.drill.ended, timing.DrillClockTolerance) {
				m.finish(s.Now)
			}
			return
		}
	}
	if slices.ContainsFunc(m.vacated, func(node string) bool { return s.Reported(node).Fitness < services.Trial }) {
		return
	}
	handingOver := func(c services.Candidate) bool {
		return c.Drilled() || (!c.Chosen && (c.Holds || s.Reported(c.Node).Left != ""))
	}
	if m.from == nil || !slices.ContainsFunc(plan.Candidates, handingOver) {
		m.returned = s.Now
		m.notReturned = ""
		m.finish(s.Now)
	}
}

func (m *measurement) finish(now time.Time) {
	m.complete = true
	m.unannounced = outage{longest: m.unannounced.longestAt(now)}
	m.failing = outage{longest: m.failing.longestAt(now)}
	for _, site := range m.sites {
		site.unreachable = outage{longest: site.unreachable.longestAt(now)}
	}
}
