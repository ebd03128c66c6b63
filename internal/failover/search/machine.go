package search

import (
	"net/netip"
	"time"

	"rhid/cluster"
)

// StepDown keeps a node from being elected, except as a last resort. The zero value means that
// the node has not stepped down. The JSON form is stored, so that a step-down outlasts a restart.
type StepDown struct {
	// Reason describes the fault to an operator.
	Reason string `json:"reason"`
	// At is when the node stepped down.
	At time.Time `json:"at"`
	// Arrived means that the packets got to the host, so the fault is in the host, and a repair of the network does not end the step-down.
	Arrived bool `json:"arrived,omitempty"`
	// VIP is the address whose probes were lost, if that was the reason.
	VIP netip.Prefix `json:"vip,omitzero"`
}

// Machine is this node's part in the search of one service. The zero value is that of a node that has not failed. The field `seen` holds
// observations, and all other fields hold conclusions.
type Machine struct {
	// StepDown says whether this node has stepped down, and why.
	StepDown StepDown
	// Attempt is what the peers are told about this node's latest attempt and its next step.
	Attempt cluster.Attempt
	// FailedPorts has the ports at which this node's latest attempt has failed.
	FailedPorts cluster.FailedPorts
	// Yields means that this node must not announce even as the last resort, because a peer is a better last resort, or because of Uncovering.
	Yields bool
	// Uncovering means that no node of this election is to announce, not even with `all_down: keep`. The routers can then use a route that the
	// last resort's route may have been hiding.
	Uncovering bool
	// Serves means that this node has stepped down only to help another site. Its own clients are served, so they need an ordinary handover.
	Serves bool
	// AwaitsProbes means that this node's step-down has ended because its cause turned out to be a filter against probes. The node's hold-down
	// begins only when the probes pass again; see trackFailbackBehindFilter.
	AwaitsProbes bool

	backupDidHarm bool // This node's backup route made things worse in this outage.

	follower follower       // This peer has the service, and the same failure as this node had.
	partial  partialFailure // This node has failed for only some of its clients.

	seen history
}

// history is what this node has observed or done, and when. The rules draw their conclusions from the history and from the Input.
type history struct {
	worksSince    time.Time // Since when Evidence.Works has been true, while this node took part in a search.
	passingSince  time.Time // Since when no probes have been lost, while this node remembered a failure.
	unservedSince time.Time // Since when no port has worked in this site, while Attempt.Uncovers was true.

	repairsAtFailure    Repairs // the counts of repairs when this node's attempt failed
	linkWorkedAtFailure bool    // Input.LinkWorks was true when the attempt failed.
	lackedListener      bool    // A listener was missing when the attempt failed, and may have been the cause.
	lossHasEnded        bool    // The probes have passed for loss_time since the attempt failed.
	lossWasRefuted      bool    // Since the failure, a peer has served its clients at the ports whose probes are lost.
	beforeBackup        Tally   // how many ports worked and failed just before this node announced its backup route

	roundAt time.Time // When this node's attempt failed or its round began, whichever is later.
	// When this node last withdrew its route so that the routers could use another node's route. It is zero in a new round.
	uncoveredAt time.Time
	retriedAt   time.Time // When an operator last ended a step-down while this node still had its route.

	stepSince time.Time // Since when this node has waited for the turn of its next step.
	ahead     int       // the value of Evidence.Ahead when this node last waited for its turn
}

// SteppedDown reports whether this node has stepped down, so that it can be elected only as the last resort.
func (m *Machine) SteppedDown() bool { return m.StepDown.Reason != "" }

// Idle reports whether this node has no part in a search, so that only a new loss can cause a transition.
func (m *Machine) Idle() bool { return !m.SteppedDown() && m.Attempt == cluster.Attempt{} }

// Action is what the engine must do after a transition, besides updating this node's fitness.
type Action struct {
	// BackUp asks for a backup route.
	BackUp bool
	// Withdraw asks for the withdrawal of this node's route, which has the worst rank.
	Withdraw bool
	// Failed means that an attempt has just failed.
	Failed bool
	// HoldDown asks for a hold-down, because a step-down has just ended without an operator's command.
	HoldDown bool
}
