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
	// plainList matches the lists of facts that a test compares with this tree alone. All other lists describe
	// what this tree makes of the recorded files beside them, and so cannot stand for the list of another release.
	plainList = regexp.MustCompile(`^([a-z-]+|(features|shadow)/(commands|fields|metrics|routes|steps))\.txt$`)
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

// TestFixturesAreStoredOnce fails for each fixture that proves nothing more than that of another release. With -prune,
// it removes those instead. The latest release keeps all its files.
func TestFixturesAreStoredOnce(t *testing.T) {
	if recording() {
		return
	}
	commits, err := recordedReleases()
	check(t, err)
	check(t, assembleFixtures()) // before anything is removed
	removeCoveredLists(t, commits)
	removeCoveredAPIs(t, commits)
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

// removeCoveredLists removes each plainList whose facts are all in the same list of another release.
func removeCoveredLists(t *testing.T, commits []string) {
	for _, commit := range commits[1:] {
		for name := range readTree(t, "testdata/"+commit) {
			if !plainList.MatchString(name) {
				continue
			}
			own := readLines(t, filepath.Join("testdata", commit, name))
			covers := func(other string) bool {
				return other != commit && len(storedFacts(t, other, name).missing(own)) == 0
			}
			if at := slices.IndexFunc(commits, covers); at >= 0 {
				removeRedundant(t, commit, name, commits[at])
			}
		}
	}
}

// storedFacts returns a list from a release's directory in testdata. It is empty if the directory has no such list.
func storedFacts(t *testing.T, commit, name string) facts {
	f := facts{}
	path := filepath.Join("testdata", commit, name)
	if _, err := os.Stat(path); err == nil {
		for _, line := range readLines(t, path) {
			f[line] = true
		}
	}
	return f
}

// removeCoveredAPIs removes each Go API that the latest release has kept. A tree that keeps the latest API then keeps that one too.
func removeCoveredAPIs(t *testing.T, commits []string) {
	latest := readAPI(t, releaseDir(t, commits[0])+"/go-api")
	for _, commit := range commits[1:] {
		dir := releaseDir(t, commit) + "/go-api"
		if _, err := os.Stat(dir); err == nil && len(incompatibleChanges(readAPI(t, dir), latest)) == 0 {
			removeRedundant(t, commit, "go-api", commits[0])
			if *prune {
				check(t, os.RemoveAll(dir)) // so that none of its files is listed as shared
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
			if other := storedBy[file{name, files[name]}]; other != commit && !plainList.MatchString(name) {
				fmt.Fprintf(&list, "%x  ../%s/%s\n", sha256.Sum256([]byte(files[name])), other, name)
			}
		}
		if list.Len() > 0 {
			writeFile(t, filepath.Join("testdata", commit, lab.SharedFixtures), list.String())
		}
	}
}
