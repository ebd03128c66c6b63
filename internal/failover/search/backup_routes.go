package search

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file has the rules that restore the service for a site that cannot reach the active node: first with backup routes, and then with a
// handover.
//
// Capability: backup routes.

// offerBackupRoute decides when a standby announces a backup route.
//
// A standby whose own probes are lost announces at its turn, if its own route could attract those probes. The standby records which ports
// worked just before, so that it can measure the route's effect. When the first backup route ends the loss, the other standbys stop
// waiting and do not announce.
//
// Without this rule, a site that cannot reach the active node would stay unserved beside its own healthy standbys.
//
// Script: backup-stagger.
func (t *transition) offerBackupRoute(extraWait time.Duration) {
	t.seen.beforeBackup = t.in.Tally
	t.action.BackUp = t.isTurn(cluster.StepBackup, extraWait, time.Time{})
}

// judgeFailedBackup decides whether a node withdraws its worst-rank route after its attempt has failed.
//
// While the fault lasts, the node normally withdraws the route. The route stays only if it is still the best that the site has (see
// isLastResortBackup), and is not hiding a newer route. A route that has made things worse never stays, and is not tried again while any
// client is served.
//
// Without this rule, routers that prefer a dead backup route would send it clients that another node was serving.
//
// Script: preferred-backup-is-black-hole.
func (t *transition) judgeFailedBackup() {
	if t.in.isWorseThan(t.seen.beforeBackup) {
		t.backupDidHarm = true
	}
	if t.in.Fault.exists() && (t.mayHideNewerRoute() || !t.isLastResortBackup()) {
		t.action.Withdraw = true
		t.seen.uncoveredAt = t.clock.Now
	}
}

// isWorseThan decides whether a backup route has made things worse.
//
// The route has done harm if fewer ports work in this node's site than before, or if more ports fail in the sites that
// the routers have a path to. Any other site is ignored, because this node's route cannot affect it.
//
// Without this rule, a backup route that takes a working port away would stay, or a useful route would be withdrawn because of an
// unrelated fault.
//
// Scripts: harmful-backup-in-own-site, backup-beside-unrelated-cut.
func (t Tally) isWorseThan(before Tally) bool {
	return t.SiteServed < before.SiteServed || t.Failing > before.Failing
}

// mayHideNewerRoute decides whether a failed backup route may be hiding a route that works.
//
// Routers may prefer their own site's backup route to any other, even if it is dead. So this node withdraws its failed backup route if a
// peer's usable route has appeared since this node last withdrew, and no port works in this site. The node withdraws once for each such
// route of a peer. It also withdraws when some ports still work, if the fault is in this host and another node has a backup route that has
// not failed.
//
// Without this rule, the site's clients would go to a dead backup although another site could serve them.
//
// Script: black-hole-at-backup.
func (t *transition) mayHideNewerRoute() bool {
	hasBetterBackup := t.in.Fault.Arrived && t.in.OtherBackup
	return (t.in.SiteServed == 0 || hasBetterBackup) && t.in.OtherRouteAt.After(t.seen.uncoveredAt)
}

// waitBeforeBackupReturns returns how long this node waits before it announces its failed backup route again, because the site has no
// better route. If a peer has a usable route, the routers get the time that OSPF may need to switch to that route.
func (t *transition) waitBeforeBackupReturns() time.Duration {
	if t.in.OtherRouteAt.IsZero() {
		return 0
	}
	return timing.LSAInterval
}

// isLastResortBackup decides whether this node's failed backup route is still the best that its site has.
//
// The route is the best if it did no harm, the active node is not in this site, every site peer has been tried, and no site peer has served
// more ports. If a site peer has served equally many ports, the site peer is better in two cases. First, this node has stepped down and the
// site peer has not. Second, this node is a standby, and the site peer announces or is earlier in the takeover order. While no client is
// served at all, no failed backup route stays, because each candidate must be tried alone.
//
// Without this rule, a black hole could remain as the site's backup route, in place of a node that would serve.
//
// Script: failed-backup-yields-to-unproven.
func (t *transition) isLastResortBackup() bool {
	return t.in.Served > 0 && !t.backupDidHarm && !t.anyPeer(t.isBetterForSite)
}

// isBetterForSite reports whether a peer's route is a better choice for this site's clients than this node's failed backup route.
func (t *transition) isBetterForSite(p Peer) bool {
	switch {
	case p.ActiveHere:
		return true
	case !p.MayBackUp:
		return false
	case !p.Tried:
		return true
	case p.Served != t.Attempt.Served:
		return p.Served > t.Attempt.Served
	}
	peerComesFirst := t.in.Role == Standby && (p.Announces || p.Earlier)
	onlyThisNodeSteppedDown := t.SteppedDown() && !p.SteppedDown
	return peerComesFirst || onlyThisNodeSteppedDown
}

// keepsBackupBesideLastResort decides whether a node that has stepped down keeps its route although a peer is the better last resort.
//
// A node that announces a backup route does not yield to the last resort, even if that peer has served more ports.
// The backup route serves clients that the last resort does not reach.
//
// Without this rule, a site with no route to the last resort would lose the ports that still work there.
//
// Script: backup-outlasts-last-resort.
func (t *transition) keepsBackupBesideLastResort() bool {
	return t.in.Role == Backup
}

// handOverForDarkSite decides when a working active node hands the service over to help a dark site.
//
// This applies if another site is dark although the routers have a path to it, and that site's backup routes have not helped. The active
// node waits until its own route, and the path to each peer, have existed for convergence_time. After the last backup route has come or
// gone, the node waits for the routes to settle, for loss_time and for its turn. It then steps down with an ordinary handover, because
// its own clients are served.
//
// Without this rule, a filter against the active node's route would leave a site unserved that could reach the next node.
//
// Script: filtered-active-node.
func (t *transition) handOverForDarkSite() {
	if t.isTurn(cluster.StepHandover, t.in.LossTime, t.in.ConvergedAt) {
		t.failAttempt(Fault{Reason: t.in.Unreached})
		t.Serves = true
	}
}
