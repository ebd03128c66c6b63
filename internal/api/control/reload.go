package control

import "time"

// ReloadRequest asks the daemon to read its configuration again.
type ReloadRequest struct {
	Force         bool          // apply it even if no node is left to serve a service
	Yes           bool          // the operator confirms the removals, as confirm_removals requires
	ConfirmWithin time.Duration // roll back unless confirmed in this time; 0 for never
	Who           string        // set by the server
}

// ReloadResult describes a reload that was applied.
type ReloadResult struct {
	Failing    []string  `json:"failing,omitempty"`    // services that this node can no longer serve, each with the cause
	Warnings   []string  `json:"warnings,omitempty"`   // what the operator must change elsewhere
	RollbackAt time.Time `json:"rollback_at,omitzero"` // unless confirmed before
}
