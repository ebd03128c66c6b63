package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"rhid/announce/bgp"
	"rhid/cluster"
	"rhid/internal/api/alarm"
	"rhid/internal/api/control"
	"rhid/internal/failover/delivery"
	"rhid/internal/sys/prose"
	"rhid/internal/sys/times"
	"rhid/services"
)

// Assessment is the state of a service, and what it rests on.
type Assessment struct {
	State        control.ServiceState
	Summary      string // why it is not up
	Weakness     control.Weakness
	Delivery     control.Delivery
	FailingSince time.Time          // zero unless clients fail, and something shows since when
	Evidence     []control.Evidence // without Detail, which only a full report needs
}

// Assess returns the state of a service. It is the only place that decides whether a service is up.
func (s *Snapshot) Assess(r *Service) Assessment { return s.assess(r, s.Paths(r), s.holders(r)) }

// States returns a lookup of each service's state, which is "" for an unknown name.
func States(s *Snapshot) func(service string) control.ServiceState {
	var byName map[string]*Service // built at the first use: most snapshots have no alarm to describe
	return func(name string) control.ServiceState {
		if byName == nil {
			byName = make(map[string]*Service, len(s.Services))
			for i := range s.Services {
				byName[s.Services[i].Model.Name] = &s.Services[i]
			}
		}
		if r := byName[name]; r != nil {
			return s.Assess(r).State
		}
		return ""
	}
}

// isCutOff reports whether this node reaches neither a peer nor a router, and so knows nothing about the clients.
func (s *Snapshot) isCutOff() bool {
	return s.View != nil && s.View.Certainty == cluster.Isolated && len(s.Neighbours) > 0 &&
		!slices.ContainsFunc(s.Neighbours, func(n bgp.NeighbourStatus) bool { return n.State == Established })
}

// isStillForwarded reports that probes reach an announcing node although no router has a session, as in a graceful restart.
func (s *Snapshot) isStillForwarded(r *Service) bool {
	paths := s.Paths(r)
	holders := s.holders(r)
	announces := func(node string) bool {
		return slices.ContainsFunc(holders, func(h control.Holder) bool { return h.Node == node })
	}
	return len(paths) > 0 && !slices.ContainsFunc(paths, func(p control.Path) bool {
		return p.State != control.PathReached || !slices.ContainsFunc(p.Nodes, announces)
	})
}

// assess is Assess for a caller that has the service's paths and holders already.
func (s *Snapshot) assess(r *Service, paths control.Paths, holders []control.Holder) Assessment {
	evidence := s.portEvidence(r, paths)
	if r.Model.Conf.DNSOnly() {
		evidence = s.addressEvidence(r, holders)
		if behind := &r.BehindProxy; behind.GoesOn() {
			evidence = []control.Evidence{{
				State: delivery.DownIf(len(holders) == 1 && !behind.Failures[0].Partial), Basis: control.BasisClientsFail,
				Cause: alarm.Cause(behind.Failures[0].Cause), Nodes: []string{behind.Node},
			}}
		}
	}
	if state, basis := s.overallEvidence(r, holders); state != "" {
		for i, e := range evidence {
			evidence[i] = control.Evidence{VIP: e.VIP, Port: e.Port, UDP: e.UDP, Site: e.Site, State: state, Basis: basis}
		}
	}
	delivered, decisive := delivery.SumUp(evidence)
	if s.View != nil && s.View.Certainty == cluster.Settling {
		distrustSuccesses(evidence)
		if !delivered.Fails() { // Doubt about the ports that work must not turn a partial failure into a complete one.
			delivered, decisive = delivery.SumUp(evidence)
		}
	}
	if r.Model.Conf.LacksPorts() {
		if first := withholdSuccesses(evidence); delivered == control.DeliveryServed && first != nil {
			delivered, decisive = control.DeliveryUnverified, first
		}
	}
	a := Assessment{Delivery: delivered, Evidence: evidence}
	switch delivered {
	case control.DeliveryFailed, control.DeliveryPartial:
		a.State = delivery.DownIf(delivered == control.DeliveryFailed)
		a.Summary = summarise(decisive, evidence)
		a.FailingSince = s.failingSince(r)
	case control.DeliveryUnverified:
		a.State = control.StateUnverified
		a.Summary = summarise(decisive, evidence)
		if lacksProbes(decisive.Basis) {
			var weakness string
			a.Weakness, weakness = s.weaknessOf(r, holders)
			a.Summary = prose.Join("; ", weakness, a.Summary)
		}
	case control.DeliveryServed:
		a.State = control.StateUp
		if a.Weakness, a.Summary = s.weaknessOf(r, holders); a.Summary != "" {
			a.State = control.StateDegraded
		}
	}
	return a
}

