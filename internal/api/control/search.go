package control

import "time"

// AttemptState is how far a node has got in the search for a working route to a service.
type AttemptState string

// The states of an Attempt.
const (
	AttemptUntried     AttemptState = "untried"
	AttemptTrying      AttemptState = "trying"       // it announces, and its route has not failed
	AttemptFailed      AttemptState = "failed"       // in the present round
	AttemptSteppedDown AttemptState = "stepped-down" // in an earlier round or outage
)

// Attempt is one candidate's part in the search for a working route to a service that some site could not reach.
type Attempt struct {
	Node  string       `json:"node"`
	State AttemptState `json:"state"`

	Backup   bool      `json:"backup,omitempty"` // the route of its attempt has or had the worst rank
	Round    int       `json:"round,omitempty"`  // 0 for the first of an outage
	Result   string    `json:"result,omitempty"`
	FailedAt time.Time `json:"failed_at,omitzero"`

	// Next is a cluster.AttemptStep: what it will do, unless the service recovers or another node acts first.
	Next   string    `json:"next,omitempty"`
	NextAt time.Time `json:"next_at,omitzero"` // zero while it waits for a route to change
}
