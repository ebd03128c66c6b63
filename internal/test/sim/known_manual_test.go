package sim

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"
)

const failuresPage = "../../../docs/reference/failure-cases.md"

// A lasting outage is an exception to the availability guarantee, so the manual must tell the operator about it.
func TestManualNamesEveryLastingOutage(t *testing.T) {
	named := readNamedOutages(t)
	kinds := known.lastingOutages()
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		if !named[kind] {
			t.Errorf("the manual does not name the outage in %q: describe it in a table of %s, and add <!-- %s: %s --> to that row",
				kinds[kind], failuresPage, LastingOutage, kind)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(named)) {
		if _, isKnown := kinds[kind]; !isKnown {
			t.Errorf("%q is no longer a known lasting outage: remove its comment from %s, and correct the row", kind, failuresPage)
		}
	}
}

// readNamedOutages returns the kinds of lasting outage that have a comment in a table row of the manual.
func readNamedOutages(t *testing.T) map[string]bool {
	t.Helper()
	page, err := os.ReadFile(failuresPage)
	if err != nil {
		t.Fatal(err)
	}
	tableRow := regexp.MustCompile(`(?m)^\| .*`)
	comment := regexp.MustCompile(`<!-- ` + string(LastingOutage) + `: (.+?) -->`)
	named := map[string]bool{}
	for _, row := range tableRow.FindAllString(string(page), -1) {
		for _, match := range comment.FindAllStringSubmatch(row, -1) {
			named[match[1]] = true
		}
	}
	return named
}

// lastingOutages returns the kinds of known lasting outage, each with one of its cases.
func (k *knownFailures) lastingOutages() map[string]caseID {
	k.mu.Lock()
	defer k.mu.Unlock()
	kinds := map[string]caseID{}
	for id, failures := range k.cases {
		if slices.Contains(failures, LastingOutage) {
			kinds[k.cause(id, LastingOutage)] = id
		}
	}
	return kinds
}
