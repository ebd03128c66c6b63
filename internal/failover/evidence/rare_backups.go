package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file has the reasons for a backup route other than an outage: the present backup is drained or stopping, a stopping node still has
// the traffic, or a new VIP has never answered. It also lets two sites that have both lost the active node announce their backup routes
// without waiting for each other.
//
// Capability: rare backups.

// lossToBackUp returns the VIP that this standby should announce a backup route for, if any. The argument itsTurn is true if package
// search asks for a backup route, because of an outage.
func (j judge) lossToBackUp(d *services.Decision, itsTurn bool, exportTimeout func() time.Duration) handover.Loss {
	if itsTurn {
		return handover.Loss{VIP: j.vipForBackup(false)}
	}
	for _, vip := range j.view.VIPs() {
		if j.lacksRouteInBriefCutOffs(d) {
			return handover.Loss{VIP: vip, Position: j.standbysAhead(d, vip)}
		}
		holderLeaves := j.aboutToBeLost(d, vip, exportTimeout) || j.needsReplacement(d, vip)
		if (holderLeaves || j.silentSinceColdStart(vip)) && j.routesSettled() {
			return handover.Loss{VIP: vip, ColdStart: !holderLeaves, Position: j.standbysAhead(d, vip)}
		}
	}
	return handover.Loss{}
}

// aboutToBeLost decides whether a standby announces a backup route because its site depends on the route of a stopping node.
//
// Suppose that a1 is stopping, and its successor a2 is in the same site. The route of a2 has been exported for the export timeout, but the
// probes of the standby b1 still reach only a1. Then b1 announces a backup route, unless a backup route exists already, because a1 cannot
// delay its exit until its route is unused.
//
// Without this rule, the clients in the site of b1 would have no route from the exit of a1 until the loss was confirmed.
//
// Script: backup-for-stopping-node.
func (s *Analyser) aboutToBeLost(d *services.Decision, vip netip.Prefix, exportTimeout func() time.Duration) bool {
	nodes := s.path(vip).Nodes
	if len(nodes) != 1 || s.view.PeerState(nodes[0]).Code != services.CodeStopping {
		return false
	}
	stopping := nodes[0]
	ineffective := false
	for _, peer := range s.view.Announcers() {
		if peer.Service(s.view.Name).Backup {
			return false
		}
		successor := d.Candidate(peer.Name).Chosen && peer.Name != stopping && peer.Site == s.view.Node.SiteOf(stopping)
		if successor && s.view.Elapsed(s.facts.Peer(peer.Name).ExportedSince, exportTimeout()) {
			ineffective = true
		}
	}
	return ineffective
}

// needsReplacement decides whether a standby replaces a backup that is drained or stopping.
//
// The standby replaces the backup if its probes reach only that backup, the standby itself is neither drained nor stepped down, and no
// other backup has taken over.
//
// Without this rule, draining a backup would either never finish, or leave its site without a route.
//
// Script: drain-of-a-backup.
func (s *Analyser) needsReplacement(d *services.Decision, vip netip.Prefix) bool {
	if !s.reachesLeavingBackup(d, vip) || !mayReplace(d.Candidate(s.self())) {
		return false
	}
	return !slices.ContainsFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool {
		state := peer.Service(s.view.Name)
		return state.Backup && state.Reaches(peer.Name) && !isLeavingBackup(d, peer.Name, &state)
	})
}

// replacement decides how a backup route takes the place of another route that has the worst rank.
//
// Suppose that b2 announces a backup route to replace the drained backup b1. The route of b2 starts from the worst rank, and gets one rank
// better for each older route that it must beat. It must beat every worst-rank route in its own site, whether of a backup or of a node that
// hands over. In other sites, it must beat only the routes of drained or stopping backups. The drained or stopping backup, here b1, keeps
// its route while b2 is about to take its clients.
//
// Without this rule, the routers would keep the older of two equal routes, and the new route would attract no client.
//
// Scripts: drain-of-a-backup, black-hole-during-handover.
func (j judge) replacement(d *services.Decision) (r handover.Replacement) {
	leaving := d.Candidate(j.self()).IsDrained() || j.view.Node.Stopping
	ownTerm := j.view.Node.Published.Services[j.view.Name].Term
	for peer := range j.view.Node.LivePeers {
		state := peer.Service(j.view.Name)
		worstRank := state.Backup || state.Handover != cluster.HandoverNone
		earlier := worstRank && state.Announcing && (!j.own.Act.Announcing() || state.Term < ownTerm)
		competes := !j.view.Node.IsRemote(peer.Name) || (!leaving && isLeavingBackup(d, peer.Name, &state))
		if earlier && competes {
			r.Outranks++
			continue
		}
		if leaving && j.own.Handover.IsBackup() && !r.Awaited {
			r.Awaited = mayReplace(d.Candidate(peer.Name)) && j.isSteppingIn(peer.Name, &state)
		}
	}
	return r
}

