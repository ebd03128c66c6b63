// Package rollout brings all nodes of a cluster to one set of files. A Rollout does that for rhid's configuration, and a Push for
// the files of the firewall and HAProxy. Either runs on the operator's machine, and leads an Agent on each node over ssh.
// An agent that loses contact undoes its own changes.
package rollout

import (
	"cmp"
	"io/fs"
	"net/netip"
	"time"

	"rhid/announce/kernel/readback"
	"rhid/internal/api/control"
	"rhid/services"
)

// AgentCommand is the subcommand that starts an agent, and the only argument that a remote shell ever sees.
// Names and paths travel as JSON lines on the agent's standard input.
const AgentCommand = "rollout-agent"

// greeting is an agent's first line. A login script may print others before it.
const greeting = "rhid rollout agent 1"

const (
	pingInterval = 2 * time.Second
	silenceLimit = 20 * time.Second // after which an agent gives the rollout up
	pollInterval = 250 * time.Millisecond
)

type operation string

const (
	opPing     operation = "ping" // has no reply
	opInspect  operation = "inspect"
	opPreview  operation = "preview"
	opStatus   operation = "status"
	opOutages  operation = "outages"
	opApply    operation = "apply"
	opUndrain  operation = "undrain"
	opCommit   operation = "commit"
	opRollBack operation = "roll-back"
	opSecret   operation = "secret"
	opTrust    operation = "trust"
	opHistory  operation = "history" // needs no earlier opInspect
	opFetch    operation = "fetch"   // needs no earlier opInspect
)

type request struct {
	Op       operation `json:"op"`
	Text     string    `json:"text,omitempty"`      // the configuration to preview, a node's name, or a secret's path
	Compare  []string  `json:"compare,omitempty"`   // the files that the agent sends as fingerprints
	Salt     []byte    `json:"salt,omitempty"`      // for those fingerprints
	Key      string    `json:"key,omitempty"`       // the public key to trust
	Revision int       `json:"revision,omitempty"`  // to fetch; 0 is the running one
	WithData bool      `json:"with_data,omitempty"` // fetch the data files too
	Change   *change   `json:"change,omitempty"`

	Plan *planRequest `json:"plan,omitempty"` // with a preview

	Push      *pushChange       `json:"push,omitempty"`
	Knock     *knock            `json:"knock,omitempty"`
	Rehearsal *rehearsalRequest `json:"rehearsal,omitempty"`

	Last time.Duration `json:"last_ns,omitempty"` // how far back the outages are wanted; the hosts' clocks may differ
}

// planRequest asks for the preview of a whole rollout, and not only of one reload.
type planRequest struct {
	AwaitsFiles bool   `json:"awaits_files,omitempty"` // the step brings secrets, certificates or data files
	Compare     []file `json:"compare,omitempty"`      // a configuration without a base, to compare with the history

	NewVIPs *filterQuery `json:"new_vips,omitempty"`
}

type reply struct {
	Error     string            `json:"error,omitempty"`
	Code      control.ErrorCode `json:"code,omitempty"` // of the error
	Note      string            `json:"note,omitempty"` // what was done
	Host      *hostState        `json:"host,omitempty"`
	Status    *control.Status   `json:"status,omitempty"`
	Outlook   *services.Outlook `json:"outlook,omitempty"`
	Restart   bool              `json:"restart,omitempty"` // the previewed configuration needs a restart
	Files     []file            `json:"files,omitempty"`   // a secret, or a fetched configuration
	Revisions []Revision        `json:"revisions,omitempty"`
	Data      []file            `json:"data,omitempty"`       // the data files of a fetched configuration
	Base      *base             `json:"base,omitempty"`       // what the node runs at a fetch
	IsStopped bool              `json:"is_stopped,omitempty"` // No daemon runs with the fetched files.

	Resembles int `json:"resembles,omitempty"` // an earlier revision that is closer to the compared files than the running ones are
	Undoes    int `json:"undoes,omitempty"`    // a revision whose following change the compared files lack

	Filtered []readback.Filtered `json:"filtered,omitempty"` // of the previewed configuration's new VIPs

	Outages []control.ServiceOutage `json:"outages,omitempty"`

	PushState  *pushState   `json:"push_state,omitempty"`
	PushResult *pushResult  `json:"push_result,omitempty"`
	Knocked    knockResult  `json:"knocked,omitempty"`
	Uplinks    []netip.Addr `json:"uplinks,omitempty"`
}

