package control

// FindingSeverity grades a finding by its effect on a failover.
type FindingSeverity string

// The severities.
const (
	SeverityProblem FindingSeverity = "problem" // clients are not served, or would not be after a move
	SeverityWarning FindingSeverity = "warning" // some may not be, or rhid cannot tell
	SeverityInfo    FindingSeverity = "info"
)

// Finding is one result of `rhid doctor`.
type Finding struct {
	Severity   FindingSeverity `json:"severity"`
	Code       string          `json:"code"` // of a check in docs/how-to/doctor.md, or of an alarm
	Node       string          `json:"node"`
	Evidence   string          `json:"evidence"`
	Correction string          `json:"correction,omitempty"` // a shell command; a part after # is advice
	Cause      string          `json:"cause,omitempty"`      // tells the findings of one code apart; for an alarm, its cause

	// Only the findings that come from alarms have the remaining fields.
	Nodes   []string `json:"nodes,omitempty"`   // all nodes with the same alarm, if there are several
	Advice  string   `json:"advice,omitempty"`  // what to do, in plain English
	Alarm   string   `json:"alarm,omitempty"`   // the ID of the alarm
	Follows string   `json:"follows,omitempty"` // the Alarm of the finding that explains this one, which is then no fault of its own
}

// Diagnosis answers whether a failover will work.
type Diagnosis struct {
	Node     string    `json:"node"`
	Running  bool      `json:"running"` // its daemon has answered
	Nodes    []string  `json:"nodes"`   // whose hosts were examined
	OK       bool      `json:"ok"`      // there is no problem
	Findings []Finding `json:"findings"`
}
