package control

// FindingSeverity grades a finding by its effect on a failover.
type FindingSeverity string

// The severities.
const (
	SeverityProblem FindingSeverity = "problem" // clients are not served, or would not be after a move
	SeverityWarning FindingSeverity = "warning" // some may not be, or rhid cannot tell
	SeverityInfo    FindingSeverity = "info"
)

// FindingNodeAbsent is the code of the finding that a node has stopped, or has never been heard.
const FindingNodeAbsent = AlarmNodeAbsent

// Finding is one result of `rhid doctor`.
type Finding struct {
	Severity   FindingSeverity `json:"severity"`
	Code       string          `json:"code"` // of a check in docs/how-to/troubleshooting.md, or of an alarm
	Node       string          `json:"node"` // the node at fault; with About, one that sees the fault
	Evidence   string          `json:"evidence"`
	Correction string          `json:"correction,omitempty"` // a shell command; a part after # is advice
	Cause      string          `json:"cause,omitempty"`      // tells the findings of one code apart; for an alarm, its cause

	Nodes   []string `json:"nodes,omitempty"`   // all nodes with the same fault, if there are several
	About   string   `json:"about,omitempty"`   // if no node is at fault: KIND:NAME of a service, server, router, site or vip, or cluster
	Service string   `json:"service,omitempty"` // the affected service, if there is just one
	Router  string   `json:"router,omitempty"`  // the affected router or local routing daemon
	RunOn   string   `json:"run_on,omitempty"`  // the node on which to run the correction, if that is not the node at fault
	Advice  string   `json:"advice,omitempty"`  // the likely cause and what to do, in plain English
	Alarm   string   `json:"alarm,omitempty"`   // the ID of the alarm, if the finding comes from one

	ID string `json:"id,omitempty"` // of a finding that explains others; it is Alarm if that is set
	// Follows is the ID of the finding that explains this one, which is then no fault of its own, and has no correction.
	Follows string `json:"follows,omitempty"`
}

// IsOutage reports whether the finding says that clients fail now.
func (f *Finding) IsOutage() bool { return Severity(f.Code) == Critical || f.Code == "not-served" }

// AllNodes returns Nodes, or else Node.
func (f *Finding) AllNodes() []string {
	if len(f.Nodes) == 0 {
		return []string{f.Node}
	}
	return f.Nodes
}

// SetNodes sets Node and Nodes. It needs at least one node.
func (f *Finding) SetNodes(nodes ...string) {
	f.Node = nodes[0]
	f.Nodes = nil
	if len(nodes) > 1 {
		f.Nodes = nodes
	}
}

// Diagnosis answers whether a failover will work.
type Diagnosis struct {
	Node     string    `json:"node"`
	Running  bool      `json:"running"` // its daemon has answered
	Nodes    []string  `json:"nodes"`   // whose hosts were examined
	OK       bool      `json:"ok"`      // there is no problem
	Findings []Finding `json:"findings"`
}
