package compat

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"rhid/internal/test/lab"
)

// This file keeps each fixture in testdata once, and puts the fixtures of each release together again for the tests.

var prune = flag.Bool("prune", false, "remove the fixtures that prove nothing more than those of another release")

var (
	commitName = regexp.MustCompile(`^[0-9a-f]{7,}$`)
	// interfaceFixture matches what only the latest release keeps: all that is neither stored state, nor a list of what this
	// tree must find in that state, nor an example file.
	interfaceFixture = regexp.MustCompile(`^([a-z-]+\.txt|features/(commands|fields|metrics|routes|steps)\.txt|examples/.*\.txt|` +
		`(shadow|routers|base/current|base/stale)/.*|rollout/(add|copy|data|remove|restart|roll-back|skip|upgrade)/.*)$`)
)

// recordedReleases returns the commit of each release that has fixtures, and that of the latest one first.
func recordedReleases() ([]string, error) {
	entries, err := os.ReadDir("testdata")
	commits := []string{lab.LatestRelease}
	for _, entry := range entries {
		if name := entry.Name(); commitName.MatchString(name) && name != lab.LatestRelease {
			commits = append(commits, name)
		}
	}
	return commits, err
}

// assembledDir is a directory of this process for assembleFixtures. TestMain creates and removes it.
var assembledDir string

var assembleFixtures = sync.OnceValue(func() error {
	commits, err := recordedReleases()
	if err != nil {
		return err
	}
	for _, commit := range commits {
		if err := lab.CopyFixtures(commit, filepath.Join(assembledDir, commit)); err != nil {
			return err
		}
	}
	return nil
})

// releaseDir returns a directory with all fixtures of a release, including those that it shares with another one.
func releaseDir(t *testing.T, commit string) string {
	t.Helper()
	check(t, assembleFixtures())
	return filepath.Join(assembledDir, commit)
}

// TestFixturesAreStoredOnce fails for each interface of an older release, and each copy of a file. With -prune,
// it removes those instead. The latest release keeps all its files.
func TestFixturesAreStoredOnce(t *testing.T) {
	if recording() {
		return
	}
	commits, err := recordedReleases()
	check(t, err)
	check(t, assembleFixtures()) // before anything is removed
	removeOldInterfaces(t, commits)
	shareIdenticalFiles(t, commits)
}

// removeRedundant removes a fixture with -prune, and otherwise reports it.
func removeRedundant(t *testing.T, commit, name, coveredBy string) {
	t.Helper()
	path := filepath.Join("testdata", commit, name)
	if !*prune {
		t.Errorf("%s proves nothing more than that of %s; run this test with -prune", path, coveredBy)
		return
	}
	check(t, os.RemoveAll(path))
	for dir := filepath.Dir(path); os.Remove(dir) == nil; { // This removes only empty directories.
		dir = filepath.Dir(dir)
	}
}

// removeOldInterfaces removes each interfaceFixture of the releases before the latest one.
func removeOldInterfaces(t *testing.T, commits []string) {
	for _, commit := range commits[1:] {
		for name := range readTree(t, "testdata/"+commit) {
			if interfaceFixture.MatchString(name) {
				removeRedundant(t, commit, name, commits[0])
			}
		}
	}
}

// shareIdenticalFiles keeps one of the files that have the same name and content in several releases. The other releases
// name that file in their lab.SharedFixtures.
func shareIdenticalFiles(t *testing.T, commits []string) {
	type file struct{ name, content string }
	storedBy := map[file]string{}
	for _, commit := range commits {
		stored := readTree(t, "testdata/"+commit)
		delete(stored, lab.SharedFixtures)
		for name, content := range stored {
			if other, ok := storedBy[file{name, content}]; ok {
				removeRedundant(t, commit, name, other)
			} else {
				storedBy[file{name, content}] = commit
			}
		}
	}
	if !*prune {
		return
	}
	for _, commit := range commits[1:] {
		var list strings.Builder
		files := readTree(t, releaseDir(t, commit))
		for _, name := range slices.Sorted(maps.Keys(files)) {
			if other := storedBy[file{name, files[name]}]; other != commit && !interfaceFixture.MatchString(name) {
				fmt.Fprintf(&list, "%x  ../%s/%s\n", sha256.Sum256([]byte(files[name])), other, name)
			}
		}
		path := filepath.Join("testdata", commit, lab.SharedFixtures)
		check(t, os.RemoveAll(path))
		if list.Len() > 0 {
			writeFile(t, path, list.String())
		}
	}
}