// hostState is a node before the rollout.
type hostState struct {
	Name   string          `json:"name"`
	Path   string          `json:"path"`             // of its configuration
	Digest string          `json:"digest,omitempty"` // of the files there, if they are valid
	Files  []file          `json:"files,omitempty"`  // that configuration and its includes
	Text   string          `json:"text,omitempty"`   // the same configuration, resolved into one text
	Status *control.Status `json:"status,omitempty"` // nil if no daemon runs

	// CurrentText comes only from an agent of 0.11.0, whose Text has the defaults of 0.10.0. Delete it in the release after 0.12.0.
	CurrentText string `json:"current_text,omitempty"`

	Fingerprints map[string]fingerprint `json:"fingerprints,omitzero"` // of the compared files that exist
	Revisions    []Revision             `json:"revisions,omitempty"`   // oldest first
	Data         map[string]string      `json:"data,omitempty"`        // the checksum of each data file, by its path

	IsBusy bool `json:"is_busy,omitempty"` // Another agent has locked the node.

	// These are always true, and this version tests neither. Without them, a command of 0.11.0 refuses to push the file of only one
	// program, and does not have this agent rehearse a firewall. Delete them in the release after 0.12.0.
	TakesPartialPushes bool `json:"takes_partial_pushes,omitempty"`
	Rehearses          bool `json:"rehearses,omitempty"`
}

// resolvedText returns the node's configuration as its agent reads it.
func (h *hostState) resolvedText() string { return cmp.Or(h.CurrentText, h.Text) }

// inForce reports whether the node runs the configuration that is in its files.
func (h *hostState) inForce() bool { return h.Status != nil && h.Status.Config.Digest == h.Digest }

type file struct {
	Path    string `json:"path"`
	Content []byte `json:"content"`
	Private bool   `json:"private,omitempty"` // a secret, which only the daemon's user may read

	ownMode fs.FileMode // If it is set and the file is new, the file gets this mode, and belongs to this process's user.
}

// role is what a rollout does with a node.
type role string

const (
	roleUpdate role = "update" // reload or restart it
	roleStart  role = "start"  // a new node
	roleCopy   role = "copy"   // only copy the files: a stopped node stays stopped
	roleRemove role = "remove" // drain and stop it
)

// change is one node's step.
type change struct {
	Node     string        `json:"node"`
	Role     role          `json:"role"`
	Digest   string        `json:"digest"`
	Files    []file        `json:"files,omitempty"`    // none with --no-copy
	Previous []file        `json:"previous,omitempty"` // the running files, from another node, if this node's had already been edited
	Restart  bool          `json:"restart,omitempty"`  // even if a reload would do
	Later    []string      `json:"later,omitempty"`    // the nodes that roll back before this one
	Wait     time.Duration `json:"wait_ns"`            // for a drain or a start
	Limit    time.Duration `json:"limit_ns"`           // of the whole rollout

	Reload bool             `json:"reload,omitempty"` // even if no file is replaced
	Drain  bool             `json:"drain,omitempty"`  // drain the node until the commit, because its sessions will end
	Record []storedRevision `json:"record,omitempty"` // stored at the commit; an entry without files gets the node's new files

	// Planned says that Restart and Reload are the whole plan. Without it, the daemon may still demand a restart.
	Planned bool `json:"planned,omitempty"`

	Confirmed bool `json:"confirmed,omitempty"` // the operator has confirmed the removals, and a drain to a blocked or full node

	// Who and Why are for the journal.
	Who string `json:"who,omitempty"`
	Why string `json:"why,omitempty"`
}
