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

// fetchComment is the line that 0.5.0 appends to a fetched file. It is no part of the revision.
var fetchComment = regexp.MustCompile(`\n# Fetched at .*\n`)

// TestHistoryState gives an agent the history that a release has stored. The operator must get
// every revision from it, with its files.
func TestHistoryState(t *testing.T) {
	if recording() { // TestRolloutAgent has recorded it
		return
	}
	forEachRelease(t, "history", func(t *testing.T, dir string) {
		f := newFleet(t, "")
		f.runInParallel()
		copyDir(t, dir+"/state", f.hosts[0].Dir+"/state")
		for range 2 { // the second time reads what the first has left
			f.observeHistory(binary(t)).verify(t, dir+"/revisions.txt")
		}
	})
}

// recordHistory saves the history of n1, and what the release's commands return from it.
func (f *fleet) recordHistory(dir string) {
	check(f.t, os.RemoveAll(dir))
	copyDir(f.t, f.hosts[0].Dir+"/state/history", dir+"/state/history")
	f.observeHistory(*recordBinary).save(f.t, dir+"/revisions.txt")
}

// observeHistory lists the revisions of n1, and fetches each.
func (f *fleet) observeHistory(cli string) facts {
	var revisions []map[string]any
	check(f.t, json.Unmarshal([]byte(f.askFirstHost(cli, "config history -o json")), &revisions))
	found := facts{}
	for _, revision := range revisions {
		name := fmt.Sprint("revision ", revision["number"])
		dir := f.t.TempDir()
		delete(revision, "running") // it depends on the daemon
		found.addValues(name+" ", revision)
		f.askFirstHost(cli, fmt.Sprint("config fetch --dir ", dir, " --revision ", revision["number"]))
		for file, content := range readTree(f.t, dir) {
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