// distrustSuccesses turns each success into unverified. After a start or a stall, a node's reports of its peers may be old
// until it has synchronised with them.
func distrustSuccesses(all []control.Evidence) {
	for i := range all {
		if e := &all[i]; e.State == control.StateUp {
			e.State = control.StateUnverified
			e.Basis = control.BasisChanging
		}
	}
}

// withholdSuccesses turns each success of a service that lists no port into unverified, and returns the first of them. Neither a route
// nor some served clients show that every port works which the clients need. The basis stays, and says what has been shown.
func withholdSuccesses(all []control.Evidence) (first *control.Evidence) {
	for i := range all {
		if e := &all[i]; e.State == control.StateUp {
			e.State = control.StateUnverified
			first = cmp.Or(first, e)
		}
	}
	return first
}

// fill puts the assessment into a service's report. The verification follows from it: probes verify nothing that fails.
func (a Assessment) fill(v *control.Service) {
	v.State = a.State
	v.Summary = a.Summary
	v.Weakness = a.Weakness
	v.Delivery = a.Delivery
	v.FailingSince = a.FailingSince
	v.Evidence = a.Evidence
	for i := range v.Evidence {
		v.Evidence[i].Detail = describe(&v.Evidence[i])
	}
	delivery.MarkVerified(v.Paths, v.Evidence)
	v.Verified = v.Paths.Verification()
	switch {
	case a.Delivery.Fails():
		v.Verified = control.Unverified
	case a.Delivery == control.DeliveryUnverified && v.Verified == control.ServiceVerified:
		v.Verified = control.RouteVerified
	}
}

// overallEvidence returns the state of all ports together, if something settles it whatever probes and clients show.
// It returns "" otherwise.
func (s *Snapshot) overallEvidence(r *Service, holders []control.Holder) (control.ServiceState, control.Basis) {
	switch {
	case s.Shadow != nil:
		return control.StateUnverified, control.BasisShadow
	case s.isCutOff():
		return control.StateUnverified, control.BasisCutOff
	case !r.OtherProgramSince.IsZero():
		return control.StateUnverified, control.BasisOtherProgram
	case !slices.ContainsFunc(holders, control.Holder.Reached) && !s.isStillForwarded(r):
		return unroutedEvidence(r)
	case keepsFailedRoute(r) && mayBeServedByUnheardNode(r):
		return control.StateUnverified, control.BasisSilentNode
	case keepsFailedRoute(r):
		return control.StateDown, control.BasisChecksFail
	default:
		return "", ""
	}
}

// unroutedEvidence is overallEvidence for a service that no live node has a route of.
func unroutedEvidence(r *Service) (control.ServiceState, control.Basis) {
	switch {
	case r.Plan.Wanted == 0 && len(r.Plan.Candidates) > 0:
		return control.StateDown, control.BasisDrained
	case r.Plan.Defers():
		return control.StateUnverified, control.BasisSilentNode
	case r.Short.IsZero() && !r.Unreachable.IsZero(): // A search is between two attempts.
		return control.StateDown, control.BasisProbesLost
	case r.Short.IsZero() || r.State.Code == services.CodeRefused:
		return control.StateUnverified, control.BasisChanging
	case r.FailsEverywhere():
		return control.StateDown, control.BasisChecksFail
	default:
		return control.StateDown, control.BasisNoRoute
	}
}

// failingSince returns the earliest sign of a service's present failure.
func (s *Snapshot) failingSince(r *Service) time.Time {
	since := times.MinNonZero(s.clientsFailSince(r), r.RefusedSince)
	if since.IsZero() && keepsFailedRoute(r) && len(r.Redundancy.Faults) > 0 {
		return lastFault(r)
	}
	return cmp.Or(since, r.Short)
}

// clientsFailSince returns since when probes or clients show a service to fail, or zero.
func (s *Snapshot) clientsFailSince(r *Service) time.Time {
	since := times.MinNonZero(times.MinNonZero(r.Unreachable, r.ClientsSince), r.PartialLoss.Since)
	since = times.MinNonZero(since, s.failsBehindProxySince(r))
	if !r.ClientsSince.IsZero() { // A spot check says for how long the clients had failed when it found them failing.
		for _, w := range s.reports(r).Live {
			for _, check := range w.State.SpotChecks {
				since = times.MinNonZero(since, r.ClientsSince.Add(-time.Duration(check.Seconds*float64(time.Second))))
			}
		}
	}
	return since
}

