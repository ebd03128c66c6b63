package route

import (
	"cmp"
	"slices"
	"time"

	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file counts how often the routers take the active node's clients to another node.
//
// Capability: probes.

// diversionLimit is the number of diversions at which the active node gives way. The restart of a site's two routers may cause two.
const diversionLimit = 3

// diversions is a series of times at which probes that led to this node began to lead to another. Each is less than GapMemory after the
// one before.
type diversions struct {
	observers []string // the nodes whose probes of the first VIP last led to this node
	count     int
	firstAt   time.Time
	lastAt    time.Time
}

// restartCount forgets the diversions so far, unless the node has given way for them.
func (d *diversions) restartCount() {
	if d.count < diversionLimit {
		*d = diversions{observers: d.observers}
	}
}

// routeKeepsFailing decides when the active node gives way because its route comes and goes.
//
// In each gap of that route, the routers follow a standby's route, and afterwards they return. The active node gives way at the third such
// diversion, until GapMemory (30 s) after the last. A diversion does not count while this LAN's routers fail, or the line to the
// observer's site, because the next node of this site would fare no better. The argument isSoleActive says that the election wants all
// clients at this node. The result is when the series began, or zero if this node need not give way.
//
// A gap counts twice if its observers notice it more than RecoveryNoticed apart. Giving way early costs clients less than another gap.
// An operator's move starts the count again, because OSPF routers may reject the route when it returns, which is such a gap.
//
// Without this rule, each gap would reset the terminals twice, for as long as the route flaps.
//
// Scripts: route-keeps-vanishing, drain-ends-count-of-diversions.
func (s *Controller) routeKeepsFailing(isSoleActive bool) (since time.Time) {
	series := &s.diversions
	if !s.view.Within(series.lastAt, timing.GapMemory) {
		*series = diversions{observers: series.observers}
	}
	if !isSoleActive || s.evidence.LANWasUnsteady() {
		series.observers = nil
	} else if s.trackObservers() && s.view.Now.Sub(series.lastAt) > timing.RecoveryNoticed {
		series.count++
		series.firstAt = cmp.Or(series.firstAt, s.view.Now)
		series.lastAt = s.view.Now
		s.view.WakeAt(series.lastAt.Add(timing.GapMemory))
	}
	if series.count < diversionLimit {
		return time.Time{}
	}
	return series.firstAt
}

// trackObservers records whose probes lead to this node, and reports whether some have just begun to lead to another node.
func (s *Controller) trackObservers() (isDiverted bool) {
	vips := s.view.VIPs()
	if len(vips) == 0 {
		return false
	}
	note := func(observer string, reached []string) {
		at := slices.Index(s.diversions.observers, observer)
		switch leadsHere := slices.Contains(reached, s.view.Node.Self()); {
		case leadsHere && at < 0:
			s.diversions.observers = append(s.diversions.observers, observer)
		case !leadsHere && at >= 0 && len(reached) > 0:
			s.diversions.observers = slices.Delete(s.diversions.observers, at, at+1)
			isDiverted = isDiverted || !s.evidence.LineWasUnsteady(observer)
		}
	}
	note(s.view.Node.Self(), s.evidence.Facts().Paths[vips[0]].Nodes)
	for peer := range s.view.Node.LivePeers {
		if report, known := s.evidence.ReportOf(peer, vips[0]); known && s.view.SameScope(peer) {
			note(peer.Name, report.Nodes)
		}
	}
	return isDiverted
}

const unsteadyRoute = "the routers keep losing its route"

// TrackUnsteadyRoute returns why this node gives way for a route that comes and goes, or the zero value; see
// evidence.routeKeepsFailing.
func (s *Controller) TrackUnsteadyRoute() services.Reason {
	isSoleActive := s.isActive() && s.view.Model.Conf.AnnouncersN() == 1 && s.plan.Shift == nil && !s.plan.Degraded
	s.routeUnsteadySince = s.routeKeepsFailing(isSoleActive)
	if s.routeUnsteadySince.IsZero() {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeDegraded, Evidence: unsteadyRoute}
}

// ForgetDiversions takes an operator's word that the route is steady again, and reports whether this node had given way for it.
func (s *Controller) ForgetDiversions() (gaveWay bool) {
	gaveWay = s.diversions.count >= diversionLimit
	if gaveWay {
		s.diversions = diversions{}
	}
	return gaveWay
}
