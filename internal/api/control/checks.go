package control

import "rhid/checks"

// CheckState is a check with its recent results.
type CheckState struct {
	checks.Status
	Services []string        `json:"services"` // that use it
	Recent   []checks.Result `json:"recent"`   // oldest first
}

// CheckTest is the result of running a check once.
type CheckTest struct {
	ID      string        `json:"id"`
	Name    string        `json:"name"`
	Type    string        `json:"type"`
	Target  string        `json:"target,omitempty"`
	Timeout checks.Millis `json:"timeout_ms"`
	Fed     bool          `json:"fed"` // a passive check, fed only by reports
	Result  checks.Result `json:"result"`
}