// Onset returns when the fault behind an alarm began, if it is one that comes with a failover. It returns zero otherwise.
func (s *Snapshot) Onset(a *control.Alarm) time.Time {
	switch {
	case alarm.CausesFailover(a.Code), a.Code == control.AlarmNoStandby, a.Code == control.AlarmFewHolders:
		return a.Since
	case !alarm.IsOutage(a.Code):
		return time.Time{}
	}
	if r := s.serviceOf(a); r != nil {
		return times.MinNonZero(times.MinNonZero(a.Since, r.Downtime.SeriesBegan), s.clientsFailSince(r))
	}
	return a.Since
}

// weaknessOf says what a service lacks in redundancy, as a code and in words. Both are empty if it lacks nothing.
func (s *Snapshot) weaknessOf(r *Service, holders []control.Holder) (control.Weakness, string) {
	active := len(slices.DeleteFunc(slices.Clone(holders), func(h control.Holder) bool { return !h.Reached() }))
	switch {
	case active == 0:
		return control.WeaknessNoSession, "no router has a session"
	case r.Downtime.Recurs():
		return control.WeaknessKeepsFailing, keepsFailing
	case !r.NoActiveServersSince.IsZero():
		return control.WeaknessNoActiveServers, "no node has an active server"
	case len(s.addressesOf(r).LeftOut) > 0:
		return control.WeaknessAddressLeftOut, s.addressesOf(r).LeftOut[0].Address.String() + " is unreachable, so DNS leaves it out"
	case active < r.Plan.Wanted:
		return control.WeaknessFewActive, fmt.Sprintf("%d of %d nodes are active", active, r.Plan.Wanted)
	case active == 1 && len(r.Plan.Candidates) > 1 && !slices.ContainsFunc(r.Plan.Candidates, standsBy):
		return control.WeaknessNoStandby, "no standby"
	case active == 1 && s.hasOnlyBlockedStandbys(r):
		return control.WeaknessStandbysBlocked, "every standby is blocked"
	case slices.ContainsFunc(s.handovers(r), func(h control.Handover) bool { return h.State == string(cluster.HandoverBackup) }):
		return control.WeaknessBackupRoute, "a site uses a backup route"
	}
	return "", ""
}

func (s *Snapshot) roles(r *Service, v *control.Service) map[string]control.Role {
	roles := make(map[string]control.Role, len(r.Plan.Candidates))
	for i := range r.Plan.Candidates {
		c := &r.Plan.Candidates[i]
		announces := slices.ContainsFunc(v.Holders, func(h control.Holder) bool { return h.Node == c.Node })
		backup := slices.ContainsFunc(v.Handovers, func(h control.Handover) bool {
			return h.Node == c.Node && strings.HasSuffix(h.State, string(cluster.HandoverBackup))
		})
		roles[c.Node] = roleOf(c, announces && (c.Chosen || backup), announces, s.hasLeft(c.Node))
		if roles[c.Node] == control.RoleHeldDown && s.isNewStandby(r, c.Node) {
			roles[c.Node] = control.RoleStandby
		}
	}
	return roles
}

// isNewStandby reports that a node's hold-down keeps it from nothing: it has never failed, and the order prefers an active node.
func (s *Snapshot) isNewStandby(r *Service, node string) bool {
	order := r.Model.Conf.Order
	isPreferred := func(c services.Candidate) bool {
		return c.Chosen && slices.Index(order, c.Node) < slices.Index(order, node)
	}
	for n := range s.liveNodes {
		if n.Name == node {
			return n.Service(r.Model.Name).NeverFailed && slices.ContainsFunc(r.Plan.Candidates, isPreferred)
		}
	}
	return false
}

func (s *Snapshot) hasLeft(node string) bool {
	left := func(n cluster.NodeView) bool { return n.Name == node && n.Liveness == cluster.Left }
	return s.View != nil && slices.ContainsFunc(s.View.Nodes, left)
}

func roleOf(c *services.Candidate, active, announces, stopped bool) control.Role {
	switch {
	case stopped, c.Alive && c.Fitness == services.Out && c.Reason.Code == services.CodeDrained:
		return control.RoleDrained
	case !c.Alive && c.Chosen: // the routers still have its route
		return control.RoleActive
	case !c.Alive, c.Fitness == services.Out:
		return control.RoleFailed
	case active:
		return control.RoleActive
	case announces:
		return control.RoleHandingOver
	case c.Fitness == services.Drained, c.IsDrained(), c.Reason.Code == services.CodeMaintenance:
		return control.RoleDrained
	case c.Fitness == services.Stuck && c.Reason.Code != services.CodeSettling:
		return control.RoleFailed
	case c.Fitness == services.Ready, c.Reason.Code == services.CodeBlocked:
		return control.RoleStandby
	default:
		return control.RoleHeldDown
	}
}
