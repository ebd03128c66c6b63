package control

// RolloutRecord is what rhid rollout reports for the audit journal when it has ended on a node.
type RolloutRecord struct {
	Revision int    `json:"revision,omitempty"` // 0 if the rollout has added none to the history
	Operator string `json:"operator,omitempty"` // user@host, as the operator's machine states it
	Why      string `json:"why,omitempty"`
	Undone   bool   `json:"undone,omitempty"` // the node has returned to its previous configuration

	Who string `json:"-"` // the caller, set by the server
}
