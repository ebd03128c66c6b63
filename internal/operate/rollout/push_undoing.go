package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file finds a colleague's change that a push would undo although its directory is up to date. That happens when an operator
// saves the files at the start of a job, and copies them back at its end.

// jobLength is how long after an operator's push their next one may belong to the same job.
const jobLength = 24 * time.Hour

// checkKeepsColleaguesWork refuses files without any trace of a revision that somebody else has pushed during this operator's job.
func (p *Push) checkKeepsColleaguesWork(now time.Time) error {
	newest := p.newest()
	for _, r := range pushedDuringJob(newest.state.Revisions, p.Who, now) {
		before := p.filesOfRevision(newest, r.Number-1)
		after := p.filesOfRevision(newest, r.Number)
		isInForce := before != nil && after != nil && !fileSet(newest.state.Last.Files).undoes(before, after)
		if isInForce && p.files.undoes(before, after) {
			return fmt.Errorf("the push would undo revision %d, which %s has pushed since your last one. It made these changes:\n%s"+
				"Make the same changes in your files. To undo them instead, add --overwrite", r.Number, r.Who, differenceOfSets(before, after))
		}
	}
	return nil
}

// pushedDuringJob returns the revisions after an operator's latest, if that is recent.
func pushedDuringJob(all []Revision, who string, now time.Time) []Revision {
	for i, r := range slices.Backward(all) {
		if r.Who == who && now.Sub(r.Time) < jobLength {
			return all[i+1:]
		}
	}
	return nil
}

// filesOfRevision returns nil if the node no longer has the revision.
func (p *Push) filesOfRevision(n *pushNode, number int) fileSet {
	answer, err := n.agent.call(request{Op: opPushState, Push: p.changeOf(n), Revision: number})
	if err != nil {
		return nil
	}
	return answer.PushState.Requested
}

// undoes reports whether some file lacks all the lines that a change has added to it. If the change has only removed lines, the file
// must have them all again.
func (s fileSet) undoes(before, after fileSet) bool {
	return slices.ContainsFunc(s, func(f file) bool {
		old := before.countLines(f.Path)
		changed := after.countLines(f.Path)
		now := s.countLines(f.Path)
		if added := linesGained(old, changed); added != nil {
			return !slices.ContainsFunc(added, func(line string) bool { return now[line] > old[line] })
		}
		removed := linesGained(changed, old)
		return removed != nil && !slices.ContainsFunc(removed, func(line string) bool { return now[line] <= changed[line] })
	})
}

// countLines says how often a file has each line. Indentation and blank lines do not count.
func (s fileSet) countLines(name string) map[string]int {
	content, _ := s.content(name)
	counts := map[string]int{}
	for line := range strings.Lines(string(content)) {
		if line = strings.TrimSpace(line); line != "" {
			counts[line]++
		}
	}
	return counts
}

func linesGained(before, after map[string]int) (lines []string) {
	for line, count := range after {
		if count > before[line] {
			lines = append(lines, line)
		}
	}
	return lines
}
