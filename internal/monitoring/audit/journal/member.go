package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// Member says which node of which cluster writes a journal. The first line of each file has it.
type Member struct {
	Cluster string            `json:"cluster,omitempty"`
	Node    string            `json:"node"`
	Peers   map[string]string `json:"peers,omitempty"` // the address of each other node, by name
}

// lastMember returns who wrote the stored records. Releases before 0.7.0 did not say, so then the names in the records
// must do: Cluster and the addresses are empty, and so is Node if there is no record of self.
func lastMember(stored []Record, self string) Member {
	var last Member
	for i := range stored {
		if r := &stored[i]; r.isAboutFile() && r.Backfilled == "" {
			last = Member{}
			if r.Member != nil {
				last = *r.Member
			}
		}
	}
	if last.Node == "" && slices.ContainsFunc(stored, func(r Record) bool { return r.Node == self }) {
		last.Node = self
	}
	peers := map[string]string{}
	for i := range stored {
		peers[stored[i].Node] = ""
		for node := range stored[i].Copied {
			peers[node] = ""
		}
	}
	if last.Cluster != "" && len(last.Peers) == 0 { // these names are the single node's own earlier ones
		clear(peers)
	}
	maps.Copy(peers, last.Peers)
	delete(peers, last.Node)
	last.Peers = peers
	return last
}

// hasLeft reports whether the host has moved here from another cluster. A cluster may be renamed or renumbered, a single
// node may get peers, and a pair may replace one node, so no one of these changes is enough.
func (m Member) hasLeft(before Member) bool {
	isRenamed := before.Cluster != "" && before.Cluster != m.Cluster
	for name, address := range before.Peers {
		_, hasName := m.Peers[name]
		hasAddress := address != "" && slices.Contains(slices.Collect(maps.Values(m.Peers)), address)
		if hasAddress || (hasName && !isRenamed) {
			return false
		}
	}
	if len(before.Peers) == 0 && len(m.Peers) == 0 {
		return false
	}
	hasOnlyNewPeers := len(before.Peers) > 0 && len(m.Peers) > 1
	return isRenamed || before.Node != m.Node || hasOnlyNewPeers
}

// setAside moves the journal of another cluster into a folder, where no report and no peer reads it. The newest file
// goes last, so that the next start completes a move that was interrupted.
func (f *files) setAside(own []string) error {
	folder := filepath.Join(f.dir, fmt.Sprintf("other-cluster-%.16s", f.last.Hash))
	if err := errors.Join(os.MkdirAll(folder, 0o750), os.Chmod(folder, 0o750)); err != nil { //nolint:gosec // the group may read
		return fmt.Errorf("setting the journal of another cluster aside: %w", err)
	}
	for _, path := range append([]string{filepath.Join(f.dir, backfillDir), filepath.Join(f.dir, headFile)}, own...) {
		if err := os.Rename(path, filepath.Join(folder, filepath.Base(path))); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("setting the journal of another cluster aside: %w", err)
		}
	}
	f.asideIn = folder
	f.last = Link{}
	f.removed = 0
	return nil
}
