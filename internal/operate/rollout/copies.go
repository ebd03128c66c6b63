package rollout

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"rhid/internal/config"
	"rhid/internal/sys/textfile"
)

// This file recognises a stale configuration that has no base, such as a fetched file that was saved under another name.

// findBaseOfOriginal returns the latest base of this cluster in the file's directory, or nil. The file is taken for a
// copy of the one that was fetched there.
func (r *Rollout) findBaseOfOriginal() (latest *base, source baseSource) {
	dir := filepath.Dir(r.File)
	entries, _ := os.ReadDir(dir) //nolint:errcheck // a directory that cannot be listed offers no base
	for _, entry := range entries {
		original, isBase := strings.CutSuffix(filepath.Join(dir, entry.Name()), baseSuffix)
		if !isBase || filepath.Base(original) == pushBaseName { // That base counts pushes, and not revisions of the configuration.
			continue
		}
		b, _ := readBase(original) //nolint:errcheck // another program's file may have this suffix
		if b == nil || b.Unfetched || r.isOfAnotherCluster(original) {
			continue
		}
		if latest == nil || b.Latest.Number > latest.Latest.Number {
			latest = b
			source = baseSource{origin: "fetched as " + filepath.Base(original), override: "delete " + original + baseSuffix}
		}
	}
	return latest, source
}

// isOfAnotherCluster reports whether a configuration shares no node with the one that is rolled out.
func (r *Rollout) isOfAnotherCluster(path string) bool {
	other, err := config.LoadAlone(path, "")
	return err == nil && !slices.ContainsFunc(other.Nodes, func(theirs config.Node) bool {
		return slices.ContainsFunc(r.nodes, func(n *node) bool { return n.address == theirs.Address })
	})
}

// findCloserRevision returns the revision that differs least from files, if it differs less than the node's own files do.
// Otherwise it returns 0.
func (a *Agent) findCloserRevision(files []file) (closest int) {
	if files == nil {
		return 0
	}
	least := countDifferentLines(files, a.host.Files)
	for _, revision := range slices.Backward(a.host.Revisions) {
		stored, err := history(a.History).read(revision.Number)
		if err != nil {
			continue
		}
		if distance := countDifferentLines(files, stored.Files); distance < least {
			least = distance
			closest = revision.Number
		}
	}
	return closest
}

// countDifferentLines counts the lines that only one of two configurations has, whatever their order and encoding.
func countDifferentLines(a, b []file) (count int) {
	surplus := asOneText(a).countLines("")
	for line, n := range asOneText(b).countLines("") {
		surplus[line] -= n
	}
	for _, n := range surplus {
		count += max(n, -n)
	}
	return count
}

// findUndoneChange returns the latest revision that was followed by a change which the node still has, and which files lack.
// It returns 0 if there is none.
func (a *Agent) findUndoneChange(files []file) int {
	if files == nil {
		return 0
	}
	planned := asOneText(files)
	running := asOneText(a.host.Files)
	after := running // A reload by hand is a change too.
	for _, revision := range slices.Backward(a.host.Revisions) {
		stored, err := history(a.History).read(revision.Number)
		if err != nil {
			continue
		}
		before := asOneText(stored.Files)
		if planned.undoes(before, after) && !running.undoes(before, after) {
			return revision.Number
		}
		after = before
	}
	return 0
}

// asOneText joins a configuration and its includes, so that neither their paths nor their encodings count in a comparison.
func asOneText(files []file) fileSet {
	var all []byte
	for _, f := range files {
		text, err := textfile.Decode(f.Content)
		if err != nil {
			text = f.Content
		}
		all = append(append(all, text...), '\n')
	}
	return fileSet{{Content: all}}
}

// noteUndoneRevisions adds a loss if the file lacks changes that are in force. People share accounts, so an author's name does not
// show that a change is the operator's own. Only if the cluster last got this very file is that believed, and a warning enough.
func (r *Rollout) noteUndoneRevisions(h *hostState, answer *reply, plan *Plan) {
	since := answer.Resembles
	if since == 0 && !r.isLatest {
		since = answer.Undoes
	}
	if since == 0 {
		return
	}
	text := fmt.Sprintf("changes made since revision %d, which this file lacks and the running configuration has%s",
		since, describeRevision(h.Revisions, h.version()))
	isColleagues := func(later Revision) bool { return later.Number > since && later.Who != r.Who }
	if r.isLatest && !slices.ContainsFunc(h.Revisions, isColleagues) {
		plan.warn("this undoes " + text)
	} else {
		plan.Losses = withoutRepeats(append(plan.Losses, text))
	}
}
