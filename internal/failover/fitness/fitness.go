// Package fitness computes how fit this node is to announce a service. The node gossips the result, and
// the election prefers the fitter node.
//
// # Terms
//
//   - The fitness is, from best to worst: Ready, Trial, Drained, Stuck, Out, Unknown. A node that is Drained
//     or Stuck is elected only if no better node is left. A node that is Out or Unknown is never elected.
//   - A hold-down keeps a recovered node at Trial, so that it does not take the service from a Ready node. It lasts for failback.delay,
//     and by default also while the move would reset long-lived connections. With `failback: manual`, only an operator ends it.
//   - Flap damping keeps a node at Trial after repeated failures.
//   - A limit caps the fitness while some condition holds, such as a lost session.
//
// # An ordinary failure and fail-back
//
//  1. The health check of the active node a1 fails. Now a1 is Out, and the standby a2 is elected.
//  2. The check passes again. Because a2 is active, a1 starts a hold-down, and is Trial. The clients stay at a2.
//  3. After failback.delay, a1 is Ready. It is first in the takeover order, so it is elected, and a2 hands over.
//
// If a2 fails during step 2, a1 is elected at once, and its hold-down ends. If no node is active when a1
// recovers, it skips the hold-down.
//
// [Rater.Update] applies the rules in order. The scripts that the rules name are in internal/test/sim/testdata.
package fitness

import (
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/dns"
	"rhid/internal/failover/evidence"
	"rhid/internal/failover/export"
	"rhid/internal/failover/view"
	"rhid/services"
)

// Rater rates the fitness of this node for one service.
type Rater struct {
	view *view.Service
	dns  *dns.Steering

	tracker        *services.Tracker // keeps the timers of the hold-down and of flap damping
	holdDownReason HoldDownReason

	// What the last Update observed.
	cutOffSince time.Time // since when this node has been unable to reach the active node; zero if it can
	cutOffUntil time.Time // when this node last became able to reach the active node again
	demoted     bool      // Input.Demotion was set, for example by a failed link
	impaired    bool      // this node was degraded, unable to export, or rejected by its peers; see holdDownAfterImpairment
	groupLeft   bool      // the value of Input.GroupLeft
	noListener  bool      // the service had no listener
	proxyExited bool      // the value of Input.ProxyExited
	blocked     bool      // this node was a blocked standby; see trackBlock

	// What the last Update concluded.
	preempts   bool // this node announces, and so does a peer that was active first
	overloaded bool // this node would be Ready but for an overload, or the hold-down after an overload
	wasReady   bool // the fitness was Ready
	onlyYields bool // this node was Ready, and is in a hold-down that no failure of the service has caused

	pastFirstHoldDown bool // this node has been Ready, or has had a fault, since it started

	wait        returnWait
	connections connectionWait
	reload      failingReload
	restart     dns.Restart
}

// Input is what the rest of the engine knows about the service.
type Input struct {
	Announcing   bool              // this node announces a route, at any rank
	Shifting     bool              // a traffic shift, or a fail-back in steps (a ramp), is in progress
	Ramping      bool              // the service is failing back to this node in steps (`failback.ramp`)
	Term         uint64            // this node's term; see services.State
	TookOverFrom string            // the silent node whose route this node has displaced
	Plan         services.Decision // the result of the last election
	// Why other nodes are preferable: a tracked link has failed, or this node's proxy has only backup servers left.
	Demotion          services.Reason
	Overload          control.Condition
	Export            export.Obstacles
	Network           evidence.Summary
	SteppedDown       string // why this node has stepped down; empty if it has not
	Yields            bool   // this node has stepped down, and makes way for another node's route
	NoListener        services.Reason
	ProxyExited       bool // the local proxy, such as HAProxy, has exited, which is the cause of NoListener
	PeerReplacesProxy bool // this node's proxy has exited, and another node has a route for the proxy's clients
	Blocked           bool // standby probes show that this node would not accept clients
	RuledOut          bool // the service has lately had to leave this standby or its site; see evidence.IsRuledOut
	// This node is stopping and withdraws its route, so it must no longer be elected before a node that has stepped down.
	GivesWay bool
	Listens  bool // this node has been out of contact, and waits for gossip to show whether another node has taken over
	// This node's failure is not its own fault: its routers have stalled, or the other nodes have the same failure.
	SharedFailure bool
	Recovered     bool // this node's step-down has just ended without an operator's command
	// This node's proxy has only backup servers left, or no server at all.
	LacksActiveServers bool
	// With `scope: site`, another site has taken this site's clients, because this node's proxy had only backup servers left.
	SiteHasLeft bool
	// The services that are colocated with this service have moved to another site, and one of them is down in this site.
	GroupLeft bool
	InDrill   bool // a drill (a simulated failure that an operator has started) affects the service
	Victim    bool // the drill simulates a failure of the service on this node
}

