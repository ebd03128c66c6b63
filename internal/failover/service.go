package failover

import (
	"iter"
	"net/netip"
	"time"

	"rhid/internal/config/model"
	"rhid/internal/failover/alarms"
	"rhid/internal/failover/health"
	"rhid/internal/failover/override"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/shift"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// service is the engine's state of one service. A reload keeps or drops it as a whole.
type service struct {
	status.Service // the part that status shows

	view        view.Service
	name        string
	health      health.Service
	tracker     *services.Tracker // hold-down and damping
	term        term
	handover    handover
	shift       shift.Service
	export      export
	candidates  map[string]*candidate     // by node, including this one
	paths       map[netip.Prefix]*vipPath // for each of its VIPs
	probing     probeSchedule
	coldStart   coldStart
	cutOffSince time.Time

	reloadHandover reloadHandover
	retention      *retention.Service // nil without keep_connections
	overloaded     bool               // only overload, or the hold-down after it, keeps it from being ready

	route       model.RouteAction // what the announcer was last told
	firstWanted int               // index of its first VIP in Engine.wanted

	applied override.Applied
	alarms  alarms.Service

	timer timing.Timer
}

// candidate is what this node tracks about one node's route for a service.
type candidate struct {
	exportTimer     services.Patience // runs while the node is elected and its route is not exported
	exportedSince   time.Time         // zero unless the node reports that a router has its route
	announcingSince time.Time         // zero unless it announces
	withdrawnAt     time.Time         // when it last stopped
	probesLostAt    time.Time         // when this node's probes last stopped reaching it
	rank            int
	evidence        routeEvidence
}

// isLocal reports whether this node is a candidate for the service.
func (s *service) isLocal() bool { return !s.Remote }

func (s *service) candidate(node string) *candidate {
	c := s.candidates[node]
	if c == nil {
		c = new(candidate)
		s.candidates[node] = c
	}
	return c
}

// resetExportTimer makes a node that failed to export eligible again at once.
func (s *service) resetExportTimer(node string) { s.candidate(node).exportTimer = services.Patience{} }

// status assembles what the stages report about the service.
func (s *service) status() status.Service {
	out := s.Service
	out.Outcome, out.Degraded, out.GroupFaults = s.health.Outcome, s.health.DegradedSince, s.health.GroupFaults
	out.Connections, out.Chain = s.retention.Status()
	out.Unshared = s.shift.UnsharedSince
	out.Changed, out.GroupSplit, out.Short, out.Redundancy = s.alarms.Changed, s.alarms.GroupSplit, s.alarms.Short, s.alarms.Redundancy
	return out
}

func views(all []*service) iter.Seq[*view.Service] {
	return func(yield func(*view.Service) bool) {
		for _, s := range all {
			if !yield(&s.view) {
				return
			}
		}
	}
}
