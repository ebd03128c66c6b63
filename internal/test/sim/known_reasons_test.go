package sim

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

const reasonsFile = "testdata/matrix/known-reasons.txt"

// A failure that needs no second visible fault is one that users will meet, so somebody must have decided to keep it.
// The same holds for a lasting outage with two faults.
func TestSimpleKnownFailuresHaveReasons(t *testing.T) {
	explained := readExplainedKinds(t)
	kinds := known.simpleKinds()
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		if !slices.Contains(explained, kind) {
			t.Errorf("%q has no reason, for example in %q: correct the engine, or add the reason to %s", kind, kinds[kind], reasonsFile)
		}
	}
	for _, kind := range explained {
		if _, isKnown := kinds[kind]; !isKnown {
			t.Errorf("%q is no longer a known failure with one fault or a hidden fault: remove it from %s", kind, reasonsFile)
		}
	}
}

// readExplainedKinds returns the headings that have an indented reason below them, in the same paragraph.
func readExplainedKinds(t *testing.T) (explained []string) {
	t.Helper()
	text, err := os.ReadFile(reasonsFile)
	if err != nil {
		t.Fatal(err)
	}
	for paragraph := range strings.SplitSeq(string(text), "\n\n") {
		if headings, reason, _ := strings.Cut(paragraph, "\n  "); strings.TrimSpace(reason) != "" {
			explained = append(explained, strings.Split(headings, "\n")...)
		}
	}
	return explained
}

// simpleKinds returns the kinds of failure that have one fault or a hidden fault, and the lasting outages with two.
// Each kind comes with one of its cases. Each script and each other test is a kind of its own.
func (k *knownFailures) simpleKinds() map[string]caseID {
	isHidden := map[caseID]bool{}
	for _, c := range hiddenCases() {
		isHidden[c.id(false)] = true
		isHidden[c.id(true)] = true
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	kinds := map[string]caseID{}
	for id, failures := range k.cases {
		faults := 1 + strings.Count(id.faults, faultSeparator)
		for _, failure := range failures {
			isLastingPair := faults == 2 && failure == LastingOutage
			if faults > 1 && !isHidden[id] && !isLastingPair {
				continue
			}
			cause := k.cause(id, failure)
			if strings.HasPrefix(id.faults, "TestScripts/") {
				cause = id.faults
			} else if id.world == noWorld {
				cause, _, _ = strings.Cut(id.faults, "/")
			}
			kinds[string(failure)+": "+cause] = id
		}
	}
	return kinds
}
