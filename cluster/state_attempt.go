package cluster

import (
	"slices"
	"time"
)

// Attempt is the sender's part in the search for a working route to a service that some site cannot reach. In a search the nodes try
// their routes one after another. A round ends when every node has tried.
type Attempt struct {
	// Tried is the sender's verdict that its route has failed in this round.
	Tried bool `json:"tried,omitempty"`
	// Round is the number of the round that the sender is in. The first round of an outage is 0.
	Round int `json:"round,omitempty"`
	// Served counts the ports that worked while the sender's route was tried, over all VIPs and sites. It sums up
	// the observations of several nodes. If every route fails, the nodes prefer the route that served most.
	Served int `json:"served,omitempty"`
	// Uncovers means that the sender has withdrawn the last route of its election, so that clients can find a route that
	// this one was hiding. It describes an action, not an observation.
	Uncovers bool `json:"uncovers,omitempty"`
	// OnlyNewConnections means that new connections failed as soon as the service probes did, and the sender's established
	// connections did not. A new allow list that drops probes and strangers looks the same.
	OnlyNewConnections bool `json:"only_new_connections,omitempty"`

	// The remaining fields are for display only. The times are by the sender's wall clock.

	// Backup means that the failed route had the worst rank, because the sender was not the active node.
	Backup bool `json:"backup,omitempty"`
	// Result says, for people, why the sender judged that its route had failed.
	Result string `json:"result,omitempty"`
	// FailedAt is when the sender reached that verdict.
	FailedAt time.Time `json:"failed_at,omitzero"`
	// Next is the step that the sender plans to take.
	Next AttemptStep `json:"next,omitempty"`
	// NextAt is when the sender plans to take that step.
	NextAt time.Time `json:"next_at,omitzero"`
}

// MaxFailedPorts limits the length of FailedPorts, and with that the size of the gossip.
const MaxFailedPorts = 16

// FailedPorts has the ports that did not work when an Attempt failed. It is empty if the sender does not know them, or
// runs a version that does not publish them. A list of MaxFailedPorts entries may be incomplete.
type FailedPorts []ServicePort

// MayInclude reports whether all the ports may have failed. Only a complete list can show that one has not.
func (f FailedPorts) MayInclude(ports ...ServicePort) bool {
	isComplete := len(f) > 0 && len(f) < MaxFailedPorts
	return !isComplete || !slices.ContainsFunc(ports, func(port ServicePort) bool { return !slices.Contains(f, port) })
}

// AttemptStep is what a node will do unless the service recovers, or another node acts first.
type AttemptStep string

// The steps.
const (
	StepDown     AttemptStep = "step-down" // the node counts its route as failed
	StepBackup   AttemptStep = "backup"    // the node announces a backup route
	StepHandover AttemptStep = "handover"  // the node hands the service to the next candidate
	StepReturn   AttemptStep = "return"    // the node announces again after Attempt.Uncovers
	StepRetry    AttemptStep = "retry"     // the node takes part in the next round
)

// LastAttempt returns the sender's Attempt. It returns the zero value if the sender has no part in a search.
func (s ServiceState) LastAttempt() Attempt {
	if s.Attempt == nil {
		return Attempt{}
	}
	return *s.Attempt
}

func sameAttempt(a, b Attempt) bool {
	sameTimes := a.FailedAt.Equal(b.FailedAt) && a.NextAt.Equal(b.NextAt)
	a.FailedAt = b.FailedAt
	a.NextAt = b.NextAt
	return sameTimes && a == b
}
