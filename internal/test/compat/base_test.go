package compat

import (
	"os"
	"strings"
	"testing"
)

// baseFile is written by rhid config fetch, and says what the cluster ran at that moment.
const baseFile = "rhid.yaml.base"

// baseCases are the rollouts of two operators who have fetched the same files. The first is accepted, which makes the
// files of the second stale. Each gives the service another fail-back delay.
func baseCases() []struct{ name, delay string } {
	return []struct{ name, delay string }{{"current", "2s"}, {"stale", "3s"}}
}

// TestFetchedBase gives this tree's CLI the files that the latest release has fetched, and the replies of that release's agents.
// It must roll out the current files and advance their base, and refuse the stale ones.
func TestFetchedBase(t *testing.T) {
	if recording() { // TestRolloutAgent has recorded it
		return
	}
	t.Parallel()
	withLatestRelease(t, "base", func(t *testing.T, dir string) {
		rollOutFetched(t, dir, func(c rolloutCase, source, dir string) {
			session := readSession(t, dir)
			runRollout(t, binary(t), c, source, dir, func(node string, ssh invocation) { replayReplies(t, dir, session, node, ssh) })
		})
	})
}

// recordBase fetches the configuration with the release, and records the baseCases.
func (f *fleet) recordBase(dir string) {
	check(f.t, os.RemoveAll(dir))
	f.askFirstHost(*recordBinary, "config fetch --dir "+dir+"/fetched")
	rollOutFetched(f.t, dir, func(c rolloutCase, source, dir string) {
		f.awaitRest()
		f.rollOutOnce(*recordBinary, c, source, dir)
	})
}

// rollOutFetched calls rollOut with an edited copy of the fetched files for each case, and verifies the base that it leaves.
func rollOutFetched(t *testing.T, dir string, rollOut func(c rolloutCase, source, dir string)) {
	for _, c := range baseCases() {
		source := t.TempDir()
		copyDir(t, dir+"/fetched", source)
		writeFile(t, source+"/rhid.yaml", strings.Replace(readFile(t, source+"/rhid.yaml"), "delay: 1s", "delay: "+c.delay, 1))
		rollOut(rolloutCase{name: c.name, flags: "--why " + c.name}, source, dir+"/"+c.name)

		base := readFile(t, source+"/"+baseFile)
		found := facts{}
		found.addTypes("field", base)
		for fact := range jsonValues(t, base) {
			dependsOnRun := strings.HasPrefix(fact, ".latest.time ") || strings.HasPrefix(fact, ".latest.who ")
			if !dependsOnRun {
				found[fact] = true
			}
		}
		found.verify(t, dir+"/"+c.name+"/base.txt")
	}
}
