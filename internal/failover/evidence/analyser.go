package evidence

import (
	"cmp"
	"maps"
	"net/netip"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/handover"
	"rhid/internal/failover/observed"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/tried"
	"rhid/internal/failover/view"
	"rhid/internal/observe/pathprobe"
	"rhid/services"
)

// Analyser draws this node's conclusions about one service, and has the facts that they are drawn from.
type Analyser struct {
	// UnreachableSince is when some node began to find a VIP unreachable. It is zero if no node does.
	UnreachableSince time.Time

	view  *view.Service
	net   *observed.Network
	facts *observed.Facts

	peerVerdicts map[string]*peerVerdict
	arrivals     arrivalVerdict
	lossVerdicts map[netip.Prefix]*lossVerdict
	losses       lossTally
	partialLoss  partialLossVerdict

	tried   *tried.Record
	cutOffs cutOffs

	lanFault         cluster.LANFault
	lanGaps          timing.Gaps
	isInLANGapNow    bool
	servedInGapSince time.Time // since when clients connect although the LAN's routers seem to fail

	sitePeerSuspectsSince time.Time // since when a peer in this site reports a loss
	serversFailSince      time.Time // since when Own.ServersFail is true
	disconnectedAt        time.Time // when Own.Disconnected was last true
	reconnectedAt         time.Time // when Own.Disconnected became false again; zero while it is true, and if it never was

	terminalsFellSilent bool // Own.FellSilent, as of the last Update
	hasBeenBackup       bool
	probeRate           pathprobe.Rate
}

// Own is the state of this node's own route. The engine's stages that run after this package set it, so it is from the previous evaluation.
type Own struct {
	Act           status.Act
	Export        *status.Export
	ExportedSince time.Time
	Handover      handover.State
	CutOff        bool      // This node had no route to the active node; see Summary.CutOff.
	ActiveSince   time.Time // since when this node is elected and announces with the attributes of its rank; otherwise zero
	Serving       bool      // This node's clients make progress, although probes are lost.
	FellSilent    bool      // Some of this node's terminals were busy, and have stopped sending.
	Disconnected  bool      // This node has no BGP session and no OSPF neighbour.
	SteppedDown   bool
	ServersFail   bool // All servers behind this node's proxy fail their checks.

	// AwaitsOwner means that another program has the VIP on another host, so the service probes go on even if no node announces.
	AwaitsOwner bool
}

// judge combines a Service with the state of this node's own route. The rules that need both are its methods.
type judge struct {
	*Analyser

	own *Own
}

// NewAnalyser returns a service of which nothing is known.
func NewAnalyser(v *view.Service, net *observed.Network) Analyser {
	facts := new(observed.NewFacts(v, net))
	return Analyser{view: v, net: net, facts: facts, tried: tried.NewRecord(v, facts), peerVerdicts: map[string]*peerVerdict{}}
}

// Paths has the facts and conclusions about VIPs. They are kept across a reload, even one that moves a VIP to another service.
type Paths map[netip.Prefix]savedPath

type savedPath struct {
	facts   *observed.Path
	verdict *lossVerdict
}

// SavePaths copies the facts and conclusions about the service's VIPs into a map before a reload. [Analyser.Configure] restores them from
// it.
func (s *Analyser) SavePaths(into Paths) {
	for vip, path := range s.facts.Paths {
		into[vip] = savedPath{facts: path, verdict: s.lossVerdicts[vip]}
	}
}

// Configure applies a reloaded configuration. The argument `saved` has what was known about the VIPs before the reload.
func (s *Analyser) Configure(saved Paths) {
	maps.DeleteFunc(s.peerVerdicts, func(name string, _ *peerVerdict) bool { return !s.view.Node.IsConfigured(name) })
	if s.view.Remote {
		s.facts.Configure(nil)
		return
	}
	savedFacts := map[netip.Prefix]*observed.Path{}
	s.lossVerdicts = make(map[netip.Prefix]*lossVerdict, len(s.view.VIPs()))
	for _, vip := range s.view.VIPs() {
		savedFacts[vip] = saved[vip].facts
		s.lossVerdicts[vip] = cmp.Or(saved[vip].verdict, new(lossVerdict))
	}
	s.facts.Configure(savedFacts)
	// The prober starts a new VIP with probing off. Assume that rate here, so that UpdateProbeRate reports a change and the rate is set again.
	s.probeRate = pathprobe.Off
}

// ApplyProbe records the result of the probes of a VIP.
func (s *Analyser) ApplyProbe(vip netip.Prefix, result pathprobe.Result) {
	s.restartSuspicionIfRouteReturns(vip, result)
	s.facts.ApplyProbe(vip, result)
}

// ApplyReverseProbe records whether a router's reply to a ping from the VIP has arrived.
func (s *Analyser) ApplyReverseProbe(target pathprobe.Target, result pathprobe.Result) {
	s.facts.ApplyReverseProbe(target, result)
}

// ForgetPaths clears the history of the probes, for `rhid forget-paths`.
func (s *Analyser) ForgetPaths() { s.facts.ForgetPaths() }

// RestoreHistory records that the probes of a VIP used to pass, because this node has restarted with a step-down for that VIP in its stored
// state.
func (s *Analyser) RestoreHistory(vip netip.Prefix) { s.facts.RestoreHistory(vip) }

