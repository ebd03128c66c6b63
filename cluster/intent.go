package cluster

import (
	"time"

	"rhid/cluster/internal/overrides"
	"rhid/services"
)

// MaxIntentData is the size limit of Intent.Data, in bytes.
const MaxIntentData = overrides.MaxIntentData

// Intent is an operator override, such as a drain. The latest one per kind and subject applies.
type Intent struct {
	Kind    string        `json:"kind"`    // drain, pin, freeze …; opaque to the cluster
	Subject string        `json:"subject"` // the target, such as node:lb-1
	Arg     string        `json:"arg,omitempty"`
	Who     string        `json:"who,omitempty"`
	Why     string        `json:"why,omitempty"`
	For     time.Duration `json:"for,omitempty"` // duration from Set; 0 means until cleared

	Schedule services.Schedule `json:"schedule,omitzero"` // the steps of a traffic shift

	// Data holds machine-readable parameters; at most MaxIntentData bytes.
	Data string `json:"data,omitempty"`

	// The rest is filled in by the cluster.
	Node  string        `json:"node,omitempty"`  // the node where it was set
	Set   time.Time     `json:"set"`             // by that node's wall clock
	Left  time.Duration `json:"left,omitempty"`  // remainder of For
	Until time.Time     `json:"until,omitzero"`  // by this node's wall clock; zero without For
	Clock uint64        `json:"clock,omitempty"` // Lamport time
}

// RemoteIntent is an intent that came from another node.
type RemoteIntent struct {
	Intent
	Cleared bool   // cleared by Who at Node
	From    string // the relaying node, usually Node itself
}

// IntentChange is an intent that was set or cleared while the node ran outside a cluster.
// Its Set and Until times are kept.
type IntentChange struct {
	Intent
	Cleared bool
}

// SetIntent applies an intent locally, replicates it asynchronously, and tries to save it before returning.
// A nil error does not guarantee that it is on disk: a failed write only raises ProblemDisk, so that a full
// disk cannot prevent a drain.
func (c *Cluster) SetIntent(i Intent) error {
	return c.putIntent(&overrides.Body{Intent: overrides.Intent(i)})
}

// ClearIntent clears an intent, with the same durability as SetIntent. An unknown intent is not an error,
// because another node may have it.
func (c *Cluster) ClearIntent(kind, subject, who, why string) error {
	return c.putIntent(&overrides.Body{Kind: kind, Subject: subject, Who: who, Why: why, Cleared: true})
}

func (c *Cluster) putIntent(b *overrides.Body) error {
	b.Set = c.s.Wall().Round(0)
	c.mu.Lock()
	err := c.overrides.Add(b, b.For)
	c.mu.Unlock()
	if err == nil {
		_ = c.persist() // a full disk raises a problem, and must not prevent a drain
	}
	return err
}

func publicIntents(list []overrides.Intent) (public []Intent) {
	for _, i := range list {
		public = append(public, Intent(i))
	}
	return public
}
