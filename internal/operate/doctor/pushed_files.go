package doctor

import (
	"maps"
	"slices"

	"rhid/internal/api/control"
	"rhid/internal/operate/rollout/pushed"
)

// PushedFiles has the state of the files of rhid-push-files, for each node that has answered.
type PushedFiles map[string]pushed.State

// Findings names the nodes that have missed a push, and those on which a file was edited afterwards.
func (p PushedFiles) Findings() (findings []control.Finding) {
	nodes := slices.Sorted(maps.Keys(p))
	newest := ""
	for _, node := range nodes {
		if p[node].Revision > p[newest].Revision {
			newest = node
		}
	}
	for _, node := range nodes {
		r := report{node: node}
		if p[node].Revision < p[newest].Revision {
			finding := r.warn("pushed-files", "rhid-push-files # where you keep the files; on a jump host, add --sudo",
				"it lacks revision %d of the files of the firewall and HAProxy, which %s has", p[newest].Revision, newest)
			finding.Cause = "missed"
		}
		for _, file := range p[node].Edited {
			r.warn("pushed-files", "rhid-push-files --dry-run # shows the edit; run it in the directory with the files",
				"%s was edited after the last push", file).Cause = "edited"
		}
		findings = append(findings, r.public()...)
	}
	return findings
}
