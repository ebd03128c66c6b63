// Package otherprogram applies the principle "whoever serves, stays" to a program such as keepalived, which has a VIP as an address on the
// LAN. The host that has the address is its owner. A host route from any other node would take the owner's clients, and reset their
// connections.
package otherprogram

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/fitness"
	"rhid/internal/failover/health"
	"rhid/internal/failover/last"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/internal/observe/lanwatch"
	"rhid/services"
)

// Capability: rejoining.

// Detector has what this node knows and concludes about another program that has the service's VIP.
type Detector struct {
	view     *view.Service
	last     *last.Result
	health   *health.Evaluator
	evidence *evidence.Analyser
	fitness  *fitness.Rater

	sign         lanwatch.Sign // the highest of the VIPs' signs
	wasSeen      bool          // There has been an owner since this node started.
	wasHere      bool          // This host has been the owner since then.
	ownerPeer    string        // the live peer whose host is the owner
	releasedAt   time.Time     // when a live peer last said that its host is no longer the owner
	unownedSince time.Time     // since when this node announces, and knows of no owner

	unprovenSince time.Time     // since when no node announces, and nothing shows that the owner serves
	isDismissed   bool          // The owner is taken to serve nobody, so this node does not wait for it.
	lastWord      services.Code // the last state of the node on the owner's host, unless its health check was failing

	isReplaced       bool // The cluster has the service to itself, so an answer on the LAN only raises an alarm.
	hasStoppedAsking bool // what package lanwatch was last told about isReplaced

	// These are the conclusions. Each evaluation computes them again.
	owner   cluster.Owner // what this node has seen itself
	waits   bool          // This node does not announce.
	follows bool          // This node takes over from the owner's node after a fault, but does not preempt it.
}

// NewDetector returns the state of a node that knows of no owner.
func NewDetector(v *view.Service, previous *last.Result, h *health.Evaluator, e *evidence.Analyser, f *fitness.Rater) Detector {
	return Detector{view: v, last: previous, health: h, evidence: e, fitness: f}
}

// Configure takes a new configuration, for every VIP of which package lanwatch asks again.
func (s *Detector) Configure() { s.hasStoppedAsking = false }

// Observe takes the signs of all VIPs, and reports whether that of the service has changed.
func (s *Detector) Observe(signs map[netip.Prefix]lanwatch.Sign) (changed bool) {
	before := s.sign
	s.sign = lanwatch.Unasked
	for _, vip := range s.view.VIPs() {
		s.sign = max(s.sign, signs[vip])
	}
	return s.sign != before
}

// UpdateAsking returns whether package lanwatch should ask for the VIPs at its full pace, and whether that has changed since the last call.
func (s *Detector) UpdateAsking() (asks, changed bool) {
	changed = s.hasStoppedAsking != s.isReplaced
	s.hasStoppedAsking = s.isReplaced
	return !s.isReplaced, changed
}

// Owner returns the owner that this node has seen itself.
func (s *Detector) Owner() cluster.Owner { return s.owner }

// OwnerIsElsewhere reports whether another host is the owner, even one that has been dismissed.
func (s *Detector) OwnerIsElsewhere() bool {
	return s.owner == cluster.OwnerIsOtherHost || s.ownerPeer != "" || s.isDismissed
}

// Claimant reports whether any host claims the VIP, whether or not it serves. The node is "" if no live node runs on that host.
func (s *Detector) Claimant() (node string, exists bool) {
	switch {
	case s.sign == lanwatch.Here:
		return s.view.Node.Self(), true
	case s.ownerPeer != "":
		return s.ownerPeer, true
	case s.sign == lanwatch.AnsweredByNode: // A live node would say so itself. Its host has the wrong sysctls, which has its own alarm.
		return "", s.missesCandidate()
	default:
		return "", s.sign == lanwatch.Answered
	}
}

// WasHere reports whether this host has been the owner since this node started.
func (s *Detector) WasHere() bool { return s.wasHere }

