package rollout

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"rhid/internal/config"
)

// version identifies the content of a revision.
type version struct {
	Hash string            `json:"hash"`           // of the configuration and its includes
	Data map[string]string `json:"data,omitempty"` // the checksum of each data file, by its path
}

// matches reports whether two versions have the same content. It ignores a data file that only one of them lists,
// because 0.5.0 lists none.
func (v version) matches(other version) bool {
	for path, sum := range v.Data {
		if otherSum, known := other.Data[path]; known && otherSum != sum {
			return false
		}
	}
	return v.Hash == other.Hash
}

// hashOf identifies a configuration and its includes, wherever they are. Histories store the result, so it must not change.
func hashOf(files []file) string {
	sum := sha256.New()
	for _, f := range files {
		content := hashedMark.ReplaceAll(f.Content, nil)
		fmt.Fprintf(sum, "%d %s", len(content), content)
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}

func checksum(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

func checksums(files []file) map[string]string {
	sums := map[string]string{}
	for _, f := range files {
		sums[f.Path] = checksum(f.Content)
	}
	return sums
}

func filesOf(sources []config.Source) (files []file) {
	for _, source := range sources {
		files = append(files, file{Path: source.Path, Content: source.Content})
	}
	return files
}

// planned returns what a node will have after the rollout.
func (r *Rollout) planned(n *node) version { return version{Hash: hashOf(r.files), Data: n.data} }

// inForce returns a node whose files are in force, or nil. It prefers the node with the newest configuration.
func (r *Rollout) inForce() (latest *node) {
	for _, n := range r.nodes {
		if n.host.inForce() && (latest == nil || n.host.isNewerThan(latest.host)) {
			latest = n
		}
	}
	return latest
}

func (h *hostState) isNewerThan(other *hostState) bool {
	return cmp.Or(cmp.Compare(h.latest(), other.latest()), h.Status.Config.Loaded.Compare(other.Status.Config.Loaded)) > 0
}

// version identifies the files on the host.
func (h *hostState) version() version { return version{Hash: hashOf(h.Files), Data: h.Data} }

// lastRevision returns the zero Revision for a host without a history.
func (h *hostState) lastRevision() Revision {
	if len(h.Revisions) == 0 {
		return Revision{}
	}
	return h.Revisions[len(h.Revisions)-1]
}

// latest returns the number of the host's last revision, or 0.
func (h *hostState) latest() int { return h.lastRevision().Number }

// revisions merges the nodes' histories.
func (r *Rollout) revisions() (all []Revision) {
	for _, n := range r.nodes {
		all = append(all, n.host.Revisions...)
	}
	slices.SortFunc(all, func(a, b Revision) int { return cmp.Compare(a.Number, b.Number) })
	return slices.CompactFunc(all, func(a, b Revision) bool { return a.Number == b.Number })
}

// planRecords chooses the revisions that each node adds to its history: the new configuration, and before it the
// running configuration if no rollout has recorded that.
func (r *Rollout) planRecords(now time.Time) {
	var last Revision
	if all := r.revisions(); len(all) > 0 {
		last = all[len(all)-1]
	}
	isNew := last.Hash != hashOf(r.files) || slices.ContainsFunc(r.nodes, func(n *node) bool {
		upToDate := n.Role != roleRemove && n.host.latest() == last.Number
		return n.replacesCredentials || (upToDate && !n.host.lastRevision().version().matches(r.planned(n)))
	})
	var records []storedRevision
	if n := r.inForce(); n != nil && !n.host.isRecordedAs(last) && !n.host.version().matches(r.planned(n)) {
		last = Revision{Number: last.Number + 1, Time: n.host.Status.Config.Loaded, Why: "found running", Hash: hashOf(n.host.Files)}
		records = append(records, storedRevision{Revision: last, Files: n.host.Files})
		isNew = true
	}
	if isNew {
		last = Revision{Number: last.Number + 1, Time: now, Who: r.Who, Why: r.Why, Hash: hashOf(r.files)}
	}
	r.revision = last
	for _, n := range r.nodes {
		n.Who = r.Who
		n.Why = r.Why
		if n.Role != roleRemove && n.host.latest() < last.Number {
			n.Record = append(slices.Clone(records), storedRevision{Revision: last})
		}
	}
}

// isRecordedAs reports whether the cluster's last revision can restore all files of the host.
func (h *hostState) isRecordedAs(last Revision) bool {
	if h.latest() == last.Number {
		last = h.lastRevision() // each node stores its own data files
	}
	return last.version().matches(h.version()) && len(last.Data) >= len(h.Data)
}
