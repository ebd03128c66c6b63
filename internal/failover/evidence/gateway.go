package evidence

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/tried"
	"rhid/internal/sys/times"
	"rhid/services"
)

// If the path probes through the host's gateway are lost, the gateway may forward nothing at all, or it may drop just those probes. This
// file tells the two cases apart.
//
// Capability: stalled router.

// gatewayVerdict is what this node concludes about the present gap, which is a period in which the path probes through its gateway are
// lost.
type gatewayVerdict struct {
	began time.Time // when the gap began, which identifies the gap

	isFilter  bool // The gateway has forwarded other packets during the gap, so it drops only the probes.
	isOnTrial bool // This standby may be elected in spite of the gap, because no other node is left to serve.
	hasFailed bool // An announcer on this LAN has declared the gateway failed, and no longer offers to serve.

	contradictedSince time.Time // since when another site's service probes connect to a node on this LAN
	neededSince       time.Time // since when the service is lost, and no other node is fit
}

// gatewayGap returns the latest period in which the path probes through the host's gateway were lost. It returns the zero value if the
// gateway dropped only those probes, and forwarded other packets.
func (s *Analyser) gatewayGap(vip netip.Prefix) observed.Gap {
	gap := s.net.WayOut(vip).Gateway
	if verdict := &s.lossVerdicts[vip].gateway; verdict.isFilter && verdict.began.Equal(gap.Began) {
		return observed.Gap{}
	}
	return gap
}

// judgeGateway decides whether the gateway only filters the path probes.
//
// The gateway only filters if the path probes through it are lost for loss_time (2 s) while another site's service probes still connect to
// a node of this LAN. The answers to those service probes must leave through the gateway, so they prove that the gateway forwards other
// traffic. The conclusion holds until the path probes pass again.
//
// Without this rule, a filter on the gateways would take every standby out of the election, and a later fault of the active node would
// cause a lasting outage.
//
// Scripts: gateway-hides-no-host-fault, gateway-filter-keeps-standbys.
func (j judge) judgeGateway(vip netip.Prefix) {
	gap := j.net.WayOut(vip).Gateway
	verdict := &j.lossVerdicts[vip].gateway
	if !verdict.began.Equal(gap.Began) {
		*verdict = gatewayVerdict{began: gap.Began}
	}
	if !gap.Lasts() {
		return
	}
	j.view.TrackSince(&verdict.contradictedSince, j.otherSiteConnectsHere(vip))
	verdict.isFilter = verdict.isFilter || j.view.Elapsed(verdict.contradictedSince, j.lossTime())
	verdict.hasFailed = verdict.hasFailed || hasGivenUpLAN(j.view.Reported(j.self())) || j.hasSitePeerGivenUpLAN()
	verdict.isOnTrial = j.isTriedDespiteGateway(verdict)
}

// otherSiteConnectsHere reports whether the service probes of a node in another site connect to a node of this site. The node in the other
// site must still answer this node's probes, because its gossip may have been lost together with the gateway.
func (s *Analyser) otherSiteConnectsHere(vip netip.Prefix) bool {
	for peer := range s.view.Node.LivePeers {
		theirs, _ := s.ReportOf(peer, vip)
		servers := theirs.Nodes
		isCurrent := s.net.ProbesOf(peer.Name).Answers
		if len(servers) == 0 && s.lacksPathProbes(vip) {
			servers = s.view.Exporters()
			isCurrent = true // Only its heartbeat can tell.
		}
		arrivesHere := len(servers) > 0 && !slices.ContainsFunc(servers, s.view.Node.IsRemote)
		if s.view.Node.IsRemote(peer.Name) && theirs.Service == cluster.ServiceVerified && arrivesHere && isCurrent {
			return true
		}
	}
	return false
}

// isTriedDespiteGateway decides whether a standby may be elected although its path probes through the gateway are lost.
//
// Such a standby is normally not elected, but the gateway may only be filtering the probes. So the standby may be elected if the service is
// lost and no other node is fit. It stays eligible until another fit node announces. Several such standbys become eligible in takeover
// order, HoldDownStagger (0.3 s) apart. Once the standby announces, it has the usual time to show that its clients are served. The
// condition is stricter if the standby's own attempt has already failed, or if an announcer on this LAN has already declared the gateway
// failed. The standby is then eligible only after the service has had no route at all for IGPPropagation (2.2 s). Without any route, no
// probe could show that the gateway has been repaired.
//
// Without this rule, the service would stay at a node that serves nobody, although the standbys' gateway only filters the probes.
//
// Scripts: standby-behind-gateway-filter-is-tried, uncovered-site-is-dead.
func (j judge) isTriedDespiteGateway(verdict *gatewayVerdict) bool {
	var anyIsFit, fitNodeAnnounces bool
	var wait time.Duration
	order := j.view.Model.Conf.Order
	for peer := range j.view.Node.Peers {
		state := j.view.PeerState(peer.Name)
		isUnheardButAble := peer.Liveness != cluster.Alive && j.SaysAble(peer.Name)
		anyIsFit = anyIsFit || tried.IsFit(&state.State) || isUnheardButAble
		fitNodeAnnounces = fitNodeAnnounces || (tried.IsFit(&state.State) && state.IsExported())
		isEarlier := slices.Index(order, peer.Name) < slices.Index(order, j.self())
		if isEarlier && state.Code == services.CodeNoRouter && !state.Announcing {
			wait += timing.HoldDownStagger
		}
	}
	isLost := j.HasLoss() || len(j.view.Announcers()) == 0
	hasBeenTried := verdict.hasFailed || j.view.Reported(j.self()).LastAttempt().Tried
	if hasBeenTried {
		isLost = len(j.view.Announcers()) == 0 && !j.LeadsToAnotherHost()
		wait += timing.IGPPropagation
	}
	j.view.TrackSince(&verdict.neededSince, isLost && !anyIsFit && !j.own.Act.Announcing())
	if verdict.isOnTrial && !hasBeenTried {
		return j.own.Act.Announcing() || !fitNodeAnnounces
	}
	return j.view.Elapsed(verdict.neededSince, wait)
}

// IsOnTrial reports whether this node may be elected although its path probes through the gateway are lost, because no other node is left
// to serve; see the method isTriedDespiteGateway.
func (s *Analyser) IsOnTrial() bool {
	return slices.ContainsFunc(s.view.VIPs(), func(vip netip.Prefix) bool {
		return s.gatewayGap(vip).Lasts() && s.lossVerdicts[vip].gateway.isOnTrial
	})
}

// gatewayFailsSince returns the time from which the gateway counts as failing for this node, or zero. That is normally when the probes
// through the gateway were first lost. If this node was elected in spite of that loss (see isTriedDespiteGateway), the time is no earlier
// than its announcement.
func (s *Analyser) gatewayFailsSince(vip netip.Prefix) time.Time {
	gap := s.gatewayGap(vip)
	verdict := &s.lossVerdicts[vip].gateway
	isStandby := s.facts.AnnouncingSince.IsZero()
	switch {
	case !gap.Lasts(), isStandby && verdict.isOnTrial, !isStandby && s.lanFault == "" && !verdict.hasFailed:
		return time.Time{}
	case verdict.isOnTrial:
		return times.Max(gap.Began, s.facts.AnnouncingSince)
	default:
		return gap.Began
	}
}
