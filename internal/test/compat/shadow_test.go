package compat

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// newShadowCluster avoids the VIPs of the template, which some hosts have: a shadow would see them.
func newShadowCluster(t *testing.T) *testCluster {
	c := newCluster(t, 2)
	for _, n := range c.nodes {
		n.flags = []string{"--shadow"}
		writeFile(t, n.Dir+"/rhid.yaml", strings.ReplaceAll(readFile(t, n.Dir+"/rhid.yaml"), "192.0.2.", "203.0.113.20"))
	}
	return c
}

func TestShadowInterfaces(t *testing.T) {
	c := newShadowCluster(t)
	c.runInParallel()
	c.start()
	c.nodes[0].verifyInterfaces("shadow/")
}

// TestShadowState starts n1, without its peer, on the state directory of a shadow: first
// live, when it must ignore the shadow folder, and then as a shadow.
func TestShadowState(t *testing.T) {
	forEachCluster(t, "shadow-state", newShadowCluster, func(t *testing.T, c *testCluster, dir string) {
		n := c.nodes[0]
		if recording() {
			recordShadowState(c, dir)
			return
		}
		folder := n.Dir + "/state/shadow"
		copyDir(t, dir+"/state", n.Dir+"/state")
		resetSaveTime(t, folder)
		c.vaultServer.Close() // n1 must remember that it was the last to announce vault
		before := readTree(t, folder)
		shadowFlags := n.flags

		n.flags = nil
		n.start()
		if overrides := n.status().Cluster.Intents; len(overrides) > 0 {
			t.Errorf("a live daemon has the shadow's overrides: %v", overrides)
		}
		n.stop()
		if diff := cmp.Diff(before, readTree(t, folder)); diff != "" {
			t.Errorf("a live daemon has changed the shadow folder (-before +after):\n%s", diff)
		}

		n.flags = shadowFlags
		n.start()
		verifyEventually(t, dir+"/restored.txt", n.restoredState)
		n.mustRun("drain service:pos@n1") // so that this tree writes the files
		n.stop()
		stateFields(t, folder).verify(t, dir+"/fields.txt")
		journalRecords(t, folder+"/journal").verify(t, dir+"/journal.txt")
	})
}

func recordShadowState(c *testCluster, dir string) {
	t := c.t
	n := c.nodes[0]
	c.start()
	n.mustRun("drain service:atm@n1 --why new-certificate")
	n.mustRun("drain service:esign --yes --why retired")
	n.mustRun("switch pos --to n2 --why load-test --for 24h")
	verifyEventually(t, dir+"/restored.txt", n.restoredState)
	n.kill()
	copyDir(t, n.Dir+"/state", dir+"/state")
	stateFields(t, dir+"/state/shadow").save(t, dir+"/fields.txt")
	journalRecords(t, dir+"/state/shadow/journal").save(t, dir+"/journal.txt")
}
