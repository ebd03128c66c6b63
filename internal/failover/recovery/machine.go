package recovery

import (
	"net/netip"
	"time"

	"rhid/cluster"
)

// StepDown keeps a node from being elected, except as a last resort. Its zero value is none. Its JSON form is stored.
type StepDown struct {
	Reason  string       `json:"reason"`
	At      time.Time    `json:"at"`
	Arrived bool         `json:"arrived,omitempty"` // the packets got to the host, so no repair of the network ends it
	VIP     netip.Prefix `json:"vip,omitzero"`      // whose probes were lost, if that was the reason
}

// Machine is this node's part in the recovery of one service. The zero value is that of a node that has not failed.
type Machine struct {
	StepDown   StepDown
	Attempt    cluster.Attempt
	Yields     bool // it must not even be the last resort
	Uncovering bool // that is because no node of this election is to announce, not even with all_down: keep
	Serves     bool // it has stepped down only for another site, so its clients need an ordinary handover

	repairs       Repairs   // as counted when its attempt failed
	linkWorked    bool      // at that time, so that a later flap of the link repairs nothing
	roundAt       time.Time // when its attempt failed, or the round began
	before        Tally     // its backup route
	harmful       bool      // that route served less
	common        bool      // every candidate has failed, and another announces as a last resort with the same result
	uncoveredAt   time.Time // when it last withdrew its route to uncover another; zero if it has not in this round
	retriedAt     time.Time // when an operator last had its remaining route tried again
	ahead         int       // as of stepSince
	stepSince     time.Time
	worksSince    time.Time
	unservedSince time.Time
}

// SteppedDown reports that the node is at most a last resort.
func (m *Machine) SteppedDown() bool { return m.StepDown.Reason != "" }

// Idle reports that only a new loss can cause a transition.
func (m *Machine) Idle() bool { return !m.SteppedDown() && m.Attempt == cluster.Attempt{} }

// Action is what follows from a transition, besides the fitness.
type Action struct {
	BackUp   bool // announce a backup route
	Withdraw bool // withdraw the route, which has the worst rank
	Failed   bool // an attempt has just failed
	HoldDown bool // a step-down has just ended by itself
}
