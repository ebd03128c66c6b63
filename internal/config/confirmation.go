package config

import (
	"encoding/json"
	"os"
	"path/filepath"
	"time"
)

// Confirmation tells a node's next start that an operator has confirmed the removals of a configuration. The daemon
// deletes it after use, because a file that loses its last lines can equal one that was confirmed long ago.
type Confirmation struct {
	Digest string `json:"digest"`

	// UndoableUntil is the time limit of the rollout that starts the daemon, and may still roll it back.
	UndoableUntil time.Time `json:"undoable_until,omitzero"`
}

// ConfirmationPath returns the file that holds the Confirmation. It is in the state directory, where the daemon can delete it.
func (c *Config) ConfirmationPath() string {
	return filepath.Join(c.Cluster.StateDir, "confirmed.json")
}

// EncodeConfirmation returns the content of a file that confirms this configuration.
func (c *Config) EncodeConfirmation(undoableUntil time.Time) []byte {
	text, _ := json.Marshal(Confirmation{Digest: c.Written.Digest, UndoableUntil: undoableUntil}) //nolint:errcheck // it always encodes
	return append(text, '\n')
}

// ReadConfirmation returns the stored confirmation, and reports whether it is for this configuration.
func (c *Config) ReadConfirmation() (Confirmation, bool) {
	var stored Confirmation
	text, err := os.ReadFile(c.ConfirmationPath())
	if err != nil || json.Unmarshal(text, &stored) != nil || stored.Digest != c.Written.Digest {
		return Confirmation{}, false
	}
	return stored, true
}
