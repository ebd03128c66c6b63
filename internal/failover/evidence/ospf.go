package evidence

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/timing"
	"rhid/internal/sys/times"
)

// This file allows for the timers of OSPF, whether it runs on the hosts or carries the VIPs between the sites.
//
// Capability: OSPF.

// usesBGP decides whether the routes that BGP routers reflect say anything about this service.
//
// The reflected routes count only if the service is announced over BGP. A node may run BGP for other services.
//
// Without this rule, standbys would expect the service's OSPF routes in BGP, declare them gone, and take over from healthy nodes.
//
// Script: ospf-ignores-bgp-hints.
func (s *Analyser) usesBGP() bool { return s.view.Via(model.ViaBGP) }

// staleRouteTime decides how long the routers keep the route of a node that has gone silent.
//
// The routers keep the route for the hold time with BGP, and with OSPF for the dead interval in kernel.ospf. BFD does not count, because
// its session may be down.
//
// Without this rule, an OSPF successor would step down for a loss that the silent node's route still causes.
//
// Scripts: ospf-silent-host, ospf-long-dead-interval.
func (s *Analyser) staleRouteTime(node string) time.Duration {
	return s.view.Node.Config().RouteLifetime(s.view.Model.Conf, node)
}

// aboutToBeConfirmed decides whether an OSPF backup route is announced early.
//
// If no path leads to any announcer, the backup route is announced OSPFBackupLead (0.65 s) before the loss is confirmed. At the worst
// metric the backup route attracts no traffic unless the routers have lost the active node's route.
//
// Without this rule, clients would wait up to a second longer, because some routers calculate routes only once a second.
//
// Script: ospf-backup-lead.
func (s *Analyser) aboutToBeConfirmed(vip netip.Prefix) bool {
	path := s.path(vip)
	wait := s.lossTime() - timing.LossNoticed - timing.OSPFBackupLead
	harmless := !s.usesBGP() && s.view.Model.WorstRankLoses() && !slices.ContainsFunc(s.view.Announcers(), s.net.HasPathTo)
	if !harmless || !path.EverAnswered || !path.RouteLost() || wait < timing.LossConfirm {
		return false
	}
	return s.view.Elapsed(s.lossVerdicts[vip].unexplainedSince, wait)
}

// isInOtherArea reports whether the configuration puts this node into an OSPF area other than the backbone, and a peer outside that area.
// The area's routers then prefer this node's route to the peer's route, whatever the costs are (RFC 2328, 16.4.1).
func (s *Analyser) isInOtherArea(peer string) bool {
	areaOf := func(node string) netip.Addr {
		area, _ := config.ParseArea(cmp.Or(s.view.Node.Config().OSPFLinkOf(node).Area, "0")) // The configuration has been validated.
		return area
	}
	own := areaOf(s.self())
	return !s.usesBGP() && !own.IsUnspecified() && own != areaOf(peer)
}

// OwnRouteMayBeLate decides how long a node that has its OSPF neighbours back is not blamed for packets that do not arrive.
//
// A router uses this node's routes only when the LSAs of both ends describe the new adjacency. Those LSAs may be delayed or dropped, so for
// DroppedLSA (10 s) only a fault that strikes packets which have arrived counts against this node.
//
// Without this rule, the nodes of a site that returns would step down one after the other, just before their routes begin to work.
//
// Scripts: adjacency-returns-before-routes, adjacency-returns-beside-fault.
func (s *Analyser) OwnRouteMayBeLate() bool {
	return s.view.Via(model.ViaKernel) && !s.usesBGP() && s.view.Within(s.reconnectedAt, timing.DroppedLSA)
}

// lsaDueAt decides when a successor's LSA must have been flooded at the latest.
//
// Two things can delay the LSA, and the later time counts. First, another node of the successor's site may have withdrawn before the
// successor announced. The site's router has then flushed the VIP's LSA, and may delay the next LSA until LSAInterval (7 s) after that
// withdrawal. Second, the successor may have been out of contact. The routers between the successor and this node have then just converged,
// and may have dropped LSAs. A dropped LSA is due DroppedLSA (10 s) after the successor is heard again.
//
// Without this rule, a guarded withdrawal would come too early, fail, and block a handover that would have worked.
//
// Scripts: wait-for-delayed-lsa, wait-for-routers-to-settle.
func (s *Analyser) lsaDueAt(successor *cluster.NodeView) time.Time {
	due := successor.Since.Add(timing.DroppedLSA)
	announcedAt := s.facts.Peer(successor.Name).AnnouncingSince
	for peer := range s.view.Node.Peers {
		flushedAt := s.facts.Peer(peer.Name).WithdrawnAt
		if peer.Site == successor.Site && !flushedAt.After(announcedAt) {
			due = times.Max(due, flushedAt.Add(timing.LSAInterval))
		}
	}
	return due
}

