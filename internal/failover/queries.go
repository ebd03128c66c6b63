package failover

import (
	"maps"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/dns/steering"
	"rhid/internal/failover/drill"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/shift"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// The methods in this file change nothing.

// Status returns a copy of the engine's state. It reuses the capacity of the argument `buffer`.
func (e *Engine) Status(buffer []status.Service) status.Node {
	n := status.Node{
		Started: e.node.Started, Phase: e.shutdown.phase.String(), Model: e.node.Model, DriftSince: e.driftSince,
		Checks: e.checks.Status(), Links: maps.Clone(e.checks.Links()), Overload: e.checks.Overload(), Overruled: e.exports.Overruled(),
		WatchFault: e.watchFault, Services: slices.Grow(buffer[:0], len(e.ordered))[:len(e.ordered)],
	}
	n.Lines = e.unstableLines()
	if e.shutdown.phase == Running && !e.ready {
		n.Phase = "starting"
	}
	for i, s := range e.ordered {
		n.Services[i] = s.status(e.drills)
	}
	if !e.node.Clustered() {
		n.Alone = singleNodeView(&e.node, e.Overrides())
	}
	return n
}

// singleNodeView describes a node that is in no cluster as a cluster of one node, so that the status can show its drains. It returns nil if
// there is no drain.
func singleNodeView(node *view.Node, drains []cluster.Intent) *cluster.View {
	if len(drains) == 0 {
		return nil
	}
	state := node.Published
	conf := &node.Model.Self
	state.Services = maps.Clone(state.Services)
	self := cluster.NodeView{
		Name: conf.Name, Site: conf.Site, Address: conf.Address, Key: cluster.PublicKey(conf.PublicKey),
		Liveness: cluster.Alive, Since: node.Started, Synced: true, State: &state,
	}
	return &cluster.View{Self: conf.Name, Certainty: cluster.Single, Since: node.Started, Nodes: []cluster.NodeView{self}, Intents: drains}
}

// Service returns a copy of the state of a service that this node is a candidate for, or nil.
func (e *Engine) Service(name string) *status.Service {
	if s := e.services[name]; s != nil && !s.view.Remote {
		return new(s.status(e.drills))
	}
	return nil
}

// Phase returns whether the daemon is running, or how far its shutdown has come.
func (e *Engine) Phase() Phase { return e.shutdown.phase }

// StopDeadline returns when the daemon must have exited, or zero while it is running.
func (e *Engine) StopDeadline() time.Time { return e.shutdown.deadline }

// Overrides returns the operator overrides that the elections use.
func (e *Engine) Overrides() []cluster.Intent { return drill.Present(e.overrides.InForce(&e.node)) }

// NeedsForwarding reports whether connections depend on the tunnel and the forwarding rules that `keep_connections` has set up on this
// host.
func (e *Engine) NeedsForwarding() bool { return e.forwarding.Needed() }

// DNSReports returns the live nodes' reports as of the last Step, for steering.Plan. They are never modified.
func (e *Engine) DNSReports() steering.Reports { return e.dns.Reports() }

// DNSOtherClientData returns the live peers whose data about the client networks differs from this node's, and since when.
func (e *Engine) DNSOtherClientData() map[string]time.Time { return e.dns.OtherClientData() }

// CheckShift returns an error for a shift that cannot work now, and for any other command that has the options of a shift.
func (e *Engine) CheckShift(i control.Intent) error { return shift.Check(&e.node, i, e.Inputs) }

// DrillPlanner returns a copy of what is needed to start or stop a drill.
func (e *Engine) DrillPlanner() *drill.Planner {
	p := &drill.Planner{
		Node: e.node, Ready: e.ready, Running: e.drills.Running(), Inputs: e.Inputs(), Cover: e.dns.Cover(),
		Services: make(map[string]*drill.Subject, len(e.ordered)),
	}
	p.Node.Published = cluster.State{}
	for _, s := range e.ordered {
		reachable := len(s.view.Exporters()) > 0 && s.evidence.UnreachableSince.IsZero() && !p.Cover.HasUnreachableAddress(s.view.Model.Conf)
		p.Services[s.view.Name] = &drill.Subject{
			Conf: s.view.Model.Conf, Plan: s.last.Plan, Reachable: reachable, Steered: e.dns.Requires(s.view.Name),
		}
	}
	return p
}

// RunningDrill returns the measurements so far, or nil if no drill is in progress.
func (e *Engine) RunningDrill() *drill.Record { return e.drills.Report() }

// status assembles what the stages report about the service.
func (s *service) status(drills *drill.Runner) status.Service {
	out := status.Service{
		Model: s.view.Model, Remote: s.view.Remote, State: s.last.State, Plan: s.last.Plan, Act: s.last.Act, InDrill: drills.Affects(s.view.Name),
		Outcome: s.health.Outcome, Degraded: s.health.DegradedSince, GroupFaults: s.health.GroupFaults,
		Exported: s.export.Summary, Refusal: s.export.Refusal, Unreachable: s.evidence.UnreachableSince, Unshared: s.shift.UnsharedSince,
		Changed: s.alarms.Changed, GroupSplit: s.alarms.GroupSplit, Short: s.alarms.Short, Redundancy: s.alarms.Redundancy,
	}
	out.Downtime = s.downtime.Status()
	out.Downtime.IsKept = s.keepsDowntime()
	routeSince, routeWhy := s.route.Yielding()
	switch since, why := s.proxy.Yielding(); {
	case !out.Degraded.IsZero():
	case why != "":
		out.Degraded, out.Outcome.Detail = since, why
	case !routeSince.IsZero():
		out.Degraded, out.Outcome.Detail = routeSince, routeWhy
	}
	out.SteppedDownSince = s.alarms.SteppedDownSince
	out.UndoneSince = s.alarms.UndoneSince
	out.OtherProgramSince = s.alarms.OtherProgramSince
	out.ClaimedSince = s.alarms.ClaimedSince
	out.Claimant, _ = s.otherProgram.Claimant()
	out.ClientsSince = s.alarms.ClientsSince
	out.LANFaultAt = s.alarms.LANFaultAt
	out.PartialLoss = s.alarms.PartialLoss
	out.BehindProxy = s.alarms.BehindProxy
	out.NoActiveServersSince = s.alarms.NoActiveServersSince
	out.Tried = s.evidence.Tried().Places()
	out.NeverReached = s.evidence.NeverReached()
	out.PathFilter = s.evidence.PathFilter()
	_, out.SpotChecks = s.serving.Evidence()
	out.FilteredSince = s.alarms.FilteredSince
	out.RefusedSince = s.alarms.RefusedSince
	out.StillNeeded = s.alarms.StillNeeded
	out.StillNeededSince = s.alarms.StillNeededSince
	out.Connections, out.Chain = s.retention.Status()
	out.KeptBy = s.resets.KeptBy()
	return out
}

// unstableLines returns the lines whose latest series has had three gaps.
func (e *Engine) unstableLines() (lines []status.Line) {
	const gaps = 3
	for _, site := range slices.Sorted(maps.Keys(e.network.Lines)) {
		if line := e.network.Lines[site]; line.Gaps >= gaps {
			lines = append(lines, status.Line{Site: site, Since: line.FirstAt, Until: line.ReturnedAt.Add(timing.GapMemory)})
		}
	}
	return lines
}

// ForwardingSkips returns, for some TCP ports, the nodes in the last Effects.Chains to which that port's packets must not be forwarded.
// Unlike Effects.Chains, these exceptions are not stored across a restart.
func (e *Engine) ForwardingSkips() retention.Skips { return e.forwarding.Skips() }

// ForwardingIsAtRest reports whether no move is under way, and no connection depends on the tunnel by which `keep_connections` forwards
// packets between nodes.
func (e *Engine) ForwardingIsAtRest() bool { return e.forwarding.IsAtRest() }

// AwaitsConnectionAges reports whether a fail-back may depend on the ages of this host's connections. ConnectionsCounted must then come
// about once a second.
func (e *Engine) AwaitsConnectionAges() bool {
	return slices.ContainsFunc(e.local, func(s *service) bool { return s.resets.IsAwaited() })
}

// ConnectionsKeptBy returns, for each service that this node announces or keeps connections of, the nodes that would keep those
// connections if they took the service.
func (e *Engine) ConnectionsKeptBy() map[string][]string {
	keptBy := map[string][]string{}
	for _, s := range e.local {
		if s.last.Act.Announcing() || s.retention.InChain() {
			keptBy[s.view.Name] = s.retention.KeptBy()
		}
	}
	return keptBy
}
