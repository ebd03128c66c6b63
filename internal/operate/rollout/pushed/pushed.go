// Package pushed has the record that rhid-push-files leaves on a node. The daemon may read it, unlike the history, so rhid doctor can
// tell which nodes have other files than their peers.
package pushed

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"

	"rhid/internal/sys/state"
)

// Path is where a node keeps its record.
const Path = "/etc/rhid/pushed-files.json"

// record is the content of the file.
type record struct {
	Revision  int               `json:"revision"`
	Checksums map[string]string `json:"checksums"` // by the installed file's path
}

func checksum(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// Write records the contents that a revision has installed, by their paths.
func Write(path string, revision int, installed map[string][]byte) error {
	r := record{Revision: revision, Checksums: map[string]string{}}
	for file, content := range installed {
		r.Checksums[file] = checksum(content)
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return state.ReplaceFile(path, append(text, '\n'), 0o644, nil)
}

// State compares a node's files with its record. It is zero for a node without a record.
type State struct {
	Revision int      `json:"revision,omitempty"`
	Edited   []string `json:"edited,omitempty"` // the files that have changed since. One that cannot be read is not listed.
}

// Read returns the state of this node.
func Read(path string) (s State) {
	var r record
	if text, err := os.ReadFile(path); err != nil || json.Unmarshal(text, &r) != nil {
		return s
	}
	s.Revision = r.Revision
	for _, file := range slices.Sorted(maps.Keys(r.Checksums)) {
		if content, err := os.ReadFile(file); err == nil && checksum(content) != r.Checksums[file] {
			s.Edited = append(s.Edited, file)
		}
	}
	return s
}
