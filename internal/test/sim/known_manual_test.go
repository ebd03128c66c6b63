package sim

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rhid/internal/test/testfile"
)

const (
	failuresPage = "../../../docs/getting-started/failures.md" // has the classes of limits
	outagesPage  = "../../../maintainers/outages.md"           // has the cases of each class
)

// A lasting outage is an exception to the availability guarantee, so the manual must tell the operator about its class.
func TestManualNamesEveryLastingOutage(t *testing.T) {
	named := readNamedOutages(t)
	kinds := known.lastingOutages()
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		if !named[kind] {
			t.Errorf("no class of limits has the outage in %q: describe it in a table of %s, and add <!-- %s: %s --> to that row",
				kinds[kind], outagesPage, LastingOutage, kind)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(named)) {
		if _, isKnown := kinds[kind]; !isKnown {
			t.Errorf("%q is no longer a known lasting outage: remove its comment from %s, and correct the row", kind, outagesPage)
		}
	}
}

// readNamedOutages returns the kinds of lasting outage that have a comment in a table row. It also checks that the manual has each class.
func readNamedOutages(t *testing.T) map[string]bool {
	t.Helper()
	manual := testfile.Read(t, ".", failuresPage)
	page := testfile.Read(t, ".", outagesPage)
	for _, class := range regexp.MustCompile(`(?m)^## (.+)`).FindAllStringSubmatch(page, -1) {
		if !strings.Contains(manual, "\n### "+class[1]+"\n") {
			t.Errorf("%s has the class %q, which %s lacks", outagesPage, class[1], failuresPage)
		}
	}
	tableRow := regexp.MustCompile(`(?m)^\| .*`)
	comment := regexp.MustCompile(`<!-- ` + string(LastingOutage) + `: (.+?) -->`)
	named := map[string]bool{}
	for _, row := range tableRow.FindAllString(page, -1) {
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
