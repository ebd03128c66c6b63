package evidence

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/recovery"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// addTurn adds when this node may act, so that the nodes make one attempt at a time.
func (o observations) addTurn(e *recovery.Evidence, order *services.Decision) {
	pending := slices.DeleteFunc(o.view.Announcers(), func(peer *cluster.NodeView) bool { return !o.awaitsVerdict(peer) })
	vip := o.vipForBackup(len(pending) > 0)
	e.DarkHere = vip.IsValid()
	e.Ahead = len(pending)
	switch {
	case !o.own.Act.Announcing() && e.DarkHere:
		e.Ahead += o.position(order, vip)
	case e.Fault.Reason != "":
		e.Ahead = len(slices.DeleteFunc(slices.Clone(pending), func(peer *cluster.NodeView) bool { return !o.isJudgedFirst(peer.Name) }))
	}
	e.SettledAt, e.ConvergedAt = o.settledAt(pending), o.convergedAt()
}

// settledAt returns from when the results are about the present routes, or zero while one is changing.
func (o observations) settledAt(pending []*cluster.NodeView) time.Time {
	if !o.routesSettled() {
		return time.Time{}
	}
	// A peer may only be the first to see a recovery.
	settledAt := o.lossEndedAt.Add(timing.RecoveryNoticed)
	wait := o.propagationTime()
	undecided := func(peer *cluster.NodeView) bool { // its own probes do not show where the packets go
		paths := peer.Service(o.view.Name).Paths
		return len(paths) == 0 || slices.ContainsFunc(paths, func(p cluster.Path) bool { return !slices.Contains(p.Nodes, peer.Name) })
	}
	if len(pending) > 0 || o.own.Act.Announcing() {
		wait = o.settleTime()
	}
	if o.own.Act.Announcing() || slices.ContainsFunc(pending, undecided) {
		settledAt = timing.Latest(settledAt, o.staleRoutesExpire())
	}
	if o.own.Act.Announcing() && o.own.ExportedSince.IsZero() { // a routing daemon may hold a route back for seconds
		settledAt = timing.Latest(settledAt, o.announcingSince.Add(o.view.Node.Config().Cluster.HandoverTimeout))
	}
	return timing.Latest(settledAt, timing.Latest(o.newestRoute(), o.lastWithdrawal()).Add(wait))
}

// awaitsVerdict reports that a peer's route has not been judged, and that no other node of its site shows it to work.
func (o observations) awaitsVerdict(peer *cluster.NodeView) bool {
	state := peer.Service(o.view.Name)
	attempt := state.LastAttempt()
	round := o.view.Reported(o.view.Node.Self()).LastAttempt().Round
	judged := attempt.Tried && attempt.Round >= round
	if state.Handover == cluster.HandoverNone {
		judged = state.Code == services.CodeSteppedDown
	}
	if judged || o.servesOnlyItsSite(peer) || state.Serving || state.Fitness < services.Stuck {
		return false
	}
	for _, vip := range o.view.VIPs() {
		for node, path := range o.allPaths(vip) {
			if o.view.Node.SiteOf(node) == peer.Site && mayBeDark(path) && path.Suspect {
				return true
			}
		}
	}
	return !state.Backup && !o.hasCompany(peer) && o.net.hasPathTo(peer) // its clients may be about to show a fault
}

// isJudgedFirst orders the routes of dark sites: backups, the one that was in use when the loss began, the
// active nodes, and then those that hand over. Scripts: black-hole-at-preferred-scope, black-hole-at-preferred-site.
func (o observations) isJudgedFirst(peer string) bool {
	atRestSince := o.newestRoute().Add(o.settleTime())
	class := func(node string, state *cluster.ServiceState) int {
		wasInUse := o.anyPath(func(p *vipPath) bool { return p.lostAt.After(atRestSince) && slices.Contains(p.lastReached, node) })
		return slices.Index([]bool{state.Backup, wasInUse, state.Handover == cluster.HandoverNone, true}, true)
	}
	self := o.view.Node.Self()
	own, other := o.view.Reported(self), o.view.Reported(peer)
	return cmp.Or(class(peer, &other)-class(self, &own), other.Rank-own.Rank, cmp.Compare(own.Term, other.Term), cmp.Compare(peer, self)) < 0
}

