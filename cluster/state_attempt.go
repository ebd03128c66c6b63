package cluster

import "time"

// Attempt is a node's part in the recovery of a service that some site cannot reach.
type Attempt struct {
	// Tried means that its route has failed in this round. Served counts the ports of all VIPs and sites that worked meanwhile.
	Tried  bool `json:"tried,omitempty"`
	Round  int  `json:"round,omitempty"` // 0 for the first of an outage
	Served int  `json:"served,omitempty"`
	// Uncovers means that it has withdrawn the last route of its election, so that clients can find another.
	Uncovers bool `json:"uncovers,omitempty"`

	// The rest is only shown. The times are by the node's wall clock.
	Backup   bool        `json:"backup,omitempty"` // the failed route had the worst rank
	Result   string      `json:"result,omitempty"`
	FailedAt time.Time   `json:"failed_at,omitzero"`
	Next     AttemptStep `json:"next,omitempty"`
	NextAt   time.Time   `json:"next_at,omitzero"`
}

// AttemptStep is what a node will do unless the service recovers, or another node acts first.
type AttemptStep string

// The steps.
const (
	StepDown     AttemptStep = "step-down" // its route counts as failed
	StepBackup   AttemptStep = "backup"    // it announces a backup route
	StepHandover AttemptStep = "handover"  // it hands the service to the next candidate
	StepReturn   AttemptStep = "return"    // it ends the attempt in which no node announces
	StepRetry    AttemptStep = "retry"     // it takes part in the next round
)

// LastAttempt returns the zero value if the node has no part in a recovery, or has a version without attempts.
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
