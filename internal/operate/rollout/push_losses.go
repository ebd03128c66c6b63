package rollout

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"
)

// This file finds what a push would destroy: a later push, or an edit on a node.

// newest returns the node with the latest revision. Its number is 0 if no push has been recorded.
func (p *Push) newest() *pushNode {
	return slices.MaxFunc(p.nodes, func(a, b *pushNode) int { return cmp.Compare(a.state.Last.Number, b.state.Last.Number) })
}

// ownNode returns the node on which the command runs, or nil.
func (p *Push) ownNode() *pushNode {
	if i := slices.IndexFunc(p.nodes, func(n *pushNode) bool { return n.isOwn }); i >= 0 {
		return p.nodes[i]
	}
	return nil
}

// checkNotStale refuses files that were derived from an earlier revision than a node has.
func (p *Push) checkNotStale() error {
	newest := p.newest()
	hasOtherFiles := func(n *pushNode) bool {
		return n.state.Last.Number == newest.state.Last.Number && !p.files.equal(n.state.Last.Files)
	}
	if newest.state.Last.Number == 0 || !slices.ContainsFunc(p.nodes, hasOtherFiles) {
		return nil
	}
	origin, isKnown, err := p.origin()
	switch {
	case err != nil:
		return err
	case !isKnown && p.Overwrite:
		return nil
	case !isKnown:
		return fmt.Errorf("%s has no %s%s, so it is not known whether your files have the changes of the last push%s. "+
			"The push would make these changes:\n%s%s. If you mean all those changes, add --overwrite instead",
			p.Directory, pushBaseName, baseSuffix, describeRevision(newest.state.Revisions, newest.state.Last.version()),
			differenceOfSets(newest.state.Last.Files, p.files), adviseFetching(newest.state.Last.Number))
	}
	for _, n := range slices.Concat([]*pushNode{newest}, p.nodes) {
		last := &n.state.Last
		// Two pushes that miss each other's nodes give one number to different revisions.
		isOther := last.Number == origin.Number && last.Files != nil && last.Hash != origin.Hash
		if last.Number > origin.Number || isOther {
			return fmt.Errorf("the files in %s are older than those of %s%s. The push would make these changes:\n%s%s", p.Directory, n.Node,
				describeRevision(n.state.Revisions, last.version()), differenceOfSets(last.Files, p.files), adviseFetching(last.Number))
		}
	}
	return nil
}

// adviseFetching says how to continue from a revision. It names no node, because the newer files may be in anybody's directory.
func adviseFetching(revision int) string {
	return fmt.Sprintf("Run rhid-push-files --revision %d here, which gives this directory and every node those files, and keeps your "+
		"edited ones below the folder replaced. Then repeat your edit", revision)
}

// origin returns the revision from which the operator's files were derived, if anything shows that.
func (p *Push) origin() (origin Revision, isKnown bool, _ error) {
	path := filepath.Join(p.Directory, pushBaseName)
	b, err := readBase(path)
	switch {
	case err != nil:
		return origin, false, fmt.Errorf("%s%s is damaged; delete it", path, baseSuffix)
	case b != nil:
		return b.Latest, true, nil
	default:
		origin, isKnown = findRevision(p.newest().state.Revisions, version{Hash: hashOf(p.files)})
		return origin, isKnown, nil
	}
}

// checkNoEdits refuses to replace an installed file that no push has put there.
func (p *Push) checkNoEdits() error {
	var edits []string
	for _, n := range p.nodes {
		pushed := p.lastPushedTo(n).installedAt(n.site)
		wanted := p.files.installedAt(n.site)
		for _, path := range slices.Sorted(maps.Keys(pushed)) {
			installed, exists := n.state.Installed[path]
			// Without a record, a file of this node that is pushed unchanged may be older than those of the others.
			mayBeStale := n.isOwn && n.state.Last.Number == 0
			isKept := bytes.Equal(installed, wanted[path]) && !mayBeStale
			_, isCarried := wanted[path]
			if exists && isCarried && !bytes.Equal(installed, pushed[path]) && !isKept {
				edits = append(edits, fmt.Sprintf("%s on %s differs from what was last pushed:\n%s", path, n.Node,
					difference(path, pushed[path], installed)))
			}
		}
	}
	if edits == nil {
		return nil
	}
	return errors.New(strings.Join(edits, "") + "To keep such an edit, make the same in your file. Then, or to discard it, add --overwrite")
}

// lastPushedTo returns the files of a node's last push, or nil. Before 0.10.0, only the copies recorded that.
func (p *Push) lastPushedTo(n *pushNode) fileSet {
	switch {
	case n.state.Last.Number > 0:
		return n.state.Last.Files
	case n.isOwn && n.state.Copies != nil: // These copies are the operator's edited files.
		return p.unrecordedPush()
	default:
		return n.state.Copies
	}
}

// unrecordedPush returns the files of the last push by a release before 0.10.0, or nil. It prefers those that this node runs.
func (p *Push) unrecordedPush() (found fileSet) {
	own := p.ownNode()
	for _, n := range p.nodes {
		if n.isOwn || n.state.Last.Number > 0 || n.state.Copies == nil {
			continue
		}
		if found == nil || (own != nil && maps.EqualFunc(own.state.Installed, n.state.Copies.installedAt(own.site), bytes.Equal)) {
			found = n.state.Copies
		}
	}
	return found
}

func differenceOfSets(old, next fileSet) string {
	var names []string
	for _, f := range slices.Concat(old, next) {
		names = append(names, f.Path)
	}
	slices.Sort(names)
	var text strings.Builder
	for _, name := range slices.Compact(names) {
		before, _ := old.content(name)
		after, _ := next.content(name)
		text.WriteString(difference(name, before, after))
	}
	return text.String()
}

// difference lists the changed lines of a file below its name, or returns "".
func difference(name string, before, after []byte) string {
	const mostLines = 40
	_, hunks, differs := strings.Cut(udiff.Unified("before", "after", string(before), string(after)), "+++ after\n")
	if !differs {
		return ""
	}
	changed := slices.DeleteFunc(slices.Collect(strings.Lines(hunks)), func(line string) bool { return line[0] != '+' && line[0] != '-' })
	if extra := len(changed) - mostLines; extra > 0 {
		changed = append(changed[:mostLines], fmt.Sprintf("and %d more lines\n", extra))
	}
	return "  # " + name + "\n  " + strings.Join(changed, "  ")
}
