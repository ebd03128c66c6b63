// Package takeover chooses the route attributes of an elected node while another node's route may be stale.
//
// A host that goes silent and keeps its carrier leaves its route in the routers until their hold time ends.
// But a lost heartbeat may only be a pause, or a fault of the management network. So the elected node is
//
//	Tentative    at a worse rank, which draws traffic only if the other route has gone
//	Displacing   with the takeover attributes, once the loss is confirmed and until the other route has gone
//	Regular      at its rank otherwise
//
// Next is a pure function. "Script" names a file in internal/test/sim/testdata.
package takeover

import (
	"time"

	"rhid/internal/failover/timing"
)

// Mode is how an elected node announces.
type Mode uint8

// The modes.
const (
	Regular Mode = iota
	Tentative
	Displacing
)

// Machine is a mode, with what it remembers. The zero value is that of a node that is not elected.
type Machine struct {
	Mode  Mode
	Level uint32 // of the takeover attributes
	From  string // the silent node that it has displaced, which must not draw the traffic back
	// AwaitsOtherSites lets their active nodes take the takeover attributes first, or this route
	// would draw their clients. Scripts: silent-host-with-site-scope, silent-host-with-preferred-site-scope.
	AwaitsOtherSites bool
	// Concedes loses the tie with the route of a node behind a partition, so that its clients stay when the link returns.
	Concedes bool
	// Unselected means that a silent node's route still has the traffic, so that this node does not supersede it.
	Unselected bool
	// LastRank is its rank when it was last not tentative. It keeps that while it is; 0 if it was a standby.
	LastRank int

	elected   bool
	since     time.Time // of the mode
	displaced Stale     // the route of the last takeover
	persists  bool      // that route has outlived the hold time

	unansweredSince time.Time // since when it concedes to a route whose loss is confirmed
	concessionEnded bool      // that has lasted for timing.Rejoin
}

// Evidence is what the elected node knows.
type Evidence struct {
	Stale         Stale
	PeerMissing   bool // a candidate's heartbeat is lost, so it may have taken over
	PeerAnnounces bool // a live peer is active, or answers the probes, and the silent node does not
	Selected      bool // this node's probes come back to it
	Answered      bool // some host answers them
}

// Stale is a peer's route that may still be in the routers although it serves nobody. Its zero value is none.
type Stale struct {
	Node     string
	Term     uint64
	Level    uint32        // of its own takeover attributes
	Lifetime time.Duration // in its routers

	Silent     bool // its heartbeat is lost; otherwise it has failed or stepped down
	Permanent  bool // its routers have no hold timer, or its sessions last, so Lifetime does not apply
	Probed     bool // probes can tell whether it serves
	Confirmed  bool // they have been lost for loss_time
	SiteAlive  bool // its site shows a sign of life, so this is no partition
	Superseded bool // another node has been active since
	Yields     bool // its version of rhid follows Machine.From, and it does not say that it can serve
}

// Input is all that a transition depends on, besides the machine and the time.
type Input struct {
	Evidence

	Rank       int  // that the election gives
	Earlier    bool // this node announced before the stale route's node did, so it is that node that concedes
	RankOnly   bool // its routes have no takeover attributes, as with OSPF
	Contending bool // the node that it has displaced is back, and has not lowered its rank yet
	SharesAS   bool // with scope: site, the routers compare its MED with that of another site's active node
	LossTime   time.Duration
}

// Next returns the next machine of an elected node, and when time alone may change it (zero for never).
func Next(m Machine, in *Input, now time.Time) (Machine, time.Time) {
	t := transition{Machine: m, in: in, clock: timing.At(now)}
	mayStillServe := in.Stale.Silent && in.Stale.Probed && !in.Stale.Superseded
	promoted := in.Rank < t.LastRank && t.Mode == Regular // Script: second-announcer-keeps-its-rank.
	if (!t.elected || promoted) && mayStillServe {
		t.enter(Tentative)
	}
	t.Unselected = t.isUnselected()
	t.elected = true
	switch t.Mode {
	case Regular:
		t.regular()
	case Tentative:
		t.tentative()
	case Displacing:
		t.displacing()
	}
	if in.Stale.Node == t.From && !in.Stale.SiteAlive { // the sign of life was out of date
		t.From = ""
	}
	if t.Mode != Tentative {
		t.LastRank = in.Rank
	}
	t.trackConcession()
	// An answer shows that they have. None comes if the routers prefer their own site, or from an older release.
	t.AwaitsOtherSites = t.AwaitsOtherSites && t.Mode == Displacing && in.SharesAS && !in.Answered && t.clock.Within(t.since, timing.Turn)
	return t.Machine, t.clock.Deadline()
}

