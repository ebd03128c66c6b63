package control

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"rhid/checks"
	"rhid/services"
)

// The values of DrillReport.Outcome.
const (
	DrillRunning   = "running"
	DrillCompleted = "completed" // ran for its whole duration
	DrillAborted   = "aborted"   // ended early; see AbortReason
)

// The values of DrillEvent.Step.
const (
	DrillStepInjected  = "injected"
	DrillStepDetected  = "detected"
	DrillStepWithdrawn = "withdrawn"
	DrillStepTakenOver = "taken_over"
	DrillStepReachable = "reachable"
	DrillStepAborted   = "aborted"
	DrillStepRestored  = "restored"
	DrillStepReturned  = "returned"
)

// The verdicts of a drill against its recovery time objective (RTO).
const (
	DrillRTOMet        = "met"
	DrillRTOMissed     = "missed"
	DrillRTOUnverified = "unverified" // nothing was late, but not everything was measured
)

// DrillReport is the result of a drill. The time of every step is an offset from
// Started, and nil if the step was not observed.
type DrillReport struct {
	ID          string         `json:"id"`
	Subject     string         `json:"subject"` // service:…, group:…, node:… or site:…
	Who         string         `json:"who,omitempty"`
	Why         string         `json:"why,omitempty"`
	Observer    string         `json:"observer,omitempty"` // the node whose clock timed the steps
	Started     time.Time      `json:"started,omitzero"`   // when the failure was injected
	For         checks.Millis  `json:"for_ms"`
	RTO         checks.Millis  `json:"rto_ms"`
	Restored    *checks.Millis `json:"restored_ms,omitempty"` // the injected failure ended
	Outcome     string         `json:"outcome"`               // running, completed or aborted
	AbortReason string         `json:"abort_reason,omitempty"`
	Verdict     string         `json:"verdict,omitempty"` // the result of RTOVerdict: met, missed or unverified
	Victims     []string       `json:"victims,omitempty"` // the nodes on which the failure was injected
	Services    []DrillService `json:"services,omitempty"`
	Timeline    []DrillEvent   `json:"timeline,omitempty"`
	Simulated   []string       `json:"simulated,omitempty"` // one sentence each
	Measured    []string       `json:"measured,omitempty"`  // one sentence each

	// Untested has the standbys whose turn in the rotation had come, but which could not be tested.
	Untested []DrillUntested `json:"untested,omitempty"`
}

// DrillUntested is a standby that the rotation has passed over.
type DrillUntested struct {
	Service string        `json:"service"`
	Node    string        `json:"node"`
	Reason  services.Code `json:"reason"`
}

// String returns, for example, "lb-2 for atm (drained)".
func (u DrillUntested) String() string {
	reason := string(u.Reason)
	switch u.Reason { //nolint:exhaustive // the other codes explain themselves
	case services.CodeNodeAbsent:
		reason = "down"
	case services.CodeBlocked:
		reason = "blocked"
	case services.CodeBetterNode:
		reason = "the election would not choose it"
	}
	return u.Node + " for " + u.Service + " (" + reason + ")"
}

// DrillService is the failover of one service during a drill.
type DrillService struct {
	Service     string         `json:"service"`
	From        []string       `json:"from,omitempty"` // the victims that were active
	Detection   *checks.Millis `json:"detection_ms,omitempty"`
	Withdrawal  *checks.Millis `json:"withdrawal_ms,omitempty"`
	Takeover    *checks.Millis `json:"takeover_ms,omitempty"`
	TakenOverBy []string       `json:"taken_over_by,omitempty"`
	Sites       []DrillSite    `json:"sites,omitempty"`
	Return      *checks.Millis `json:"return_ms,omitempty"`
	ReturnNote  string         `json:"return_note,omitempty"` // why the service has not returned

	// Standbys are the nodes that were to take over. There are none if other active nodes or DNS take the clients.
	// StandbyFault says how they have failed to serve every port to every site, and is empty unless they have.
	// ServedBy has the nodes that served when the simulated failure ended. Reports before version 0.8 have none of these.
	Standbys     []string `json:"standbys,omitempty"`
	StandbyFault string   `json:"standby_fault,omitempty"`
	ServedBy     []string `json:"served_by,omitempty"`

	// Outage is for how long clients failed during the drill, as the availability report has it. It is nil while the drill
	// runs, and if the journal cannot tell.
	Outage *checks.Millis `json:"outage_ms,omitempty"`

	// Expected estimates the outage after real faults. RealDetection is the time that rhid needs to notice a real fault
	// of the drill's kind; the simulated fault skips that time. A report of version 0.3 has neither field.
	Expected      *services.Recovery `json:"expected,omitempty"`
	RealDetection checks.Millis      `json:"real_detection_ms,omitempty"`
	Assumed       bool               `json:"real_detection_assumed,omitempty"` // see services.Outage

	// MissesHang means that no health check of the service can notice a hung proxy. Such a fault would outlast any RTO.
	MissesHang bool `json:"misses_hang,omitempty"`
}