// NewRater returns the fitness of a service whose health is unknown.
func NewRater(v *view.Service, steering *dns.Steering) Rater {
	return Rater{tracker: services.NewTracker(services.Rules{}), view: v, dns: steering}
}

// Configure takes the service's fail-back policy and flap damping settings from a new configuration.
func (s *Rater) Configure() { s.tracker.Configure(s.view.Model.Rules) }

// ObserveHealth records the result of the health checks.
func (s *Rater) ObserveHealth(health services.Health, why services.Reason) {
	s.tracker.Observe(health, why, s.view.Node.Now)
}

// HasNeverFailed reports whether this node has not failed since the daemon started.
func (s *Rater) HasNeverFailed() bool { return s.tracker.Starting() }

// EndHoldDownForClients ends this node's hold-down. It is called when the routers send all the clients to this node anyway, so that the
// fail-back moves no client.
func (s *Rater) EndHoldDownForClients() { s.tracker.ApproveFailback() }

// Update returns the fitness and its reason. It first updates the hold-down and the damping, then computes the fitness that these two and
// the health allow, and finally applies the limits.
func (s *Rater) Update(in *Input) services.State {
	s.trackRouters(in)
	if in.Victim {
		// This node served until a drill simulated its failure. It must be able to take the service back, even if it cannot reach the new active
		// node.
		in.Network.CutOff = ""
	}
	s.trackCutOff(in)
	s.trackDemotions(in)
	s.trackSetbacks(in)
	s.trackIncident(in)
	s.confirmEndedHoldDown(in)
	s.holdDownAfterImpairment(in)
	unblocked := s.trackBlock(in)
	s.updateHoldDown(in)

	state, holdDownEnd := s.tracker.State(s.view.Now)
	s.view.WakeAt(holdDownEnd)
	if s.tracker.IsPostponed() {
		state.AwaitsConnections = s.connections.count
	} else {
		s.explainHoldDown(&state)
	}
	waits := s.waitForEarlierNode(&state, in)

	s.reload.apply(s.view, &state, in.Announcing)
	if in.Demotion.Code != "" {
		state.Impair(in.Demotion)
	}
	if in.RuledOut {
		const why = "fail-back waits, because the service has lately kept failing here or in this site"
		state.Impair(services.Reason{Code: services.CodeFailback, Evidence: why})
	}
	s.applyOverload(&state, in)
	state.KeepsClients = s.restart.KeepsClients(s.dns, s.view, &state, in.Ramping)
	s.keepDNSClients(&state, unblocked || waits)
	applyLimits(&state, s.view.Node, in, s.dns.Lists(s.view.Name) && s.dns.AwaitsGap())
	s.wasReady = state.Fitness == services.Ready
	state.Blocked = s.blocked
	s.describeRestart(&state, in)

	awaitsFirstRouter := in.Export.NoRouter.Code != "" && !in.Export.HadRouter
	state.Connecting = awaitsFirstRouter || in.Listens
	state.Settling = state.Code == services.CodeFailback && !s.view.Node.Settled() && s.view.Node.Fresh()
	return state
}

// keepDNSClients keeps this site in the DNS answers when a Ready node starts a hold-down without having failed. The only purpose of such a
// hold-down is to keep the VIP at another node. The argument yields says whether this kind of hold-down applies: this node has just ceased
// to be a blocked standby, or waits for an earlier node of the takeover order.
func (s *Rater) keepDNSClients(state *services.State, yields bool) {
	begins := yields && s.wasReady
	s.onlyYields = state.Code == services.CodeFailback && (s.onlyYields || begins)
	if s.onlyYields && s.dns.Lists(s.view.Name) {
		state.KeepsClients = true
	}
}
