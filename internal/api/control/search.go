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

// TriedPlace is a node at which a sign of a fault has appeared while it had the service. Such a sign leaves some clients served, and may
// follow the service, so rhid remembers the place in order not to repeat a move that has not helped.
type TriedPlace struct {
	Node  string    `json:"node"`
	Site  string    `json:"site,omitempty"`
	Sign  Sign      `json:"sign"`
	Since time.Time `json:"since,omitzero"`
	Until time.Time `json:"until,omitzero"` // when rhid forgets the place at the latest
}

// Sign is a kind of indirect evidence of a fault.
type Sign string

// The signs.
const (
	SignBriefLosses     Sign = "brief-losses"     // The probes are lost for a moment, again and again.
	SignLostFlows       Sign = "lost-flows"       // The host drops some flows, and passes others.
	SignConntrackFull   Sign = "conntrack-full"   // The host's table of tracked connections is full.
	SignUnsteadyRouters Sign = "unsteady-routers" // The routers of a LAN keep failing.
	SignUnsteadyServers Sign = "unsteady-servers" // The proxy keeps losing its active servers.

	// These have the values of cluster.ProxyFailureCause.
	SignTooManyErrors Sign = "too-many-errors" // A health check finds more errors in the clients' traffic than the operator allows.
	SignProxyStalls   Sign = "proxy-stalls"    // The proxy leaves its clients waiting for a moment.
)