// DrillSite is the reachability of a service's VIPs from one site.
type DrillSite struct {
	Site       string         `json:"site"`
	Reachable  *checks.Millis `json:"reachable_ms,omitempty"` // probes reached a node other than a victim
	Node       string         `json:"node,omitempty"`         // the node that answered
	Unverified bool           `json:"unverified,omitempty"`   // no probe from this site could tell
	Detail     string         `json:"detail,omitempty"`
}

// DrillEvent is one entry of a drill's timeline.
type DrillEvent struct {
	At      checks.Millis `json:"at_ms"`
	Step    string        `json:"step"` // a DrillStep constant
	Service string        `json:"service,omitempty"`
	Node    string        `json:"node,omitempty"`
	Site    string        `json:"site,omitempty"`
	Detail  string        `json:"detail,omitempty"`
}

// Recovery returns the latest of the observed takeover and reachability times. The result is complete if the takeover
// was observed, and the service was reached from every site that could be probed.
func (s *DrillService) Recovery() (latest checks.Millis, complete bool) {
	if s.Takeover != nil {
		latest = *s.Takeover
		complete = true
	}
	for _, site := range s.Sites {
		if site.Reachable != nil {
			latest = max(latest, *site.Reachable)
		} else if !site.Unverified {
			complete = false
		}
	}
	return latest, complete
}

// StandbyFailure says which standby has failed, and which nodes served. It returns "" if no standby has failed.
func (s *DrillService) StandbyFailure() string {
	if s.StandbyFault == "" {
		return ""
	}
	others := slices.DeleteFunc(slices.Clone(s.ServedBy), func(node string) bool { return slices.Contains(s.Standbys, node) })
	served := cmp.Or(strings.Join(others, ", "), "no other node")
	return "standby " + strings.Join(s.Standbys, ", ") + " failed to serve " + s.Service + ", and " + served + " served"
}

// StandbyFailures joins the StandbyFailure of all services.
func (r *DrillReport) StandbyFailures() string {
	var failures []string
	for i := range r.Services {
		if failure := r.Services[i].StandbyFailure(); failure != "" {
			failures = append(failures, failure)
		}
	}
	return strings.Join(failures, "; ")
}

// ServiceVerdict judges one service against the RTO, including the time to detect a real fault. A step that was not
// observed misses the RTO only if the drill has ended and lasted at least as long as the RTO.
// A standby that has failed misses the RTO, however soon another node has served in its place.
func (r *DrillReport) ServiceVerdict(s *DrillService) string {
	latest, complete := s.Recovery()
	expired := r.Outcome != DrillRunning && (r.Restored == nil || *r.Restored >= r.RTO)
	late := latest+s.RealDetection > r.RTO
	if s.StandbyFault != "" || latest > r.RTO || (late && !s.Assumed) || (!complete && expired) {
		return DrillRTOMissed
	}
	unprobed := len(s.Sites) == 0 || slices.ContainsFunc(s.Sites, func(site DrillSite) bool { return site.Unverified })
	if late || !complete || unprobed || s.MissesHang {
		return DrillRTOUnverified
	}
	return DrillRTOMet
}

// Failed reports whether a finished drill was aborted or missed its RTO, or a service did not return.
func (r *DrillReport) Failed() bool {
	someNotReturned := slices.ContainsFunc(r.Services, func(s DrillService) bool { return s.Return == nil })
	failedToReturn := r.Outcome == DrillCompleted && someNotReturned
	return r.Outcome == DrillAborted || r.Verdict == DrillRTOMissed || failedToReturn
}

// RTOVerdict returns the worst verdict of the services. An aborted drill is never "met".
func (r *DrillReport) RTOVerdict() string {
	verdict := DrillRTOMet
	if len(r.Services) == 0 || r.Outcome == DrillAborted {
		verdict = DrillRTOUnverified
	}
	for i := range r.Services {
		switch r.ServiceVerdict(&r.Services[i]) {
		case DrillRTOMissed:
			return DrillRTOMissed
		case DrillRTOUnverified:
			verdict = DrillRTOUnverified
		}
	}
	return verdict
}
