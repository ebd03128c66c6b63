package compat

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// firstHistoryRelease is 0.5.0, which kept the history in the daemon's directory.
const firstHistoryRelease = "4524b8c6"

// fetchComment is the line that 0.5.0 appends to a fetched file. It is no part of the revision.
var fetchComment = regexp.MustCompile(`\n# Fetched at .*\n`)

// TestHistoryState gives an agent the history that a release has stored. The operator must get
// every revision from it, with its files.
func TestHistoryState(t *testing.T) {
	if recording() { // TestRolloutAgent has recorded it
		return
	}
	forEachCluster(t, "history", newTreeFleet, func(t *testing.T, f *fleet, dir string) {
		f.hosts[0].restoreFolders(dir)
		for range 2 { // the second time reads what the first has left
			f.observeHistory(binary(t)).verify(t, dir+"/revisions.txt")
		}
	})
}

// restoreFolders gives the host those that a fixture has of the daemon's directory (state) and the agent's (agent).
func (h *host) restoreFolders(fixture string) {
	for _, folder := range []string{"/state", "/agent"} {
		if _, err := os.Stat(fixture + folder); err == nil {
			copyDir(h.t, fixture+folder, h.Dir+folder)
		}
	}
}

// recordHistory saves the history of n1, and what the release's commands return from it. The node first gets a
// revision of 0.5.0, as after a downgrade, so that the agent's list of imported revisions has an entry.
func (f *fleet) recordHistory(dir string) {
	check(f.t, os.RemoveAll(dir))
	h := f.hosts[0]
	const former = "/state/history/000001.json"
	writeFile(f.t, h.Dir+former, readFile(f.t, releaseDir(f.t, firstHistoryRelease)+"/history"+former))
	f.observeHistory(*recordBinary).save(f.t, dir+"/revisions.txt")
	copyDir(f.t, h.Dir+"/state/history", dir+"/state/history")
	copyDir(f.t, h.Dir+"/agent/history", dir+"/agent/history")
}

// observeHistory lists the revisions of n1, and fetches each.
func (f *fleet) observeHistory(cli string) facts {
	var revisions []map[string]any
	check(f.t, json.Unmarshal([]byte(f.askFirstHost(cli, "config history -o json")), &revisions))
	found := facts{}
	if len(revisions) > 0 {
		found.addf("%d revisions", len(revisions)) // a second import would add one
	}
	for _, revision := range revisions {
		name := fmt.Sprint("revision ", revision["number"])
		dir := f.t.TempDir()
		delete(revision, "running") // it depends on the daemon
		found.addValues(name+" ", revision)
		f.askFirstHost(cli, fmt.Sprint("config fetch --dir ", dir, " --revision ", revision["number"]))
		files := readTree(f.t, dir)
		delete(files, baseFile) // it describes the running configuration
		for file, content := range files {
			found.addf("%s has %s with hash %.8x", name, file, sha256.Sum256([]byte(fetchComment.ReplaceAllString(content, ""))))
		}
	}
	return found
}

// askFirstHost runs a command that talks to the agent of n1, and returns its output.
func (f *fleet) askFirstHost(cli, command string) string {
	h := f.hosts[0]
	ctx, cancel := context.WithTimeout(f.t.Context(), timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, cli, strings.Fields(command+" --from "+h.Address)...)
	cmd.Env = standIn(f.t, "ssh", func(ssh invocation) { new(recorder).connect(f.t, h.Name, ssh, f.startAgent(h)) })
	cmd.Stderr = f.t.Output()
	output, err := cmd.Output()
	check(f.t, err)
	return string(output)
}