// vipForBackup returns a lost VIP that this node's route could draw, through a router that forwards.
func (o observations) vipForBackup(othersFirst bool) netip.Prefix {
	inOwnSite := func(node string) bool {
		return !o.view.Node.IsRemote(node) && o.view.PeerState(node).Handover == cluster.HandoverNone
	}
	for _, vip := range o.view.VIPs() {
		path := o.paths[vip]
		// If only the service fails, at an active node of this site, a backup route could not outrank that.
		lost := path.unreachable || (!othersFirst && o.aboutToBeConfirmed(vip))
		if lost && !path.soleObserver && !path.silentRouter && !slices.ContainsFunc(path.Nodes, inOwnSite) {
			return vip
		}
	}
	return netip.Prefix{}
}

// aboutToBeConfirmed gives an OSPF backup route a head start, because routers may calculate routes only once a second.
// At the worst metric it draws no traffic unless they have lost the active node's route. Script: ospf-backup-lead.
func (o observations) aboutToBeConfirmed(vip netip.Prefix) bool {
	path := o.paths[vip]
	wait := o.view.Node.Config().Cluster.LossTime - timing.LossNoticed - timing.OSPFBackupLead
	harmless := o.bgp() == nil && o.view.Model.Conf.Metric.Step > 0 && !slices.ContainsFunc(o.view.Announcers(), o.net.hasPathTo)
	return harmless && path.everAnswered && path.routeLost() && wait >= timing.LossConfirm && o.view.Elapsed(path.suspectSince, wait)
}

// staleRoutesExpire returns when the routers must have dropped the routes of the nodes that have gone
// silent, or that no path leads to any more. Scripts: takeover-cannot-win, stale-route-in-partition.
func (o observations) staleRoutesExpire() (at time.Time) {
	for peer := range o.view.Node.Peers {
		route := o.peer(peer.Name)
		since := o.net.probes.byNode[peer.Name].uplinkLostAt
		switch {
		case o.isSilentAnnouncer(peer) && route.hint.verdict != services.RouteGone:
			since = peer.Since
		case since.IsZero(), peer.Liveness != cluster.Alive, route.announcingSince.IsZero() && route.withdrawnAt.Before(since):
			continue
		}
		at = timing.Latest(at, since.Add(o.staleRouteTime(peer.Name)+timing.StaleRouteMargin))
	}
	return at
}

func (s *sources) lastWithdrawal() time.Time {
	last := s.withdrawnAt
	for peer := range s.view.Node.LivePeers {
		last = timing.Latest(last, s.peer(peer.Name).withdrawnAt)
	}
	return last
}

// convergedAt allows for an advertisement interval, after this node's route or the path to some peer has appeared.
func (o observations) convergedAt() time.Time {
	since := o.ownRouteSince()
	wait := o.view.Node.Config().Cluster.ConvergenceTime
	for _, probes := range o.net.probes.byNode {
		since = timing.Latest(since, probes.uplinkRecoveredAt)
	}
	if o.bgp() == nil || o.net.interSiteIGP() {
		wait = min(wait, timing.LSAInterval)
	}
	return since.Add(wait)
}

func (r reachability) ownRouteSince() time.Time {
	return timing.Latest(r.announcingSince, timing.Latest(r.own.ExportedSince, r.own.ActiveSince))
}

// settleTime is how long a route must have been in use before a loss counts against it.
func (s *sources) settleTime() time.Duration {
	return max(s.view.Node.Config().Cluster.LossTime, s.propagationTime())
}
