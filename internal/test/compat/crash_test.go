package compat

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// startAttempt holds the values in the first line of start-crash.log, as the commands of the same rhid print them.
type startAttempt struct {
	Version  string `json:"version"`
	File     string `json:"file"`      // the digest of the new configuration
	LastGood string `json:"last_good"` // the digest of the previous one
}

// TestStartCrashState covers start-crash.log. The log applies only to the version and the configurations that it
// names, so the test puts this run's in their place: first only the digests, and then the version too.
func TestStartCrashState(t *testing.T) {
	forEachCluster(t, "start-crash", clusterOf(1), func(t *testing.T, c *testCluster, dir string) {
		n := c.nodes[0]
		log := n.Dir + "/state/start-crash.log"
		now := n.prepareNewFile()
		if recording() {
			n.recordCrash(dir, now)
		}
		var recorded startAttempt
		check(t, json.Unmarshal([]byte(readFile(t, dir+"/attempt.json")), &recorded))
		crash := strings.NewReplacer(recorded.File, now.File, recorded.LastGood, now.LastGood).Replace(readFile(t, dir+"/state/start-crash.log"))

		ownCrash := strings.Replace(crash, recorded.Version, now.Version, 1)
		writeFile(t, log, ownCrash)
		n.start()
		if config := n.status().Config; config.Digest != now.LastGood || config.LastError == "" {
			t.Errorf("after a crash of its own version, the node has %+v; want the last good digest %s, and an error", config, now.LastGood)
		}
		n.stop()
		if readFile(t, log) != ownCrash {
			t.Error("the node has changed the report of the crash")
		}
		if recording() {
			return
		}

		writeFile(t, log, crash)
		n.start()
		if config := n.status().Config; config.Digest != now.File || config.LastError != "" {
			t.Errorf("after a crash of the release, the node has %+v; want the file's digest %s, and no error", config, now.File)
		}
	})
}

// prepareNewFile leaves the node stopped, with a last good configuration and a file that differs from it.
func (n *node) prepareNewFile() (attempt startAttempt) {
	check(n.t, json.Unmarshal([]byte(mustRun(n.t, "version -o json")), &attempt))
	file := n.Dir + "/rhid.yaml"
	n.flags = []string{"--last-good", "--last-good-dir", n.Dir + "/state"}
	n.start()
	attempt.LastGood = n.status().Config.Digest
	n.awaitLastGood(attempt.LastGood)
	n.stop()
	writeFile(n.t, file, strings.Replace(readFile(n.t, file), "delay: 1s", "delay: 2s", 1))
	attempt.File = configDigest(n.t, file)
	return attempt
}

func (n *node) awaitLastGood(digest string) {
	waitFor(n.t, "the last good configuration to be stored", func() bool {
		stored, _ := os.ReadFile(n.Dir + "/state/last-good.json")
		return strings.Contains(string(stored), digest)
	})
}

// recordCrash makes the release crash with SIGABRT, so that Go's runtime writes the report. A signal cannot be timed
// to arrive during the start, so it comes later, and the previous last good configuration is put back.
func (n *node) recordCrash(dir string, attempt startAttempt) {
	t := n.t
	lastGood := readFile(t, n.Dir+"/state/last-good.json")
	n.start()
	n.awaitLastGood(attempt.File)
	check(t, n.process.Process.Signal(syscall.SIGABRT))
	if err := n.process.Wait(); !errors.As(err, new(*exec.ExitError)) {
		t.Fatalf("the release has not crashed: %v", err)
	}
	writeFile(t, n.Dir+"/state/last-good.json", lastGood)
	writeFile(t, dir+"/state/start-crash.log", readFile(t, n.Dir+"/state/start-crash.log"))
	text, err := json.Marshal(attempt)
	check(t, err)
	writeFile(t, dir+"/attempt.json", string(text)+"\n")
}
