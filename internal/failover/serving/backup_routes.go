package serving

import (
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file has the rules for backup routes. A standby announces one, at a worse rank, when its site is cut off from
// the active node. Package search chooses the moment, and package handover keeps the route.
//
// Capability: backup routes.

// MayBackUp decides whether this node may announce a backup route at all.
//
// The node must be a full member of the cluster: it has the current state of every live node, is not stopping, and is not waiting for
// gossip after a loss of contact. With `partition: quorum` it must be in the majority. The node must also be able to serve, and know of no
// certain obstacle to exporting a route.
//
// Without this rule, a node in a minority would become a second announcer, although the operator has chosen to accept an outage instead.
//
// Script: no-backup-without-quorum.
func (s *Judge) MayBackUp(state *services.State, plan *services.Decision) bool {
	node := s.view.Node
	member := node.Settled() && !s.contact.Listens() && !node.Stopping && !node.LacksQuorum()
	able := evidence.MayExport(state) || (state.Code == services.CodeNoListener && !s.proxy.HasExited())
	return member && able && s.listenersAllowBackup() && !s.leavesFailoverToPeer(plan) && !s.leavesStaleRouteToPeer()
}

// leavesStaleRouteToPeer decides whether a blocked standby waits for a silent node's route to expire, and offers no backup route.
//
// The blocked standby waits for the routers' hold time if the routers have a path to another announcer, and that announcer is fit. The fit
// announcer gets the clients when the silent node's route expires.
//
// Without this rule, the blocked standby would take the silent node's place, and keep its site's clients away from another site that can
// serve them.
//
// Script: blocked-standby-awaits-stale-route.
func (s *Judge) leavesStaleRouteToPeer() bool {
	return s.blocked && s.evidence.StaleRouteHidesFitNode()
}

// leavesFailoverToPeer reports whether this standby is blocked, and a fit peer is about to replace the active node. A backup route would
// send the clients to this blocked standby instead of that peer.
func (s *Judge) leavesFailoverToPeer(plan *services.Decision) (hasSuccessor bool) {
	if !s.blocked {
		return false
	}
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		if !s.view.SameScope(peer) || state.Fitness < services.Trial || state.Blocked {
			continue
		}
		if state.Announcing {
			return false
		}
		hasSuccessor = hasSuccessor || !plan.Candidate(peer.Name).IsDrained()
	}
	return hasSuccessor
}

// backupWithAllClients decides whether the active node steps down for a backup that has all the clients.
//
// This rule applies only with `failback.mode: never`. The routers may lose the active node's route, for example to a filter, and send all
// clients to a backup. The active node steps down if the probes of every node still arrive at one backup after the newest route has had
// LSAInterval (7 s) to spread. The result is the name of the backup, or "".
//
// Without this rule, the node would stay active without clients. All clients would move back to it when the routers accept its route again,
// in spite of `failback.mode: never`.
//
// Script: backup-with-all-clients-stays.
func (s *Judge) backupWithAllClients() string {
	if s.view.Model.Rules.Failback != services.FailbackNever || !s.last.IsActive {
		return ""
	}
	for peer := range s.view.Node.LivePeers {
		isBackup := s.view.SameScope(peer) && peer.Service(s.view.Name).Backup
		if isBackup && s.evidence.HasAllClients(s.OwnRoute(), peer.Name, timing.LSAInterval) {
			return peer.Name
		}
	}
	return ""
}
