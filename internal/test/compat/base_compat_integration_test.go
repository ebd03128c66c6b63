//go:build integration

package compat

import (
	"encoding/json"
	"strings"
	"testing"
)

// TestBaseState runs this tree's nodes on the files that a release has fetched. The nodes have other addresses than in the
// recording, so the recorded base is stale. It must become current when only its hash is that of their configuration.
func TestBaseState(t *testing.T) {
	// The nodes need the packaged paths, or their files would have different hashes.
	newInstalledFleet := func(t *testing.T) *fleet { return newFleet(t, binary(t)) }
	forEachCluster(t, "base/fetched", newInstalledFleet, func(t *testing.T, f *fleet, dir string) {
		source := t.TempDir()
		for name, content := range readTree(t, dir) {
			if name != baseFile {
				for _, h := range f.hosts {
					writeFile(t, h.Dir+"/"+name, f.localise(h, content))
				}
			}
			writeFile(t, source+"/"+name, strings.Replace(f.localise(f.hosts[0], content), "delay: 1s", "delay: 2s", 1))
		}
		for _, h := range f.hosts {
			f.systemctl(h, "start rhid")
		}
		f.awaitRest()
		tryRollout := func() (string, int) {
			return execRollout(t, binary(t), rolloutCase{name: "base", flags: "--dry-run"}, source, func(node string, ssh invocation) {
				new(recorder).connect(t, node, ssh, f.startAgent(f.host(node)))
			})
		}
		if printed, _ := tryRollout(); !strings.Contains(printed, "the cluster has changed since rhid.yaml was fetched") {
			t.Error("the recorded base is not refused as stale")
		}

		fetched := t.TempDir()
		f.askFirstHost(binary(t), "config fetch --dir "+fetched)
		current := strings.ReplaceAll(readFile(t, source+"/"+baseFile), runningHash(t, source), runningHash(t, fetched))
		writeFile(t, source+"/"+baseFile, current)
		if _, exitCode := tryRollout(); exitCode != 0 {
			t.Errorf("with the running hash in the base, the rollout exits %d", exitCode)
		}
	})
}

// runningHash returns the hash of the configuration from which the files in dir were fetched.
func runningHash(t *testing.T, dir string) string {
	var base struct{ Running struct{ Hash string } }
	check(t, json.Unmarshal([]byte(readFile(t, dir+"/"+baseFile)), &base))
	return base.Running.Hash
}