// mayBeRejected decides whether some routers may still be rejecting the OSPF route of a successor that withdrew it only recently.
//
// An FRR router may remember a withdrawn LSA for FlushedLSAMemory (70 s). If the successor's host has forgotten the LSA and announces again
// in that time, the router mistakes the new LSA for an old one. The route therefore counts as possibly rejected for RejectedLSA (20 s)
// after the announcement, or for convergence_time if that is shorter. If rhid has told FRR on the other nodes' hosts to keep withdrawn LSAs
// for more than 70 s, the same wait applies for that longer time, because those hosts are OSPF routers too.
// The route is not rejected in three cases. First, the successor reports that it has continued its LSA sequence numbers. Second, the
// successor runs FRR and all VIPs are IPv6, because ospf6d gives each announcement a new ID. Third, the successor runs BIRD and has not
// been out of contact since its withdrawal, because BIRD forgets an LSA only when it restarts.
//
// Without this rule, a quick fail-back would withdraw the only route that those routers have, and their clients would fail.
//
// Scripts: wait-for-rejected-lsa, kept-lsa-needs-no-wait.
func (s *Analyser) mayBeRejected(successor *cluster.NodeView) bool {
	conf := s.view.Node.Config()
	route := s.facts.Peer(successor.Name)
	// If the successor is unheard, the time of its announcement is not known. Use the time at which contact was lost, because such a node
	// takes over soon after that.
	announcedAt := cmp.Or(route.AnnouncingSince, successor.Since)
	hasReturned := !route.FlushedAt.IsZero() && announcedAt.Before(s.facts.ForgottenAt(successor.Name))
	birdRemembers := conf.Kernel.IsBIRD() && successor.Since.Before(route.FlushedAt)
	frrRemembers := successor.Liveness == cluster.Alive && successor.Service(s.view.Name).ContinuesLSAs
	// Only a node with FRR has this capability, and FRR gives each IPv6 announcement a new LSA ID.
	getsNewLSAs := successor.State.Has(cluster.CapabilityKeptLSAs) && !s.facts.HasIPv4LSAs()
	dependsOnOSPF := s.view.Via(model.ViaKernel) && !s.usesBGP()
	if !hasReturned || !dependsOnOSPF || birdRemembers || frrRemembers || getsNewLSAs {
		return false
	}
	return s.view.Within(announcedAt, min(timing.RejectedLSA, conf.Cluster.ConvergenceTime))
}

// KeepFlushedLSAs records that this node has withdrawn the service; see [observed.Facts.KeepFlushedLSAs].
func (s *Analyser) KeepFlushedLSAs() { s.facts.KeepFlushedLSAs() }

// MayFillInFor decides whether a node whose LAN has lost its OSPF routes keeps its route in addition to the route of a successor in another
// site.
//
// While the LAN has no OSPF routes, this node's route attracts no client. The node keeps the route during that time only while routers may
// be rejecting the successor's route (see mayBeRejected). Once the LAN has routes again, this node's route carries traffic. The node then
// keeps it for LSAInterval (7 s), because the LAN's routers may still lack the successor's route. After that, the ordinary handover
// withdraws this node's route.
//
// Without this rule, clients would have a second outage just after the LAN has recovered.
//
// Scripts: lan-returns-beside-rejected-lsa, lan-returns-beside-rejected-lsa-unheard, lan-returns-without-successors-route.
func (s *Analyser) MayFillInFor(successor *cluster.NodeView) bool {
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool {
		if s.routeGap(vip).Lasts() {
			return s.mayBeRejected(successor)
		}
		return s.lanRoutesChangedLately(vip)
	})
}

// routeMayBeLate decides whether a successor's route may still be on its way here.
//
// The route may be late if none of this node's probes has reached the successor since the successor took over. If the successor is in
// another site, the route may also be late if the probes reached it, but were lost again within LSAInterval (7 s) of its announcement. For
// example, after a1 crashes, the probes of b1 follow the old LSA of a1 into that site and reach the successor a2 there, which proves
// nothing about the LSA of a2. If b1 becomes a backup while the route may be late, b1 later tests for the route with a guarded withdrawal.
//
// Without this rule, b1 would conclude that the route of a2 cannot reach its site. b1 would never try to withdraw its backup route, and
// would keep its site's clients for ever.
//
// Script: late-route-after-takeover.
func (s *Analyser) routeMayBeLate(node string) bool {
	route := s.facts.Peer(node)
	tookOver := route.AnnouncingSince.After(s.facts.FirstExportAt)
	if route.ReachedAt.Before(route.AnnouncingSince) {
		return tookOver || s.facts.SawColdStart
	}
	lostEarly := route.ProbesLostAt.After(route.ReachedAt) && route.ProbesLostAt.Sub(route.AnnouncingSince) < timing.LSAInterval
	return tookOver && lostEarly && s.view.Node.IsRemote(node)
}
