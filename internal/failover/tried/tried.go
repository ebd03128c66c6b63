// Package tried has the record of the places at which an indirect sign of a fault has appeared. Such signs are brief losses that recur, a
// loss of some flows, a full conntrack table, a LAN that flaps, servers that keep failing, too many errors, and a proxy that stalls. Some
// clients are still served, and the cause may follow the service. So a move for such a sign is not repeated.
package tried

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/sys/times"
	"rhid/services"
)

// Capability: probes.

// Record has the places that one service has tried.
type Record struct {
	view  *view.Service
	facts *observed.Facts

	places    []place
	checkedAt time.Time // the last call of forgetOldPlaces
}

// NewRecord returns an empty record.
func NewRecord(v *view.Service, facts *observed.Facts) *Record {
	return &Record{view: v, facts: facts}
}

// Update adds the signs that the nodes' health checks have found, and forgets the places that no longer count.
func (s *Record) Update() {
	s.trackIndirectFailures()
	s.forgetOldPlaces()
}

// place records that a sign has appeared at a node while that node had the service.
type place struct {
	sign    control.Sign
	node    string
	firstAt time.Time
	seenAt  time.Time // the last evaluation that has found the sign
	lastAt  time.Time // until when the sign has shown, which is the evaluation after that one

	servesSince time.Time // since when the node has had a route; zero while it has none
}

// Add notes that a sign shows now at some announcers.
func (s *Record) Add(sign control.Sign, nodes ...string) {
	for _, node := range nodes {
		i := slices.IndexFunc(s.places, func(a place) bool { return a.sign == sign && a.node == node })
		if i < 0 {
			i = len(s.places)
			s.places = append(s.places, place{sign: sign, node: node, firstAt: s.view.Now})
		}
		s.places[i].seenAt = s.view.Now
		s.places[i].lastAt = s.view.Now
	}
}

// forgetOldPlaces decides how long the record remembers a place.
//
// A place is forgotten MoveMemory (10 min) after the sign first appeared there, however long the fault lasts. All places of a sign are
// forgotten once one of them has served for GapMemory (30 s) without that sign, because the fault has then ended.
//
// Without this rule, one burst that fills every conntrack table would keep the service at a node whose table fills up later.
//
// Script: old-burst-blocks-no-move.
func (s *Record) forgetOldPlaces() {
	var ended []control.Sign
	for i := range s.places {
		a := &s.places[i]
		if a.seenAt.Equal(s.checkedAt) { // A steady sign causes no evaluation, however long it lasts.
			a.lastAt = s.view.Now
		}
		s.view.TrackSince(&a.servesSince, s.view.Reported(a.node).IsExported())
		if !a.servesSince.IsZero() && s.view.Elapsed(times.Max(a.servesSince, a.lastAt), timing.GapMemory) {
			ended = append(ended, a.sign)
		}
	}
	s.checkedAt = s.view.Now
	s.places = slices.DeleteFunc(s.places, func(a place) bool {
		return slices.Contains(ended, a.sign) || s.view.Elapsed(a.firstAt, timing.MoveMemory) || !s.view.Node.IsConfigured(a.node)
	})
}

// MayMoveFor decides whether an indirect sign of a fault may move the service away from some announcers.
//
// Such a move needs a successor that is fit, and that is not known to have such a sign itself. A blocked standby counts,
// because its standby probes may be wrong. The first move goes to any other node. If the sign appears at a second node of that site, the
// next move goes to another site. If it appears there too, or there is no other site, the service stays until forgetOldPlaces has
// forgotten those places.
//
// Without this rule, a load that fills each conntrack table in turn would take the service from node to node for ever, or a fault of one
// site's routers would keep the service behind them.
//
// Scripts: load-fills-every-conntrack-table, every-host-drops-briefly, site-drops-briefly, flapping-lan-tries-blocked-site,
// half-dead-bond-at-standby-too.
func (s *Record) MayMoveFor(sign control.Sign, from []string, successors []Successor) bool {
	var triedSites []string
	for _, a := range s.places {
		if a.sign == sign && !slices.Contains(from, a.node) {
			triedSites = append(triedSites, s.view.Node.SiteOf(a.node))
		}
	}
	isAnotherSite := func(site string) bool {
		return !slices.ContainsFunc(from, func(node string) bool { return s.view.Node.SiteOf(node) == site })
	}
	// With `scope: site`, the service has not come from that other site, so this site's nodes still get their turns.
	if s.view.Model.Conf.Scope != "site" && slices.ContainsFunc(triedSites, isAnotherSite) {
		return false
	}
	return slices.ContainsFunc(successors, func(next Successor) bool {
		return next.IsWorthTrying() && !slices.Contains(triedSites, s.view.Node.SiteOf(next.Node))
	})
}

// HasRunOutOfPlaces reports whether a sign has followed the service to this node, and allows no further move.
func (s *Record) HasRunOutOfPlaces(sign control.Sign) bool {
	hasFollowed := slices.ContainsFunc(s.places, func(a place) bool { return a.sign == sign && a.node != s.view.Node.Self() })
	return hasFollowed && !s.MayMoveFor(sign, []string{s.view.Node.Self()}, s.SuccessorsOf(s.view.Node.Self()))
}

