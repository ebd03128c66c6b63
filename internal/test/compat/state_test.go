package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestClusterState(t *testing.T) {
	testState(t, "cluster", 3, []string{
		"drain service:vault@n2", "undrain service:vault@n2",
		"drain node:n3 --why new-disk",
		"drain service:atm@n1 --why new-certificate",
		"drain service:esign --yes --why retired",
		"switch pos --to n2 --why load-test --for 24h",
	})
}

func TestSingleNodeState(t *testing.T) {
	testState(t, "single-node", 1, []string{
		"drain service:pos --yes", "undrain service:pos",
		"drain service:atm@n1 --why new-certificate --for 400000h",
		"drain service:esign --yes --why retired",
	})
}

// testState starts n1 on the state directory that a release left after commands. Its peers
// stay down, or gossip would restore what the files lost.
func testState(t *testing.T, fixture string, size int, commands []string) {
	forEachCluster(t, fixture, clusterOf(size), func(t *testing.T, c *testCluster, dir string) {
		if recording() {
			recordState(t, c, dir, commands)
			return
		}
		n := c.nodes[0]
		n.restore(dir + "/state")
		c.vaultServer.Close() // n1 must remember that it was the last to announce vault
		for range 2 {         // the second start reads the files as this tree wrote them
			n.start()
			verifyEventually(t, dir+"/restored.txt", n.restoredState)
			n.mustRun("drain service:pos@n1")
			n.mustRun("undrain service:pos@n1")
			n.stop()
			if keepsFormat(dir) {
				stateFields(t, n.Dir+"/state").verify(t, dir+"/fields.txt")
			}
			if t.Failed() {
				return
			}
		}
		if _, err := os.Stat(dir + "/state/journal"); err == nil {
			journalRecords(t, n.Dir+"/state/journal").verify(t, dir+"/journal.txt")
		}
	})
}

// TestShrunkState covers mode.json and drains.json.copy, with a node that left a cluster and
// then changed its drains. It is recorded from the fixture of TestClusterState.
func TestShrunkState(t *testing.T) {
	forEachRelease(t, "shrunk", func(t *testing.T, dir string) {
		start := func(t *testing.T, size int, state string, damaged ...string) *node {
			n := newCluster(t, size).nodes[0]
			n.restore(state)
			for _, file := range damaged {
				writeFile(t, n.Dir+"/state/"+file, "{")
			}
			n.start()
			return n
		}
		t.Run("inherits", func(t *testing.T) {
			n := start(t, 1, filepath.Dir(dir)+"/cluster/state")
			verifyEventually(t, dir+"/inherited.txt", n.overrides)
			n.mustRun("undrain service:esign")
			n.mustRun("drain service:pos --yes --why alone")
			n.stop()
			stateFields(t, n.Dir+"/state").verify(t, dir+"/fields.txt")
			n.saveState(dir + "/state")
		})
		t.Run("restarts", func(t *testing.T) {
			verifyEventually(t, dir+"/restored.txt", start(t, 1, dir+"/state").overrides)
		})
		t.Run("recovers", func(t *testing.T) {
			verifyEventually(t, dir+"/recovered.txt", start(t, 1, dir+"/state", "drains.json").overrides)
		})
		t.Run("rejoins", func(t *testing.T) {
			verifyEventually(t, dir+"/rejoined.txt", start(t, 3, dir+"/state").overrides)
		})
	})
}

// TestPathsState covers paths.json. No interface shows it, but n1 gossips what it has read, and
// n2 stores that in its empty directory.
func TestPathsState(t *testing.T) {
	forEachCluster(t, "paths", clusterOf(2), func(t *testing.T, c *testCluster, dir string) {
		if recording() {
			// Loopback has no path probes, so the release learns the paths from its peer.
			writeFile(t, c.nodes[0].Dir+"/state/paths.json",
				`[{"sites": ["main", "main"]}, {"sites": ["main", "main"], "ipv6": true}, {"sites": ["backup", "main"]}]`)
		} else {
			c.nodes[0].restore(dir + "/state")
		}
		c.start()
		learned := c.nodes[1].Dir + "/state/paths.json"
		verifyEventually(t, dir+"/restored.txt", func() facts {
			if text, err := os.ReadFile(learned); err == nil {
				return jsonValues(t, string(text))
			}
			return nil
		})
		if recording() {
			writeFile(t, dir+"/state/paths.json", readFile(t, learned))
		}
	})
}

