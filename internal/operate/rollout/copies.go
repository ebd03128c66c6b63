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
		if b == nil || r.isOfAnotherCluster(original) {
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
	surplus := map[string]int{}
	add := func(files []file, weight int) {
		for _, f := range files {
			text, err := textfile.Decode(f.Content)
			if err != nil {
				text = f.Content
			}
			for line := range strings.Lines(string(text)) {
				surplus[strings.TrimSpace(line)] += weight
			}
		}
	}
	add(a, 1)
	add(b, -1)
	delete(surplus, "")
	for _, n := range surplus {
		count += max(n, -n)
	}
	return count
}

// noteUndoneRevisions reports that the file seems to come from an earlier revision, unless that number is 0. Undoing a
// colleague's revision is a loss. Undoing one's own is often meant, so that gets only a warning.
func (r *Rollout) noteUndoneRevisions(h *hostState, resembled int, plan *Plan) {
	if resembled == 0 {
		return
	}
	text := fmt.Sprintf("changes made since revision %d, which this file resembles more than the running configuration%s",
		resembled, describeRevision(h.Revisions, h.version()))
	if slices.ContainsFunc(h.Revisions, func(later Revision) bool { return later.Number > resembled && later.Who != r.Who }) {
		plan.Losses = append(plan.Losses, text)
	} else {
		plan.warn("this undoes " + text)
	}
}
