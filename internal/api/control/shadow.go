package control

import "time"

// EventShadow is the kind of the events that begin and end a disagreement.
const EventShadow = "shadow"

// Agreement is how a shadow's election compares with the real active nodes.
type Agreement string

// The agreements.
const (
	Agrees    Agreement = "agrees"
	Differs   Agreement = "differs" // for less than the grace period so far
	Disagrees Agreement = "disagrees"
	Unseen    Agreement = "unseen" // the active node cannot be seen
)

// The evidence that a host really serves a VIP.
const (
	SeenByAddress     = "address"     // it is on a network interface, as with VRRP
	SeenByConnections = "connections" // new TCP connections to it arrive
)

// Shadow is the comparison of a daemon in shadow mode, since it started.
type Shadow struct {
	Services      []ShadowService `json:"services"`
	Disagreements []Disagreement  `json:"disagreements"`     // oldest first
	Omitted       int             `json:"omitted,omitempty"` // disagreements that are only in the journal
}

// ShadowService is the comparison of one service.
type ShadowService struct {
	Name      string    `json:"name"`
	Agreement Agreement `json:"agreement"`
	Since     time.Time `json:"since,omitzero"`
	Would     []string  `json:"would"`             // the nodes that rhid would send clients to
	Actual    []string  `json:"actual"`            // the nodes that are seen to serve
	SeenBy    string    `json:"seen_by,omitempty"` // address or connections
	Detail    string    `json:"detail,omitempty"`  // why it cannot be seen

	Moves         int `json:"moves"` // changes of the active nodes, after which both agreed
	Disagreements int `json:"disagreements"`
}

// Disagreement is a difference that outlasted the grace period. The nodes are those at its confirmation.
type Disagreement struct {
	Service string    `json:"service"`
	From    time.Time `json:"from,omitzero"`
	To      time.Time `json:"to,omitzero"` // zero while it lasts
	Would   []string  `json:"would"`
	Actual  []string  `json:"actual"`
	Reason  string    `json:"reason,omitempty"` // of this node's verdict
}
