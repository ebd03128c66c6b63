package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestRecoveredJournal covers the journal's folder "recovered". n1 starts on it without its peer, which would send
// the records again.
func TestRecoveredJournal(t *testing.T) {
	forEachCluster(t, "recovered", clusterOf(2), func(t *testing.T, c *testCluster, dir string) {
		if recording() {
			recordBackfilledJournal(c, dir)
			return
		}
		n := c.nodes[0]
		journal := n.Dir + "/state/journal"
		copyDir(t, dir+"/state", n.Dir+"/state")
		verifiedJournal(t, journal).verify(t, dir+"/verified.txt")
		n.start()
		n.mustRun("drain service:pos@n1") // so that this tree adds records
		n.stop()
		journalRecords(t, journal).verify(t, dir+"/journal.txt")
		if diff := cmp.Diff(readTree(t, dir+"/state/journal/recovered"), readTree(t, journal+"/recovered")); diff != "" {
			t.Errorf("the backfilled files have changed (-recorded +now):\n%s", diff)
		}

		file := glob(t, journal+"/recovered/*.jsonl")[0]
		lines := readLines(t, file)
		writeFile(t, file, strings.Join(lines[:len(lines)-1], "\n")+"\n")
		if run(t, "audit verify --dir "+journal).exitCode == 0 {
			t.Error("rhid audit verify accepts a backfilled file that has lost its last record")
		}
	})
}

// recordBackfilledJournal deletes the journal of n1, and saves the one that n1 builds from the disk of n2.
func recordBackfilledJournal(c *testCluster, dir string) {
	const why = "before-the-loss"
	t := c.t
	n := c.nodes[0]
	journal := n.Dir + "/state/journal"
	hasDrain := func(dir string) bool {
		files, err := filepath.Glob(dir + "/*.jsonl")
		check(t, err)
		return slices.ContainsFunc(files, func(file string) bool { return strings.Contains(readFile(t, file), why) })
	}
	c.start()
	n.mustRun("drain service:atm@n1 --why " + why)
	n.mustRun("undrain service:atm@n1")
	waitFor(t, "n2 to store the drain", func() bool { return hasDrain(c.nodes[1].Dir + "/state/journal") })
	n.stop()
	check(t, os.RemoveAll(journal))
	n.start()
	waitFor(t, "n1 to backfill the drain", func() bool { return hasDrain(journal + "/recovered") })
	n.stop()
	copyDir(t, journal, dir+"/state/journal")
	verifiedJournal(t, journal).save(t, dir+"/verified.txt")
	journalRecords(t, journal).save(t, dir+"/journal.txt")
}

// verifiedJournal lists what rhid audit verify has checked.
func verifiedJournal(t *testing.T, dir string) facts {
	return jsonValues(t, mustRun(t, "audit verify -o json --dir "+dir))
}