// Waits reports whether this node must not announce, because of an owner.
func (s *Detector) Waits() bool { return s.waits }

// Update finds the owner of the service's address, and concludes what this node may do.
func (s *Detector) Update() {
	hadOwner := s.owner != "" || s.ownerPeer != ""
	hasReleased := s.trackOwnerPeer()
	s.trackReplacement()
	s.trackProof()
	s.owner = ""
	switch {
	case s.sign == lanwatch.Here:
		s.owner = cluster.OwnerIsSender
	case s.isReplaced || s.isDismissed || s.view.Within(s.releasedAt, timing.OwnerRelease):
	case s.isAnswered(), s.sign == lanwatch.Unasked && s.probesReachOwner(hadOwner):
		s.owner = cluster.OwnerIsOtherHost
	case s.ownerPeer != "" && s.lastWord == "": // That peer cannot probe its own host, and would otherwise page.
		s.owner = cluster.OwnerIsOtherHost
	}
	s.wasSeen = s.wasSeen || s.owner != "" || s.ownerPeer != ""
	s.wasHere = s.wasHere || s.owner == cluster.OwnerIsSender
	if s.follows && hasReleased {
		s.fitness.StartHoldDown(fitness.OtherProgramEnded)
	}
	s.waits, s.follows = s.yieldsToOwner()
}

// probesReachOwner reports whether the service probes connect to an owner, which may be the host of a candidate that has not reported. That
// is the only sign of an owner whose VIP is in no subnet of this host. A new owner must be a host without rhid. One that is known already
// may answer path probes too, because its daemon is starting or has just ended.
func (s *Detector) probesReachOwner(isKnown bool) bool {
	return s.evidence.AnotherHostAnswers() && (isKnown || !s.evidence.ReachesAnyNode()) && s.missesCandidate()
}

// missesCandidate reports whether another candidate has not reported, or has ended.
func (s *Detector) missesCandidate() bool {
	return slices.ContainsFunc(s.view.Model.Conf.Order, func(node string) bool {
		return node != s.view.Node.Self() && s.view.PeerState(node).Fitness == services.Unknown
	})
}

func (s *Detector) isAnswered() bool {
	return s.sign == lanwatch.Answered || s.sign == lanwatch.AnsweredByNode
}

// trackOwnerPeer finds the live peer whose host is the owner, and reports whether a live peer has just ceased to be that.
func (s *Detector) trackOwnerPeer() (hasReleased bool) {
	previous := s.view.Node.Peer(s.ownerPeer)
	s.ownerPeer = ""
	for peer := range s.view.Node.LivePeers {
		if peer.Service(s.view.Name).Owner == cluster.OwnerIsSender {
			s.ownerPeer = peer.Name
		}
	}
	hasReleased = s.ownerPeer == "" && previous != nil && previous.Liveness == cluster.Alive && previous.Service(s.view.Name).Term > 0
	if hasReleased {
		s.releasedAt = s.view.Now
	}
	return hasReleased
}

// trackReplacement ends the search for an owner once the cluster announces the service without one, so that nothing on the LAN can delay a
// later failover. The search begins again if the address returns to a node's host, as on the way back to keepalived.
//
// An announcer that has seen an owner goes on for a while, because keepalived may be moving the address to a host that runs no rhid.
func (s *Detector) trackReplacement() {
	s.view.TrackSince(&s.unownedSince, s.wasSeen && s.last.Act.Announcing() && (s.sign < lanwatch.Answered || s.isDismissed))
	switch {
	case s.sign == lanwatch.Here || s.ownerPeer != "":
		s.isReplaced = false
	case s.isReplaced:
	case s.last.Act.Announcing():
		s.isReplaced = !s.wasSeen || s.view.Elapsed(s.unownedSince, timing.OwnerMove)
	default:
		s.isReplaced = s.peerAnnouncesBesideOwner()
	}
}

