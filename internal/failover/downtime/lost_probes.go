package downtime

import (
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/sys/times"
)

// This file tells which losses of this node's probes are outages.
//
// Capability: reporting.

// bridgedGap is the longest loss of probes that a gap of one second can cause. Probes are sent at the fast rate when it ends.
const bridgedGap = 1150 * time.Millisecond

// mayBeLineGap reports whether a silence of another site is so brief, and so long after the previous one, that TCP bridges it.
func mayBeLineGap(silence period, previousEnd time.Time) bool {
	return silence.length() < bridgedGap && silence.from.Sub(previousEnd) >= timing.LinePause-timing.LossNoticed
}

// probeLoss is a time in which probes that used to pass are lost. The zero value means that they are not.
type probeLoss struct {
	since time.Time
	vip   netip.Prefix

	// The evidence for the service's state has shown failing clients from shownSince until shownAt.
	shownSince, shownAt time.Time

	hadRoute   bool // This node announced when the loss began.
	isRemote   bool // No node of this site had a route when the loss began, and this node's link has worked since.
	isShown    bool // That evidence still does.
	isHarmless bool // Clients, or the probes of a site peer, have been served meanwhile.
	lostLink   bool // This standby's own link has failed meanwhile, or shortly before.
	isShared   bool // A site peer has lost its probes too.

	clientsServedSince, peerServedSince time.Time
}

// trackLoss decides when a loss of this node's probes is an outage.
//
// A brief loss is an outage unless something shows that only the probes fail: clients are served, a site peer's probes pass, or this
// standby's own link is down or its routers have just returned. A gap of up to a second on the way to another site is none either, because
// TCP bridges it. A loss that lasts is an outage only if the evidence for the service's state shows failing clients. It then counts from
// its beginning to its end. Clients that are served during a brief loss show a filter that comes and goes. The budget then starts afresh,
// and no brief loss counts for GapMemory (30 s).
//
// Without this rule, the report would lack the outages that end before they are confirmed, or would count a filter against probes.
//
// Scripts: brief-losses-add-up, brief-losses-of-probes-move-nothing, line-keeps-going-silent, gateway-fails-over-and-back,
// site-returns-before-its-wan.
func (s *Accountant) trackLoss(v *view.Service, in *Facts, isDue, isShown bool) {
	if !in.Network.LinkFailedAt.IsZero() {
		s.linkFailedAt = v.Now
	}
	at := slices.IndexFunc(v.VIPs(), func(vip netip.Prefix) bool { return isLost(v, in, vip) })
	if at < 0 || !isDue {
		s.endLoss(v, in)
		return
	}
	if s.loss.since.IsZero() {
		s.beginLoss(v, in)
	}
	s.loss.vip = v.VIPs()[at] // A reload may have removed the VIP that was lost first.
	s.examineLoss(v, in)
	s.trackShownLoss(v, isShown)
}

func (s *Accountant) beginLoss(v *view.Service, in *Facts) {
	since := v.Now.Add(-min(lossTime(v), timing.LossNoticed))
	announced := in.Observed.AnnouncingSince
	routersJustReturned := in.Disconnected || v.Within(in.ReconnectedAt, timing.LSAInterval)
	s.loss = probeLoss{
		since:    since,
		hadRoute: !announced.IsZero() && announced.Before(since),
		isRemote: !hasRouteInSite(v, in),
		// A brief fault of the link may be over before the link's own probes show it.
		lostLink: announced.IsZero() && v.Now.Sub(s.linkFailedAt) < timing.GapMemory,
		// A site's routers return to its LAN before they return to the WAN. The other site's nodes know better what clients meet.
		isHarmless: routersJustReturned && slices.ContainsFunc(v.Model.Conf.Order, v.Node.IsRemote),
	}
}

