//go:build integration

package packaging

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// alarmDelay outlasts the time for which a new node's faults raise no alarm.
const alarmDelay = 15 * time.Second

// TestReadme sets up the README's pair. No alarm may remain.
func TestReadme(t *testing.T) {
	t.Parallel()
	deb := one(t, filepath.Join(buildPackages(t, "package"), "*.deb"))
	r := startTutorial(t, deb, "lb-bj-1", "lb-bj-2")

	r.readPage("../README.md", 7)
	r.wantRest()
}

// wantRest expects every service to be up, and then no alarm for a while.
func (r *reader) wantRest() {
	r.t.Helper()
	for _, h := range r.hosts {
		h.until("no alarm", func() bool {
			s := h.status()
			return len(s.Services) > 0 && len(s.Alarms) == 0
		})
	}
	for end := time.Now().Add(alarmDelay); time.Now().Before(end); time.Sleep(time.Second) {
		for _, h := range r.hosts {
			if alarms := h.status().Alarms; len(alarms) > 0 {
				r.t.Fatalf("%s has alarms at rest: %+v", h.name, alarms)
			}
		}
	}
}

// status is empty while the daemon does not answer.
func (h *host) status() control.Status {
	var status control.Status
	if json.Unmarshal([]byte(h.ask("rhid status -o json")), &status) != nil {
		return control.Status{}
	}
	return status
}

// patch applies a page's change to the file in /root that its first line names.
func (h *host) patch(change string) {
	h.t.Helper()
	h.replaceLines(change, func(removed, added string) (from, to string) { return removed, added })
}

// unpatch undoes patch.
func (h *host) unpatch(change string) {
	h.t.Helper()
	h.replaceLines(change, func(removed, added string) (from, to string) { return added, removed })
}

var (
	hunks = regexp.MustCompile(`(?m)^((?: .*\n)?)((?:-.*\n)*)((?:\+.*\n)+)`) // a line of context, removed lines, added lines
	signs = regexp.MustCompile(`(?m)^[-+ ](.*)\n`)
)

func (h *host) replaceLines(change string, direction func(removed, added string) (from, to string)) {
	h.t.Helper()
	name, _, _ := strings.Cut(strings.TrimPrefix(change, "# "), "\n")
	content := text(h.t, h.file("/root"), name)
	for _, hunk := range hunks.FindAllStringSubmatch(change, -1) {
		// Each line begins with its line break, because a comment may follow the last.
		from, to := direction(signs.ReplaceAllString(hunk[1]+hunk[2], "\n${1}"), signs.ReplaceAllString(hunk[1]+hunk[3], "\n${1}"))
		switch {
		case from == "": // lines that replace nothing go to the end
			content += to + "\n"
		case strings.Contains(content, from):
			content = strings.Replace(content, from, to, 1)
		default:
			h.t.Fatalf("%s lacks %q:\n%s", name, from, content)
		}
	}
	writeFile(h.t, h.file("/root/"+name), content, 0o644)
}