// peerAnnouncesBesideOwner reports whether a live peer whose host is not the owner announces. The owner then has no routed clients to lose.
func (s *Detector) peerAnnouncesBesideOwner() bool {
	for peer := range s.view.Node.LivePeers {
		if state := peer.Service(s.view.Name); state.Announcing && state.Owner != cluster.OwnerIsSender {
			return true
		}
	}
	return false
}

// yieldsToOwner decides whether this node leaves a service to the host on which another program has its address.
//
// The node waits, and does not announce, until the owner falls silent, its ports stop answering, or it is dismissed. If the owner's host
// runs a node, that node announces first, which moves no client. This node is then its standby: it takes over at once if that node fails or
// is drained, but it does not fail back. If that node only stops or loses its route, the other program still has the clients, so this node
// waits again.
//
// Without this rule, a standby that goes live first would take the VIP from keepalived's master, and reset every connection.
//
// Scripts: keepalived-keeps-vip, keepalived-beside-rhid.
func (s *Detector) yieldsToOwner() (waits, follows bool) {
	isFree := s.isReplaced || s.isDismissed || s.owner == cluster.OwnerIsSender || s.last.Act.Announcing()
	if isFree || s.peerAnnouncesBesideOwner() || s.evidence.HasLostPort() {
		return false, false
	}
	if s.ownerPeer == "" {
		return s.owner != "" || (s.sign == lanwatch.Asking && !s.view.Within(s.releasedAt, timing.OwnerRelease)), false
	}
	state := s.view.PeerState(s.ownerPeer)
	isHealthy := state.Fitness == services.Ready || state.Code == services.CodeFailback
	lacksOnlyRoute := []services.Code{
		services.CodeStopping, services.CodeSettling, services.CodeNoRouter, services.CodeNotExported, services.CodeNotTaken,
	}
	leavesClientsToProgram := state.Fitness == services.Unknown || slices.Contains(lacksOnlyRoute, state.Code)
	switch {
	case leavesClientsToProgram, state.Term == 0: // A node that has never announced may only have a wrong health check.
		return true, false
	case !isHealthy || state.Penalty > s.health.Penalty:
		return false, false
	default:
		return !state.Announcing, state.Announcing && !slices.Contains(s.view.EarlierNodes(), s.ownerPeer)
	}
}

// Describe adds the conclusions to this node's state. A node that waits already has the fitness of one that listens.
func (s *Detector) Describe(state *services.State) {
	where := cmp.Or(s.ownerPeer, "another host")
	switch {
	case s.follows:
		state.Impair(services.Reason{Code: services.CodeFailback, Evidence: "fail-back waits while another program has the VIP on " + where})
	case !s.waits || state.Code != services.CodeSettling:
	case s.owner == "" && s.ownerPeer == "":
		state.Reason = services.Reason{Code: services.CodeSettling, Evidence: "it first asks whether another host has the VIP on the LAN"}
	default:
		state.Reason = services.Reason{Code: services.CodeSettling, Evidence: "it waits while another program has the VIP on " + where}
		state.Connecting = false // The owner's node must not wait for this node.
	}
}

// IsLeftToOwner reports whether no node announces the service, and its clients go to an owner that is not known to fail them.
func (s *Detector) IsLeftToOwner() bool {
	// A peer that refuses this node answers no path probe either, so the service probes cannot tell it from a host without rhid.
	mayBePeer := s.sign == lanwatch.Unasked && s.view.Node.Clustered() && s.view.Node.Cluster.Refusal() != ""
	hasOwner := mayServe(s.owner, s.last.State.Code) && !mayBePeer
	for peer := range s.view.Node.LivePeers {
		state := peer.Service(s.view.Name)
		hasOwner = hasOwner || mayServe(state.Owner, state.Code)
	}
	return hasOwner && len(s.view.Exporters()) == 0 && (s.view.Remote || !s.evidence.HasLostPort())
}