// endLoss adds the present loss, if there is one and it was an outage.
func (s *Accountant) endLoss(v *view.Service, in *Facts) {
	loss := &s.loss
	if loss.since.IsZero() {
		return
	}
	loss.isRemote = loss.isRemote && !hasRouteInSite(v, in) // A loss that a takeover has ended was no mere gap.
	if s.lossCounts(v) {
		s.addOwn(v, loss.since, loss.describe())
	} else if !loss.isHarmless && !loss.isDoubtful() && loss.isShown {
		s.addOwn(v, loss.shownSince, loss.describe())
	}
	*loss = probeLoss{}
	s.lastLossEnded = v.Now
}

// examineLoss looks for signs that the present loss concerns only probes.
func (s *Accountant) examineLoss(v *view.Service, in *Facts) {
	loss := &s.loss
	clientsAreServed, othersAreServed := loss.compare(v, in)
	if clientsAreServed && !loss.isHarmless && v.Now.Sub(loss.since) < briefLimit(v) {
		s.account.budgetBegan = v.Now
	}
	// Once this node has lost its routers, its probes say nothing about its successor's clients. Until then, its own clients have failed.
	if in.Disconnected && loss.hadRoute && s.lossCounts(v) {
		s.addOwn(v, loss.since, loss.describe())
	}
	loss.isHarmless = loss.isHarmless || clientsAreServed || othersAreServed || in.Disconnected
}

// trackShownLoss adds the time that the evidence has needed to show the present loss. It needs that again at each node that a search tries.
func (s *Accountant) trackShownLoss(v *view.Service, isShown bool) {
	loss := &s.loss
	loss.isShown = isShown
	if !isShown {
		return
	}
	if unshown := (period{times.Max(loss.since, loss.shownAt), v.Now}); !loss.isHarmless && unshown.length() < longestDetection(v) {
		s.account.add(unshown)
		loss.shownSince = times.MinNonZero(loss.shownSince, unshown.from)
	} else if s.failingSince.IsZero() || loss.shownSince.IsZero() {
		loss.shownSince = v.Now
	}
	loss.shownAt = v.Now
}

// longestDetection is how long a loss may last before the evidence shows that it is an outage. An older loss is a filter against probes.
func longestDetection(v *view.Service) time.Duration { return briefLimit(v) + timing.ClientSample }

// lossCounts reports whether the present loss is a brief outage, as far as is known.
func (s *Accountant) lossCounts(v *view.Service) bool {
	loss := &s.loss
	if loss.since.IsZero() || loss.isHarmless || loss.isDoubtful() || v.Now.Sub(s.account.budgetBegan) < timing.GapMemory {
		return false
	}
	v.WakeAt(loss.since.Add(bridgedGap))
	isBridged := loss.isRemote && mayBeLineGap(period{loss.since, v.Now}, s.lastLossEnded)
	return !isBridged && v.Within(loss.since, briefLimit(v))
}

func (l *probeLoss) describe() string { return "no answer from " + l.vip.String() }

// isDoubtful reports whether the loss may be a fault of this standby's own link.
func (l *probeLoss) isDoubtful() bool { return l.lostLink && !l.isShared }

// isLost reports whether probes of a VIP that used to pass are lost, on the way there or through an announcer's gateway.
func isLost(v *view.Service, in *Facts, vip netip.Prefix) bool {
	path := in.Observed.Paths[vip]
	return path.PortLost() || (path.EverAnswered && path.RouteLost()) || (lacksGateway(in, vip) && !isProbedFromOtherSite(v))
}

// isProbedFromOtherSite reports whether some probes need this node's gateway for their answers. They measure its faults more exactly.
func isProbedFromOtherSite(v *view.Service) bool {
	for peer := range v.Node.Peers {
		isRunning := peer.Liveness == cluster.Alive || v.Now.Sub(peer.Since) < briefLimit(v)
		if isRunning && v.Node.IsRemote(peer.Name) && v.SameScope(peer) && slices.Contains(v.Model.Conf.Order, peer.Name) {
			return true
		}
	}
	return false
}

