package route

import (
	"rhid/announce"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/rank"
	"rhid/internal/failover/retention"
	"rhid/internal/failover/view"
	"rhid/services"
)

// This file connects package rank to the engine, and turns the plan into the route that package announce is given.

// updateRoute sets the route that follows from the plan, and reports whether it has changed.
func (s *Controller) updateRoute(around *Surroundings) (changed bool) {
	situation := s.situation
	announced := s.route.Action == announce.Announce
	situation.Mark = markFor(&s.plan, s.view.Node)
	if situation.Reason == rank.Elected && s.contact.AwaitsWAN() {
		situation.Reason = rank.Tentative
	}
	// Even a stopping daemon keeps its rank until its successor has a route, and while it displaces a stale route. A worse rank would send the
	// clients to that stale route.
	if situation.Reason == rank.NotYetLowered || s.takeover.Displaced() != "" {
		situation.Mark = rank.Unmarked
	}
	if s.contact.RouterIsLost() { // See DecideOnStall for why the route may stay.
		situation.Mark = rank.Draining
	}
	route := routeOf(actionFor(&s.plan, s.view.Node), &situation)
	route.Share = s.plan.Share
	route.Concedes = s.takeover.Concedes || situation.Reason == rank.TentativeByMED
	route.WinsTie = s.mustWinTie(situation.Reason)
	if situation.Mark == rank.Unmarked {
		route.Takeover = s.takeoverLevel()
	}
	if around.Retention != nil {
		in := retention.Input{
			Plan: &s.plan, Announced: announced, ExportTimeout: s.export.Timers.Timeout(), Paused: s.contact.MayResumeConnections,
			HasRoute: around.Exports.HasRoute(s.view.Model) && !s.staleLSA.isPending(),
		}
		in.Bound, in.BindingKnown = around.Exports.Bound(s.view.Model)
		around.Retention.ObserveLAN(s.evidence.LANIsInTrouble)
		route = around.Retention.Adjust(route, in)
	}
	if s.trackStaleLSA(route.Action) {
		situation.Mark = rank.Draining
		route = routeOf(announce.Announce, &situation)
	}
	route.InTurn = s.changesInTurn(route)
	if route == s.route {
		return false
	}
	if announced && route.Action == announce.Announce {
		s.export.AttributesChanged()
	}
	s.evidence.RoutesChanged()
	s.route = route
	return true
}

// actionFor maps a decision to what package announce does with the route. A stopping daemon withdraws in the end, whatever the decision.
func actionFor(d *services.Decision, node *view.Node) announce.Action {
	switch {
	case d.Verdict == services.Undecided:
		return announce.Leave
	case d.Verdict == services.Withdraw, node.Withdrawing:
		return announce.Withdraw
	default:
		return announce.Announce
	}
}

// markFor says whether a decision marks the route as draining or degraded, which gives the route the worst rank. A stopping daemon first
// marks all its routes as draining.
func markFor(d *services.Decision, node *view.Node) rank.Mark {
	switch {
	case node.Stopping && !node.Withdrawing, d.Verdict == services.Hold && d.Draining:
		return rank.Draining
	case d.Degraded:
		return rank.Degraded
	default:
		return rank.Unmarked
	}
}

// routeOf returns a route with the rank that follows from the situation, and with the state draining or degraded if that applies.
func routeOf(action announce.Action, situation *rank.Situation) model.RouteAction {
	route := model.RouteAction{Action: action, Rank: situation.OfRoute()}
	switch situation.Mark {
	case rank.Draining:
		route.State = config.Draining
	case rank.Degraded:
		route.State = config.Degraded
	case rank.Unmarked:
	}
	return route
}
