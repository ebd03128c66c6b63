package failover

import (
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/takeover"
	"rhid/internal/failover/view"
	"rhid/services"
)

// takeoverState is the stage that acts when an active node goes silent.
type takeoverState struct {
	takeover.Machine

	activeSince   time.Time // zero unless it is elected, and no tentative standby
	replacedSince time.Time // zero unless all its probes arrive at a node that has taken over unheard
	losesByMED    bool      // its tentative route keeps its rank, with a MED that is one higher
}

// handsOver reports that this node was active, is healthy, and still waits for proof. An older peer
// would go on to the next standby while this node takes the service back.
func (s *service) handsOver() bool {
	state := s.handover.State
	waiting := state != handover.Standby && state != handover.Active && !state.IsBackup()
	return waiting && s.state.Fitness >= services.Trial && s.view.Node.LivePeersHave(cluster.CapabilityServiceProbes)
}

// advanceTakeover runs after the handover, and gives a tentative route its rank.
func (s *service) advanceTakeover(probes bool) {
	f := &s.takeover
	plan := &s.plan
	if plan.Verdict == services.Undecided {
		return
	}
	old := f.Machine
	elected := plan.Verdict == services.Announce && !plan.Degraded
	f.Machine = takeover.Machine{}
	f.losesByMED = false
	if elected && probes && !s.view.DNSOnly() {
		contender := s.view.PeerState(old.Displaced())
		in := takeover.Input{
			Evidence: s.evidence.ForTakeover(old.Displaced()), Rank: plan.Rank, LossTime: s.view.Node.Config().Cluster.LossTime,
			RankOnly:   !s.view.Via(model.ViaBGP),
			Contending: contender.Announcing && contender.Rank == 0,
		}
		in.SharesAS = len(otherSitesInAS(&s.view)) > 0
		in.Earlier = s.act.Verdict == services.Announce && s.term.number < in.Stale.Term
		next, deadline := takeover.Next(old, &in, s.view.Now)
		f.Machine, f.losesByMED = next, next.IsTentativeStandby() && canLoseByMED(&s.view, in.Stale.Node)
		s.view.WakeAt(deadline)
		// Two nodes that hear each other would outbid each other's term for ever. Script: last-resorts-come-to-rest.
		if next.Mode == takeover.Displacing && in.Stale.Silent && s.act.Announcing() {
			s.outlastTerm(in.Stale.Term)
		}
	}
	switch f.Mode {
	case takeover.Tentative:
		plan.Rank = s.tentativeRank()
		plan.Reason.Evidence = "at a worse rank until probes show whether a silent node still serves; " + plan.Reason.Evidence
	case takeover.Displacing:
		plan.Reason.Evidence = "with the takeover attributes, against the route of " + f.Displaced() + "; " + plan.Reason.Evidence
	case takeover.Regular:
	}
	s.view.TrackSince(&f.activeSince, elected && !f.IsTentativeStandby())
}

// otherSitesInAS returns the active nodes of the other sites' elections whose routers share an AS with this node's.
func otherSitesInAS(v *view.Service) []*cluster.NodeView {
	if v.Model.Conf.Scope != "site" || !v.Via(model.ViaBGP) {
		return nil
	}
	return slices.DeleteFunc(v.Announcers(), func(peer *cluster.NodeView) bool {
		sharesAS := v.Node.Config().RoutersShareAS(v.Node.Self(), peer.Name)
		return v.SameScope(peer) || peer.Service(v.Name).Rank > 0 || !sharesAS
	})
}

// takeoverLevel is that of this node's route. Within one AS it follows that of the other sites, so that each keeps its clients.
func (s *service) takeoverLevel() (level uint32) {
	if !s.takeover.AwaitsOtherSites {
		level = s.takeover.Level
	}
	if s.plan.Rank == 0 && !s.takeover.activeSince.IsZero() {
		for _, peer := range otherSitesInAS(&s.view) {
			level = max(level, peer.Service(s.view.Name).Takeover)
		}
	}
	return level
}

// canLoseByMED reports that a tentative route needs no worse rank, at which the routers would fall back to another
// site's route first. They compare the MEDs of nodes in one AS. Script: paused-daemon-with-site-scope.
func canLoseByMED(v *view.Service, silent string) bool {
	peer, known := v.Node.Config().Node(silent)
	return known && v.Model.Conf.Scope == "site" && v.Via(model.ViaBGP) && peer.ASN == v.Node.Model.Self.ASN
}

// tentativeRank of a standby is the worst with BGP. OSPF has no MED to win a tie there against
// a failed node's kept route or a backup, so it uses the next rank. Script: ospf-kept-route.
func (s *service) tentativeRank() int {
	switch worst := len(s.view.Model.Conf.Order); {
	case s.takeover.LastRank > 0:
		return s.takeover.LastRank
	case s.takeover.losesByMED:
		return s.plan.Rank
	case s.view.Via(model.ViaBGP):
		return worst
	default:
		return min(s.plan.Rank+1, worst)
	}
}

// mustWinTie reports that this node's tentative route must win a tie at the worst rank: a peer
// that it cannot hear may have failed, and keep its route. Script: kept-route-in-partition.
func (s *service) mustWinTie() bool {
	mayKeep := s.keepsWhenAllDown() || s.view.Node.Config().Cluster.MaxWithdrawals != 0
	atWorstRank := s.takeover.IsTentativeStandby() && !s.takeover.losesByMED
	return atWorstRank && mayKeep && s.view.Via(model.ViaBGP) && s.view.Model.Conf.Metric.Step > 1
}

// describe adds to what this node says about itself.
func (f *takeoverState) describe(state *services.State) {
	state.Tentative = f.Mode == takeover.Tentative || f.Unselected
	state.Takeover = f.Level
	state.TookOverFrom = f.From
}