func lacksGateway(in *Facts, vip netip.Prefix) bool {
	return !in.Observed.AnnouncingSince.IsZero() && in.Network.WayOut(vip).Gateway.Lasts()
}

// compare checks the loss against the clients and the other nodes' probes, and reports which of them succeed. At the end of a
// real outage, the others may be served a moment sooner than this node's probes, so their success must last.
func (l *probeLoss) compare(v *view.Service, in *Facts) (clientsAreServed, othersAreServed bool) {
	peers := surveyPeers(v, in, l.vip)
	l.isShared = l.isShared || peers.lostInSite
	l.isRemote = l.isRemote && in.Network.LinkFailedAt.IsZero()
	l.lostLink = l.lostLink || (!in.Network.LinkFailedAt.IsZero() && !l.hadRoute)
	servesOwnClients := in.ServesClients
	clientsLead := timing.LossConfirm / 2
	isGatewayLost := lacksGateway(in, l.vip)
	if isGatewayLost {
		// A gateway fails far more often than it filters, so quiet clients do not acquit it. Its probes also return later than others.
		servesOwnClients = in.ClientsConnect
		clientsLead = timing.LossNoticed
	}
	// The clients of an announcer in another site may all be local, unless the probes are lost in that site too.
	v.TrackSince(&l.clientsServedSince, servesOwnClients || peers.serveThisSite || (peers.serveAnySite && peers.lostElsewhere))
	v.TrackSince(&l.peerServedSince, peers.reachVIP && !isGatewayLost) // The answers to a site peer need no gateway.
	return v.Elapsed(l.clientsServedSince, clientsLead), v.Elapsed(l.peerServedSince, timing.LossConfirm)
}

// peerReports is what the live peers say about a VIP.
type peerReports struct {
	serveThisSite, serveAnySite bool // An announcer sees that its clients are served.
	reachVIP                    bool // The probes of a standby pass, on a way that crosses this site.
	lostInSite, lostElsewhere   bool
}

func surveyPeers(v *view.Service, in *Facts, vip netip.Prefix) (r peerReports) {
	for peer := range v.Node.LivePeers {
		state := peer.Service(v.Name)
		isSitePeer := !v.Node.IsRemote(peer.Name)
		if state.Serving {
			r.serveThisSite = r.serveThisSite || isSitePeer || slices.Contains(in.Observed.Paths[vip].Nodes, peer.Name)
			r.serveAnySite = r.serveAnySite || v.SameScope(peer)
		}
		if theirs, isKnown := state.PathTo(vip); isKnown {
			r.notePath(v, &theirs, peer, in.Network)
		}
	}
	return r
}

func (r *peerReports) notePath(v *view.Service, theirs *cluster.Path, peer *cluster.NodeView, network *observed.Network) {
	isSitePeer := !v.Node.IsRemote(peer.Name)
	switch {
	case !theirs.Lost():
		endsInThisSite := len(theirs.Nodes) > 0 && !slices.ContainsFunc(theirs.Nodes, v.Node.IsRemote)
		// A fault of this node's link or routers may have stopped the peer's gossip too, so that its report is outdated.
		isCurrent := network.LinkFailedAt.IsZero()
		r.reachVIP = r.reachVIP || (isCurrent && !peer.Service(v.Name).Announcing && (isSitePeer || endsInThisSite))
	case isSitePeer:
		r.lostInSite = r.lostInSite || network.ProbesOf(peer.Name).Answers
	default:
		r.lostElsewhere = true
	}
}

// hasRouteInSite reports whether a node of this site announces, or did when it was last heard.
func hasRouteInSite(v *view.Service, in *Facts) bool {
	for peer := range v.Node.Peers {
		if !v.Node.IsRemote(peer.Name) && peer.Service(v.Name).IsExported() {
			return true
		}
	}
	return !in.Observed.AnnouncingSince.IsZero()
}