// TestStepDownState covers step-downs.json. Loopback has no path probes to cause a step-down, so
// the release reads made-up ones, and writes the file itself when an operator ends one of them.
func TestStepDownState(t *testing.T) {
	const stepDown = `{"reason": "its clients fail", "at": "2026-03-01T02:03:04Z", "arrived": true, "vip": "192.0.2.1/32"}`
	forEachCluster(t, "step-downs", clusterOf(2), func(t *testing.T, c *testCluster, dir string) {
		n := c.nodes[0]
		stored := n.Dir + "/state/step-downs.json"
		recorded := dir + "/state/step-downs.json"
		failBack := func(service string) {
			n.mustRun("failback " + service)
			waitFor(t, "the step-down to end", func() bool { return !strings.Contains(readFile(t, stored), service) })
			n.stop()
		}
		c.nodes[1].start()
		if recording() {
			writeFile(t, stored, fmt.Sprintf(`{"atm": %[1]s, "pos": %[1]s, "esign": %[1]s}`, stepDown))
			n.start()
			failBack("esign")
			writeFile(t, recorded, readFile(t, stored))
		}
		writeFile(t, stored, readFile(t, recorded))
		n.start()
		verifyEventually(t, dir+"/restored.txt", n.stepDowns)
		failBack("pos")
		jsonValues(t, readFile(t, stored)).verify(t, dir+"/rewritten.txt")
	})
}

// stepDowns lists the failed attempts in the node's status.
func (n *node) stepDowns() facts {
	f := facts{}
	for _, service := range n.status().Services {
		for _, attempt := range service.Recovery {
			f.addValues(service.Name+" ", attempt)
		}
	}
	return f
}

// restore gives the node a copy of a recorded state directory.
func (n *node) restore(state string) {
	copyDir(n.t, state, n.Dir+"/state")
	resetSaveTime(n.t, n.Dir+"/state")
}

// saveState copies the state directory when recording. Other fixtures cover the journal.
func (n *node) saveState(to string) {
	if recording() {
		copyDir(n.t, n.Dir+"/state", to)
		check(n.t, os.RemoveAll(to+"/journal"))
	}
}

// keepsFormat reports whether this tree must still write a fixture's format. That of
// 0b7fce8 is only imported.
func keepsFormat(dir string) bool { return filepath.Base(filepath.Dir(dir)) != "0b7fce8" }

// resetSaveTime makes the node's downtime zero, so that timed overrides have not expired
// however old the fixture is.
func resetSaveTime(t *testing.T, dir string) {
	saved := regexp.MustCompile(`"saved": ?"[^"]+"`)
	for _, path := range glob(t, dir+"/*.json") {
		writeFile(t, path, saved.ReplaceAllString(readFile(t, path), `"saved": "`+time.Now().Format(time.RFC3339)+`"`))
	}
}

func recordState(t *testing.T, c *testCluster, dir string, commands []string) {
	c.start()
	n := c.nodes[0]
	for _, command := range commands {
		n.mustRun(command)
	}
	verifyEventually(t, dir+"/restored.txt", n.restoredState)
	n.kill()
	copyDir(t, n.Dir+"/state", dir+"/state")
	stateFields(t, dir+"/state").save(t, dir+"/fields.txt")
	journalRecords(t, dir+"/state/journal").save(t, dir+"/journal.txt")
}

// overrides lists the operator overrides in force.
func (n *node) overrides() facts {
	s := n.status()
	f := facts{}
	f.addf("%d overrides", len(s.Cluster.Intents))
	for _, override := range s.Cluster.Intents {
		f.addf("%s %s expires: %t", override["kind"], override["subject"], override["until"] != nil)
		for _, field := range []string{"arg", "why", "who", "node", "set", "for_ms"} {
			f.addValues(fmt.Sprint(override["kind"], " ", override["subject"], " ", field), override[field])
		}
	}
	return f
}

// restoredState is the part of a node's status that comes from its state directory.
func (n *node) restoredState() facts {
	s := n.status()
	f := n.overrides()
	for _, peer := range s.Cluster.Nodes {
		if peer.PublicKey != "" {
			f.addf("node %s has key %s", peer.Name, peer.PublicKey)
		}
	}
	for _, service := range s.Services {
		if service.Fitness == "drained" {
			f.addf("service %s is drained", service.Name)
		}
		if service.Name == "esign" || service.Name == "vault" {
			f.addf("service %s has verdict %s", service.Name, service.Verdict)
		}
	}
	return f
}

func stateFields(t *testing.T, dir string) facts {
	f := facts{}
	copies, err := filepath.Glob(dir + "/*.json.copy")
	check(t, err)
	for _, path := range append(glob(t, dir+"/*.json"), copies...) {
		f.addTypes(filepath.Base(path), readFile(t, path))
	}
	return f
}

// journalRecords verifies the hash chain, and lists each field of each record as rhid reads it.
func journalRecords(t *testing.T, dir string) facts {
	mustRun(t, "audit verify --dir "+dir)
	var shown struct{ Records []map[string]any }
	check(t, json.Unmarshal([]byte(mustRun(t, "audit show -o json --since 876000h --dir "+dir)), &shown))
	f := facts{}
	for _, record := range shown.Records {
		f.addValues(fmt.Sprintf("%s %.0f ", record["node"], record["id"]), record)
	}
	return f
}
