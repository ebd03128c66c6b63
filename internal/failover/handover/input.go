package handover

import (
	"net/netip"
	"slices"
	"time"

	"rhid/services"
)

// Election is what the election means for this node.
type Election uint8

// The results of an election.
const (
	Undecided Election = iota // the election has no result yet, so the route must stay as it is
	Elected
	Outranked // this node can serve, but others are elected, and their routes have not converged
	Replaced  // this node can serve, and the election no longer needs its route
	Failing   // this node cannot serve, but `all_down`, `max_withdrawals` or `drain_time` keeps its route for now
	Failed    // this node cannot serve, or the whole service is drained
)

// NeedsEvidence reports whether Next may read Input.Evidence.
func (e Election) NeedsEvidence() bool { return e == Outranked || e == Replaced || e == Failing }

// Classify derives the result from the election's services.Verdict. canServe says whether this node itself is able to serve.
func Classify(verdict services.Verdict, canServe bool) Election {
	switch {
	case verdict == services.Undecided:
		return Undecided
	case verdict == services.Announce:
		return Elected
	case canServe && verdict == services.Hold:
		return Outranked
	case canServe:
		return Replaced
	case verdict == services.Hold:
		return Failing
	default:
		return Failed
	}
}

// Input is all that a transition depends on, besides the machine and the time.
type Input struct {
	Election Election
	Proposed Action // what the election alone would do with the route
	Own      Own
	Evidence Evidence
	Requests Requests
	Settings Settings

	PeerIsGuarded bool // a live peer is in a guarded withdrawal
}

// Own is the state of this node itself.
type Own struct {
	Name      string
	Fitness   services.Fitness
	Reason    services.Reason
	Drained   bool // an operator or a reload has drained the node; this is true even if a fault makes its fitness worse than Drained
	InRouters bool // a router has the node's route
	Useless   bool // the node has stepped down, because its clients are not served
	// The node is allowed to announce a backup route: it is in the takeover order, knows its peers' states, is not stopping, has any quorum
	// that is required, and knows of nothing that would keep it from exporting a route.
	MayBackUp bool
	Hides     DeadRoute
}

// DeadRoute is a stale route that this node displaces, and that would get the clients if this node gave up its takeover attributes. The
// zero value means that there is none.
type DeadRoute struct {
	Node    string
	Lasting bool // The route will not expire.
}

// Requests has the times at which this node was last asked to give up its route, normally by an operator's command.
type Requests struct {
	Move time.Time // the last command that moves the service off this node
	// The last such command that also withdraws a backup route: a drain, fail-back or shift, but not a switch (services.Pin).
	Withdrawal time.Time
}

// Settings come from the configuration.
type Settings struct {
	DrainTime       time.Duration
	ConvergenceTime time.Duration
	HoldUnverified  bool // `unverified_handover: hold` is set, which forbids guarded withdrawals
	FreeGuards      int  // how many more VIPs can get the fast path probes that a guarded withdrawal needs
}

// Evidence is what is known about the paths to the service.
type Evidence struct {
	VIPs        []VIP
	Dependents  []string      // the peers whose path probes arrive at this node
	Hidden      bool          // this node's path probes arrive at another node of its site, and that node is not elected either
	Propagation time.Duration // how long a new route may take to carry traffic
	// HealthyRouteSince is since when some healthy peer has announced; zero if none does.
	HealthyRouteSince time.Time
	// KeepsBeingCutOffSince is since when this site has needed a route again and again, because the successors' site keeps going silent. It
	// is zero if that is not so.
	KeepsBeingCutOffSince time.Time
	Successors            Successors
	Loss                  Loss
	Replacement           Replacement
}

// Replacement describes how one backup takes the clients of another backup.
type Replacement struct {
	Awaited bool // this node is drained or stopping, and another can take its clients
	// How many routes of the worst rank this node's route must beat, because their nodes are drained or stopping, or because those routes did
	// not restore the service.
	Outranks int
}

// VIP is the evidence about one VIP.
type VIP struct {
	Prefix      netip.Prefix
	Verifiable  bool // the successors would answer probes of this VIP, so probes can show whether this node's route is unused
	Answered    bool // this node's probes reach some node
	ReachesSelf bool // this node's probes reach this node
	Lost        bool // this node's probes are lost
	// The service probes of a port have only just been lost, and the node that has the VIP is about to check whether its clients are served.
	AwaitsClients  bool
	AtHealthyPeers bool     // the VIP's traffic goes to healthy peers
	LostAt         []string // the peers that have no sign of any route to the VIP
}

// Successors is the evidence about the elected peers that have exported their routes.
type Successors struct {
	Fingerprint
	WentSilent  bool      // a successor has just stopped answering probes
	Unroutable  bool      // the routed path to every successor is known to be down
	Refused     bool      // the routers are known not to use some successor's route
	HintExpired bool      // a hint said that a successor's route is gone, and probes have not confirmed it
	MayBeLate   bool      // a successor's route is new, and may still be on its way to this site
	OverIGP     bool      // an IGP carries the successors' routes here, so no advertisement interval applies
	SameAS      bool      // the successors' routers are in the same AS as this node's, so the routers compare the MEDs
	InOtherArea bool      // a successor is outside this node's OSPF area, so this area's routers prefer this node at any rank
	LSADueAt    time.Time // until when a router that has just flushed an LSA may delay the successors' LSA
	ReturnedAt  time.Time // when the routed path or the gossip to a successor last came back
	// SiteStartedAt is when a successor's site returned from a silence in which that successor restarted, as after a loss of power.
	SiteStartedAt time.Time

	MayBeRejected bool // a successor's OSPF route has returned so soon that some routers may not accept it yet
	// This node's LAN is recovering from a loss of its OSPF routes, and some routers may have this node's route but not yet the successor's.
	NeedFillIn bool
}

// Fingerprint sums up the state of the successors' routes. A guarded withdrawal that has failed would fail again while the fingerprint
// stays the same.
type Fingerprint struct {
	Routes   string // the successors' terms, and how often the routed path to each has recovered
	Accepted bool   // each successor's own routers use that successor's routes, or the better routes of another successor
}

// Loss is a VIP that the clients in this node's part of the network cannot reach. The zero value means that there is none.
type Loss struct {
	VIP       netip.Prefix
	ColdStart bool // no probe of the VIP has ever been answered, so a firewall may be the cause
	Position  int  // how many standbys should announce a backup route before this node does
}

func (e *Evidence) find(prefix netip.Prefix) (VIP, bool) {
	i := slices.IndexFunc(e.VIPs, func(v VIP) bool { return v.Prefix == prefix })
	if i < 0 {
		return VIP{}, false
	}
	return e.VIPs[i], true
}

func (e *Evidence) where(match func(VIP) bool) []VIP {
	return slices.DeleteFunc(slices.Clone(e.VIPs), func(v VIP) bool { return !match(v) })
}

// verifiable returns the VIPs for which probes can prove that this node's route is unused.
func (e *Evidence) verifiable() []VIP { return e.where(func(v VIP) bool { return v.Verifiable }) }

// drawsTraffic reports whether the path probes of some node, including this one, arrive at this node.
func (e *Evidence) drawsTraffic() bool {
	return len(e.Dependents) > 0 || slices.ContainsFunc(e.VIPs, func(v VIP) bool { return v.ReachesSelf })
}

func (v VIP) reachesNoNode() bool { return v.Lost && !v.AtHealthyPeers }