// WasExported reports whether this node has ever known of a route of the service in a router.
func (s *Analyser) WasExported() bool { return !s.facts.FirstExportAt.IsZero() }

// RoutesChanged makes this node probe the service at the fast rate for a while.
func (s *Analyser) RoutesChanged() { s.facts.RoutesChanged() }

// TrackPeers records what the peers report. It returns the peers whose route has just been exported, and the peers that are heard again and
// have begun to announce meanwhile.
func (s *Analyser) TrackPeers() (exported, missed []string) {
	for peer := range s.view.Node.Peers {
		if s.peerVerdicts[peer.Name] == nil {
			s.peerVerdicts[peer.Name] = new(peerVerdict)
		}
	}
	exported, missed = s.facts.TrackPeers()
	for _, node := range missed {
		s.verdictOn(node).hint = hint{} // The hint was about the peer's earlier route.
	}
	return exported, missed
}

// Summary has the conclusions that this node's fitness depends on.
type Summary struct {
	// CutOff says why this node has no route to the active node, although that node's own site has one. It is "" otherwise.
	CutOff string
	// MayTry is true if this node may be elected although CutOff is set: an operator asks for a move, or the service has too few announcers.
	MayTry       bool
	ColdStarting bool          // The service was first announced moments ago.
	Propagation  time.Duration // how long a new route takes to carry traffic
}

// Update runs all steps, in the order that the package comment gives.
func (s *Analyser) Update(own *Own) Summary {
	j := judge{s, own}
	if own.Act.Announcing() {
		s.facts.RecordOwnRank(own.Act.Rank)
	} else {
		s.facts.RecordOwnRank(observed.Unannounced)
	}
	if own.Disconnected {
		s.disconnectedAt = s.view.Now
	}
	s.view.TrackSince(&s.reconnectedAt, !own.Disconnected && !s.disconnectedAt.IsZero())
	s.view.TrackSince(&s.serversFailSince, own.ServersFail)
	j.judgePeerRoutes() // step 1

	s.terminalsFellSilent = own.FellSilent
	s.facts.Record(observed.OwnRoute{Announcing: own.Act.Announcing(), Active: !own.ActiveSince.IsZero(), Exported: own.Export.All})
	j.judgeSYNProxy() // step 2
	s.facts.LearnPortHistory(own.Act.Verdict == services.Announce)

	s.tried.Update()
	for _, vip := range s.view.VIPs() {
		j.rememberServers(vip)
		j.judgeVIP(vip) // step 3
	}
	s.view.TrackSince(&s.UnreachableSince, s.countLosses()) // step 4
	j.trackCutOffs()
	for _, vip := range s.view.VIPs() {
		j.judgeGateway(vip) // step 5
	}
	s.lanFault = j.judgeLAN()
	for _, vip := range s.view.VIPs() {
		s.lossVerdicts[vip].filtered = j.isFiltered(vip) // step 6
		j.rememberFilter(vip)
		j.rememberLockedOut(vip)
		j.rememberAdmitted(vip)
		j.rememberPathFilter(vip)
	}

	j.judgePartialLoss() // step 7

	summary := Summary{ColdStarting: s.coldStarting(), Propagation: s.propagationTime()}
	summary.CutOff, summary.MayTry = j.cutOff() // step 8
	return summary
}

// Facts returns what has been observed, without any conclusion.
func (s *Analyser) Facts() *observed.Facts { return s.facts }

// Tried returns the record of the places that have been tried for an indirect sign.
func (s *Analyser) Tried() *tried.Record { return s.tried }

func (s *Analyser) path(vip netip.Prefix) *observed.Path { return s.facts.Paths[vip] }

func (s *Analyser) self() string { return s.view.Node.Self() }

func (s *Analyser) lossTime() time.Duration { return s.view.Node.Config().Cluster.LossTime }

// countsAsSitePeer reports whether a node is in this site, or uses this node's routers. It holds for this node too.
func (s *Analyser) countsAsSitePeer(node string) bool {
	return !s.view.Node.IsRemote(node) || s.sharesRouters(node)
}

// sharesRouters reports whether all of a node's routers are BGP neighbours of this node too.
func (s *Analyser) sharesRouters(node string) bool {
	return s.usesBGP() && s.net.BGP.Shared[node] != nil
}

// ReconnectedAt returns when this node got a session with a router again. It is zero while the node has none, and if it never lacked one.
func (s *Analyser) ReconnectedAt() time.Time { return s.reconnectedAt }

// LinkDown reports whether no probe gets to this node's router any more.
func (s *Analyser) LinkDown() bool { return s.net.OwnLinkDown() }

// LinkWorks reports whether this node's router returns the probes of this node's own address.
func (s *Analyser) LinkWorks() bool { return s.net.ProbesOf(s.self()).UplinkAnswers() }

// LinkJustFailed reports whether this node's router has stopped returning this node's probes, less than a hold time ago. If the routing
// session stays up for longer than that, the link works, and a firewall drops the probes.
func (s *Analyser) LinkJustFailed() bool {
	return !s.net.LinkFailedAt.IsZero() && s.view.Within(s.net.LinkFailedAt, s.staleRouteTime(s.self()))
}
