package stepdown

import (
	"time"

	"rhid/internal/failover/timing"
)

// TrialEvidence is what this node's own probes show after it has stepped down on trial.
type TrialEvidence struct {
	Answered     bool          // they reach some node
	RivalAnswers bool          // they reach the rival
	Propagation  time.Duration // of a withdrawal
}

// Trial is a step-down for a loss that a peer's dead route may explain as well. There is at most one in an outage.
// Scripts: black-hole-in-partition, stale-route-in-partition.
type Trial struct {
	Rival  string // that peer; empty if there is no trial
	helped bool
}

// allows reports that a step-down needs no trial, or that one can cost no client and has not been made.
func (t *Trial) allows(e *Evidence) bool { return e.Rival == "" || e.AllSuspected && t.Rival == "" }

// failed reports that a step-down has not ended the loss, so that this node was not its cause.
func (t *Trial) failed(clock *timing.Clock, e *TrialEvidence, since time.Time) bool {
	if t.Rival == "" {
		return false
	}
	t.helped = t.helped || e.Answered && !e.RivalAnswers
	return !t.helped && (e.RivalAnswers || clock.Elapsed(since, e.Propagation))
}
