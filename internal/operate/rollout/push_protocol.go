package rollout

import "time"

// This file has the messages of a push. Each needs an earlier opInspect, which locks the node.

const (
	opPushState   operation = "push-state"
	opPushPreview operation = "push-preview"
	opPushApply   operation = "push-apply"
	opPushServers operation = "push-servers" // compares the servers with those before opPushApply
	opKnock       operation = "knock"        // opens a TCP connection to another node
	opUplinks     operation = "uplinks"      // asks for the addresses from which the node sends its probes
	opRehearse    operation = "rehearse"     // fails if a firewall would drop what the node needs
)

// pushChange is one node's part of a push.
type pushChange struct {
	Directory string   `json:"directory"` // where the operator's files are, and where each node keeps copies
	Sites     []string `json:"sites"`     // of the cluster
	Site      string   `json:"site"`

	// KeepsNoCopies means that the node leaves the directory alone: the command runs on this node, or not as root on a node.
	KeepsNoCopies bool `json:"is_own,omitempty"`

	Files  fileSet          `json:"files,omitempty"`
	Modes  fileModes        `json:"modes,omitempty"`
	Lists  []file           `json:"lists,omitempty"` // the other files of the directory
	Force  bool             `json:"force,omitempty"`
	Record []storedRevision `json:"record,omitempty"` // for the history; the last one has Files
	Limit  time.Duration    `json:"limit_ns,omitempty"`
}

// pushState is a node before a push.
type pushState struct {
	Installed map[string][]byte `json:"installed"`
	Copies    fileSet           `json:"copies,omitempty"`    // in the directory, if an earlier push has written to that
	Revisions []Revision        `json:"revisions,omitempty"` // oldest first
	Last      storedRevision    `json:"last,omitzero"`       // without files if it is damaged
	Requested fileSet           `json:"requested,omitempty"` // the files of request.Revision, if the node has them
	Sessions  int               `json:"sessions,omitempty"`  // the clients of its HAProxy
}

// pushResult is what a node's step will do, or has done.
type pushResult struct {
	LoadsFirewall bool `json:"loads_firewall,omitempty"`
	LoadsProxy    bool `json:"loads_proxy,omitempty"`

	// Obstacle is why the node cannot take the files. The push goes on, because that is not known to be the fault of the files.
	Obstacle string   `json:"obstacle,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
	Excused  []string `json:"excused,omitempty"` // see programs.ServerVerdict

	RetestsSoon bool `json:"retests_soon,omitempty"` // The daemon has begun a round of standby probes.
}

func (r *pushResult) loadsAnything() bool { return r.LoadsFirewall || r.LoadsProxy }

// knock is an attempt to connect from one node's address to a port of another node.
type knock struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// knockResult is how far a knock has come. A higher value is better.
type knockResult int

const (
	knockUnanswered knockResult = iota
	knockRefused
	knockAccepted
)