// isSteppingIn reports whether a peer has a backup route that works or still has time to start working, or is about to announce one.
func (s *Analyser) isSteppingIn(peer string, state *cluster.ServiceState) bool {
	switch {
	case !MayExport(&state.State):
		return false
	case !state.Announcing:
		return state.Reaches(s.self())
	case !state.Backup:
		return false
	case state.IsExported() && state.Reaches(peer):
		return true
	default:
		return s.view.Within(s.facts.Peer(peer).AnnouncingSince, s.view.Node.Config().Cluster.HandoverTimeout)
	}
}

// reachesLeavingBackup reports whether this node's probes of a VIP arrive only at a backup that is drained or stopping.
func (s *Analyser) reachesLeavingBackup(d *services.Decision, vip netip.Prefix) bool {
	nodes := s.path(vip).Nodes
	return len(nodes) == 1 && isLeavingBackup(d, nodes[0], new(s.view.PeerState(nodes[0])))
}

func (s *Analyser) sitePeerIsLeavingBackup(d *services.Decision) bool {
	return slices.ContainsFunc(s.view.Announcers(), func(peer *cluster.NodeView) bool {
		return s.countsAsSitePeer(peer.Name) && isLeavingBackup(d, peer.Name, new(peer.Service(s.view.Name)))
	})
}

func isLeavingBackup(d *services.Decision, node string, state *cluster.ServiceState) bool {
	return state.Backup && state.Announcing && (d.Candidate(node).IsDrained() || state.Code == services.CodeStopping)
}

func mayReplace(c services.Candidate) bool {
	return !c.IsDrained() && c.Reason.Code != services.CodeSteppedDown
}

// silentSinceColdStart decides whether a standby tries a backup route for a VIP that has never answered.
//
// Suppose that a new service is announced, but no node's probes of the VIP are answered, and no router advertises the route. Either a route
// filter refuses the announcer's route, or a firewall drops the probes. A standby's backup route tells which: if the probes are then
// answered, the cause was a route filter. Each standby tries once, within ColdStartWindow (20 s) of the first announcement, while there are
// no connections to disturb.
//
// Without this rule, a route that is filtered from the start would be mistaken for a firewall, and no client would ever be served.
//
// Script: cold-start-backup.
func (s *Analyser) silentSinceColdStart(vip netip.Prefix) bool {
	path := s.path(vip)
	silent := path.RouteLost() && !path.EverAnswered && path.KnownPorts.IsEmpty() && !s.facts.IsReflected(vip)
	if !silent || s.hasBeenBackup || !s.coldStarting() {
		return false
	}
	announced := false
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		theirs, _ := state.PathTo(vip)
		hasSign := len(theirs.Nodes) > 0 || theirs.Service.Answered() || theirs.Reflected
		answersNoProbes := state.Announcing && !s.net.ProbesOf(peer.Name).Answers
		if hasSign || answersNoProbes {
			return false
		}
		announced = announced || state.IsExported()
	}
	return announced
}

func (s *Analyser) coldStarting() bool {
	return s.facts.SawColdStart && s.view.Within(s.facts.FirstExportAt, timing.ColdStartWindow)
}

// BackupStarted records that this node has announced a backup route. After that, the node announces no further backup route merely because
// a VIP has never answered; see the method silentSinceColdStart.
func (s *Analyser) BackupStarted() { s.hasBeenBackup = true }

// servesOnlyItsSite decides whether a standby may ignore the backup route of another site.
//
// Suppose that the active node a1 has lost its uplink, and b1 in a second site announces a backup route. The standby c1 in a third site
// ignores that backup route while the routers have no path to any active node. The routers between the sites may still keep the route of
// a1, and prefer it to the backup route of b1. That backup route then cannot help the site of c1, which needs its own.
//
// Without this rule, c1 would wait for the result of the attempt of b1, and the clients in the site of c1 would be without service for
// longer.
//
// Script: silent-uplink-three-sites.
func (j judge) servesOnlyItsSite(peer *cluster.NodeView) bool {
	if !peer.Service(j.view.Name).Backup || !j.view.Node.IsRemote(peer.Name) || j.own.Act.Announcing() {
		return false
	}
	return !slices.ContainsFunc(j.view.Announcers(), func(other *cluster.NodeView) bool {
		return !other.Service(j.view.Name).Backup && !j.net.ProbesOf(other.Name).Unroutable()
	})
}
