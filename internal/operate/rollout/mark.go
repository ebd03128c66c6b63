package rollout

import (
	"bytes"
	"regexp"
	"slices"

	"rhid/internal/sys/textfile"
)

// markPattern matches the mark: a comment in which 0.5.0 recorded the base of a fetched file. The mark travels to the
// nodes with the file, and from there into every operator's copy, so it does not identify the fetch of one copy.
const markPattern = `# Fetched at \S+, when the nodes had ([0-9a-f]{16})\. rhid rollout reads this line\.`

var (
	// hashedMark matches the text that hashOf ignores. Removing it can join two lines, so it must not be used to edit a file.
	hashedMark = regexp.MustCompile(`\n?` + markPattern + `\r?\n?`)
	// markLine is a line with a mark, and the empty line that 0.5.0 put before it.
	markLine = regexp.MustCompile(`(?m)^(?:\r?\n)?` + markPattern + `\r?(?:\n|\z)`)
	mark     = regexp.MustCompile(markPattern)
)

// withoutMark removes the mark from a file. A mark in UTF-16 stays, which is harmless: the recorded base takes precedence.
func withoutMark(content []byte) []byte { return markLine.ReplaceAll(content, nil) }

// findMark returns the mark of a file in any encoding, and the hash in it.
func findMark(content []byte) (line []byte, hash string) {
	if text, err := textfile.Decode(content); err == nil {
		content = text
	}
	match := mark.FindSubmatch(content)
	if match == nil {
		return nil, ""
	}
	return match[0], string(match[1])
}

// baseOfMark returns the base of a file that 0.5.0 has fetched, or nil.
//
// If the nodes run a file with the same mark, 0.5.0 has rolled this copy out without updating the mark. That rollout
// was the first change after the fetch. A later change may come from this copy or from an edit on a node, so it is
// accepted only if the present operator was its author.
func (r *Rollout) baseOfMark(running *hostState, plan *Plan) *base {
	line, hash := findMark(r.files[0].Content)
	if line == nil {
		return nil
	}
	fetched := &base{Running: version{Hash: hash}}
	if other, _ := findMark(running.Files[0].Content); !bytes.Equal(line, other) {
		return fetched
	}
	all := r.revisions()
	start, _ := findRevision(all, fetched.Running)
	changes := slices.DeleteFunc(all, func(change Revision) bool { return change.Number <= start.Number })
	if !running.lastRevision().version().matches(running.version()) {
		changes = append(changes, Revision{}) // somebody has reloaded by hand
	}
	if len(changes) > 1 {
		if slices.ContainsFunc(changes, func(change Revision) bool { return change.Who != r.Who }) {
			return fetched
		}
		if hashOf(r.files) != hashOf(running.Files) {
			plan.Losses = append(plan.Losses, "any change that was not made in this copy of the file"+describeRevision(changes, running.version()))
		}
	}
	return &base{Running: running.version(), Latest: running.lastRevision()}
}