type transition struct {
	Machine

	in    *Input
	clock timing.Clock
}

// trackConcession stops conceding to a route that answers nothing: the routers may keep it for minutes.
// A short silence ends before that, and moves no client. Scripts: silent-uplink-in-one-as, router-stalls-with-gossip.
func (t *transition) trackConcession() {
	in := t.in
	facesSilentNode := !in.RankOnly && t.Mode == Regular && in.Stale.Silent
	concedes := facesSilentNode && (t.Concedes || (!in.Stale.SiteAlive && !in.Earlier))
	t.clock.TrackSince(&t.unansweredSince, concedes && in.Stale.Confirmed)
	t.concessionEnded = facesSilentNode && (t.concessionEnded || t.clock.Elapsed(t.unansweredSince, timing.Turn))
	t.Concedes = concedes && !t.concessionEnded
}

// isUnselected holds for a route that began as tentative, until it draws a probe or the stale one must have expired.
// Script: ospf-short-silence.
func (t *transition) isUnselected() bool {
	in := t.in
	stillHidden := t.Unselected && (in.RankOnly || (t.Mode == Regular && t.clock.Within(t.since, in.Stale.Lifetime)))
	return in.Stale.Silent && !in.Selected && (t.Mode == Tentative || stillHidden)
}

// regular displaces a route whose loss is confirmed. If one returns as soon as the takeover
// has ended, its node still has a session, and the takeover lasts until that node is heard.
func (t *transition) regular() {
	stale := t.in.Stale
	again := stale.Node == t.displaced.Node && stale.Term == t.displaced.Term
	if t.mayDisplace() && (!again || (stale.Silent && t.clock.Within(t.since, stale.Lifetime))) {
		t.persists = again
		t.displace()
	}
}

// tentative waits until it is known whether the other node serves. Scripts: short-blip, ospf-blip, paused-daemon.
func (t *transition) tentative() {
	switch in := t.in; {
	case t.mayDisplace():
		t.displace()
	case in.Selected, in.PeerAnnounces, !in.PeerMissing, in.Stale.Confirmed:
		t.enter(Regular)
	case in.Answered:
		t.since = t.clock.Now
	case t.clock.Elapsed(t.since, in.LossTime+timing.Rejoin):
		t.enter(Regular)
	}
}

// displacing returns to rank 0 when the stale route has gone, so that the next takeover can win too.
// Routers advertise only their best route, so unless its node can say so, only the hold time tells.
func (t *transition) displacing() {
	stale := t.in.Stale
	remains := (stale.Node == t.displaced.Node && stale.SiteAlive) || t.in.Contending
	expires := !t.persists && !stale.Permanent
	if !remains || t.in.Rank > 0 || (expires && t.clock.Elapsed(t.since, t.displaced.Lifetime)) {
		t.enter(Regular)
	}
}

// mayDisplace is false in a partition, where a better route would take the other side's
// clients when the link returns. Script: silent-link-between-sites.
func (t *transition) mayDisplace() bool {
	return t.in.Stale.Confirmed && t.in.Stale.SiteAlive && t.in.Rank == 0 && !t.in.RankOnly
}

func (t *transition) displace() {
	t.enter(Displacing)
	t.Unselected = false
	t.AwaitsOtherSites = true
	t.displaced = t.in.Stale
	t.Level = t.in.Stale.Level + 1
	if t.displaced.Yields {
		t.From = t.displaced.Node
	}
	t.clock.WakeAt(t.since.Add(t.displaced.Lifetime))
}

func (t *transition) enter(mode Mode) {
	t.Mode = mode
	t.Level = 0
	t.since = t.clock.Now
}

// IsTentativeStandby reports a tentative route of a node that was a standby before.
func (m *Machine) IsTentativeStandby() bool { return m.Mode == Tentative && m.LastRank == 0 }

// Displaced returns the node whose route the takeover attributes are against, or "".
func (m *Machine) Displaced() string {
	if m.Mode != Displacing {
		return ""
	}
	return m.displaced.Node
}