// IsRuledOut decides whether the places that were tried rule this standby out.
//
// A standby is ruled out while the record has the same sign at two nodes of its site. Nothing shows a standby that brief losses or the
// clients' errors have ended, so for those signs one node is enough, if it is this standby, or if the service has gone to another site. A
// standby that is ruled out comes after the other standbys, and the service does not fail back to it.
//
// Without this rule, a fault of a site with three nodes would move the service once more, and a fail-back would return it to the fault.
//
// Scripts: site-drops-briefly, errors-of-one-node.
func (s *Record) IsRuledOut() bool {
	if !s.facts.AnnouncingSince.IsZero() {
		return false
	}
	var signs []control.Sign
	for _, a := range s.places {
		if s.view.Node.IsRemote(a.node) {
			continue
		}
		needsClients := a.sign == control.SignBriefLosses || a.sign == control.SignTooManyErrors
		isUnrepaired := needsClients && (a.node == s.view.Node.Self() || s.hasLeftSite())
		if isUnrepaired || slices.Contains(signs, a.sign) {
			return true
		}
		signs = append(signs, a.sign)
	}
	return false
}

// hasLeftSite reports whether no node of this site announced when it was last heard, and a node of another site did.
func (s *Record) hasLeftSite() (isElsewhere bool) {
	for peer := range s.view.Node.Peers {
		if !peer.Service(s.view.Name).IsExported() {
			continue
		}
		if !s.view.Node.IsRemote(peer.Name) {
			return false
		}
		isElsewhere = isElsewhere || s.view.SameScope(peer)
	}
	return isElsewhere
}

// Places returns the record, in the order in which the signs have appeared.
func (s *Record) Places() (places []control.TriedPlace) {
	for _, a := range s.places {
		places = append(places, control.TriedPlace{
			Node: a.node, Site: s.view.Node.SiteOf(a.node), Sign: a.sign, Since: a.firstAt, Until: a.firstAt.Add(timing.MoveMemory),
		})
	}
	return places
}

// Forget takes an operator's word that every place may be tried again. It reports whether this node had been ruled out.
func (s *Record) Forget() (wasRuledOut bool) {
	wasRuledOut = s.IsRuledOut()
	s.places = nil
	return wasRuledOut
}

// Successor is a node that could get the service, with what it has last published.
type Successor struct {
	cluster.ServiceState

	Node string
}

// IsWorthTrying reports whether the node could take over, and has no indirect sign of a fault itself.
func (n *Successor) IsWorthTrying() bool {
	hasLossyLink := slices.ContainsFunc(n.Paths, func(p cluster.Path) bool { return p.Survey.Link == cluster.LinkLossy })
	losesFlows := n.Readiness != nil && slices.ContainsFunc(n.Readiness.Ports, func(test cluster.PortTest) bool {
		return test.Finding == cluster.StandbyLossyLink
	})
	return IsFit(&n.State) && !hasLossyLink && !losesFlows && !n.ConntrackFull
}

// SuccessorsOf returns the candidates, including this node, that could serve in the place of some announcers. Each gap of a link or a
// router may interrupt gossip, so a peer that has only just become unheard counts too.
func (s *Record) SuccessorsOf(from ...string) (successors []Successor) {
	for _, name := range s.view.Model.Conf.Order {
		state := s.view.Reported(name)
		longestGap := 2*s.view.Node.Config().Cluster.LossTime + timing.Rejoin
		if peer := s.view.Node.Peer(name); peer != nil && peer.Liveness == cluster.Dead && s.view.Within(peer.Since, longestGap) {
			state = peer.Service(s.view.Name)
		}
		if state.Fitness > services.Out && !slices.Contains(from, name) {
			successors = append(successors, Successor{ServiceState: state, Node: name})
		}
	}
	return successors
}

// MayLeaveSiteFor applies MayMoveFor to a sign that all nodes of this site share.
func (s *Record) MayLeaveSiteFor(sign control.Sign) bool {
	site := slices.DeleteFunc(slices.Clone(s.view.Model.Conf.Order), s.view.Node.IsRemote)
	return s.MayMoveFor(sign, site, s.SuccessorsOf(site...))
}

// trackIndirectFailures records the nodes whose health checks have failed for an indirect sign while they had the service.
func (s *Record) trackIndirectFailures() {
	for _, node := range s.view.Model.Conf.Order {
		for _, failure := range s.view.Reported(node).BehindProxy {
			if failure.IsIndirect() {
				s.Add(control.Sign(failure.Cause), node)
			}
		}
	}
}

// IsFit reports whether a node could take the service over. That includes a node that is held back because it cannot reach the active node
// (`CodeCutOff`), because such a node can take over as soon as the active node has stepped down.
func IsFit(state *services.State) bool {
	available := state.Fitness > services.Stuck && !state.Retrying && state.Code != services.CodeStopping
	return available || state.Code == services.CodeCutOff
}
