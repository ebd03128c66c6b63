package sim

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"rhid/internal/test/sim/seeds"
)

const knownFile = "testdata/matrix/known-failures.txt"

const knownHeader = `# The cases that break a guarantee today, by kind.
# A test fails if another case fails, if one of these passes, or if it grows.
# The number after a world is the failure's size, if that is more than 1.
# maintainers/simulator.md explains the format, and how to run a case or update this file.
`

var (
	updateKnown = flag.Bool("update-known", false, "write the results of the cases that run to "+knownFile)
	known       knownFailures
)

// caseID names a run of the matrix by its faults and its world, and any other by its test.
type caseID struct{ faults, world string }

const noWorld = "-"

func (id caseID) String() string { return id.faults + ": " + id.world }

// caseFailure is one failure of one case.
type caseFailure struct {
	caseID

	failure Failure
}

type knownFailures struct {
	mu     sync.Mutex
	cases  map[caseID][]Failure // sorted
	sizes  map[caseFailure]int
	index  map[Failure]map[string]bool
	worlds map[*testing.T][]*World // for checkAtEnd
}

// load reads headings, each with a failure, and below them indented lines of "FAULTS: WORLD WORLD=SIZE".
func (k *knownFailures) load() error {
	text, err := os.ReadFile(knownFile)
	k.cases = map[caseID][]Failure{}
	k.sizes = map[caseFailure]int{}
	k.worlds = map[*testing.T][]*World{}
	var failure Failure
	for line := range strings.Lines(string(text)) {
		left, right, found := strings.Cut(strings.TrimSpace(line), ": ")
		switch {
		case left == "" || left[0] == '#':
		case !found:
			return fmt.Errorf("%s: %q has no colon", knownFile, line)
		case line[0] != ' ':
			failure = Failure(left)
		default:
			for entry := range strings.FieldsSeq(right) {
				world, sizeText, _ := strings.Cut(entry, "=")
				size, err := strconv.Atoi(cmp.Or(sizeText, "1"))
				if err != nil {
					return fmt.Errorf("%s: the size in %q is no number", knownFile, entry)
				}
				id := caseID{left, world}
				k.sizes[caseFailure{id, failure}] = size
				k.cases[id] = slices.Sorted(slices.Values(append(k.cases[id], failure)))
			}
		}
	}
	return err
}

func (k *knownFailures) save() error {
	kinds := map[string]map[string][]string{} // the worlds, by heading and faults
	for id, failures := range k.cases {
		for _, failure := range failures {
			heading := string(failure) + ": " + k.cause(id, failure)
			if kinds[heading] == nil {
				kinds[heading] = map[string][]string{}
			}
			entry := id.world
			if size := k.sizes[caseFailure{id, failure}]; size > 1 {
				entry += fmt.Sprint("=", size)
			}
			kinds[heading][id.faults] = append(kinds[heading][id.faults], entry)
		}
	}
	var b strings.Builder
	b.WriteString(knownHeader)
	for _, heading := range slices.Sorted(maps.Keys(kinds)) {
		fmt.Fprintf(&b, "\n%s\n", heading)
		for _, faults := range slices.Sorted(maps.Keys(kinds[heading])) {
			fmt.Fprintf(&b, "  %s: %s\n", faults, strings.Join(slices.Sorted(slices.Values(kinds[heading][faults])), " "))
		}
	}
	return os.WriteFile(knownFile, []byte(b.String()), 0o600)
}

// cause returns the kinds of the fewest of a case's faults that are known to cause a failure.
func (k *knownFailures) cause(id caseID, failure Failure) string {
	if id.world == noWorld {
		return "other tests"
	}
	faults := strings.Split(id.faults, faultSeparator)
	if fewer := k.explanation(faults, failure); fewer != nil {
		faults = fewer
	}
	kinds := make([]string, len(faults))
	for i, name := range faults {
		kinds[i], _, _ = strings.Cut(name, "@")
	}
	return strings.Join(slices.Sorted(slices.Values(kinds)), faultSeparator)
}

// explanation returns one or two of some faults that are known to cause a failure in any world, or nil.
func (k *knownFailures) explanation(faults []string, failure Failure) []string {
	failing := k.failingFaults()[failure]
	for _, one := range faults {
		if failing[one] {
			return []string{one}
		}
	}
	for _, one := range faults {
		for _, other := range faults {
			if failing[one+faultSeparator+other] {
				return []string{one, other}
			}
		}
	}
	return nil
}

// hasAtAnyDuration reports that some faults, or one of them alone, are known to cause a failure in any world, however long they last.
func (k *knownFailures) hasAtAnyDuration(faults string, failure Failure) bool {
	faults, _, _ = strings.Cut(faults, "~")
	for listed := range k.failingFaults()[failure] {
		if listed, _, _ = strings.Cut(listed, "~"); listed == faults || slices.Contains(strings.Split(faults, faultSeparator), listed) {
			return true
		}
	}
	return false
}

// failingFaults indexes the cases on its first call after a change.
func (k *knownFailures) failingFaults() map[Failure]map[string]bool {
	if k.index != nil {
		return k.index
	}
	k.index = map[Failure]map[string]bool{}
	for id, failures := range k.cases {
		for _, failure := range failures {
			if k.index[failure] == nil {
				k.index[failure] = map[string]bool{}
			}
			k.index[failure][id.faults] = true
		}
	}
	return k.index
}

// failuresOf returns the failures that have no exception, sorted. A lasting outage is not also a late recovery.
func failuresOf(findings []Finding) (failures []Failure) {
	for _, f := range findings {
		if f.Exception == NoException {
			failures = append(failures, f.Failure)
		}
	}
	if slices.Contains(failures, LastingOutage) {
		failures = slices.DeleteFunc(failures, func(f Failure) bool { return f == LateRecovery })
	}
	slices.Sort(failures)
	return slices.Compact(failures)
}

// checkAtEnd checks the findings of all worlds of a test as one case.
func (k *knownFailures) checkAtEnd(t *testing.T, w *World) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.worlds[t] = append(k.worlds[t], w)
	if len(k.worlds[t]) > 1 {
		return
	}
	t.Cleanup(func() {
		var findings []Finding
		k.mu.Lock()
		for _, w := range k.worlds[t] {
			findings = append(findings, w.TakeFindings()...)
			for _, wait := range w.TakeExcusedWaits() {
				t.Logf("excused: %s", wait)
			}
		}
		// A test may have several worlds. The largest finding of a kind comes last, so that an update keeps its size.
		slices.SortStableFunc(findings, func(a, b Finding) int { return a.Size - b.Size })
		delete(k.worlds, t)
		k.mu.Unlock()
		if _, count := seeds.Requested(t); count > 0 {
			k.checkOtherSeed(t, findings)
		} else {
			k.check(t, caseID{t.Name(), noWorld}, findings)
		}
	})
}

// checkOtherSeed accepts the failures that the list has for any seed of the same test.
func (k *knownFailures) checkOtherSeed(t *testing.T, findings []Finding) {
	k.mu.Lock()
	defer k.mu.Unlock()
	test, _, _ := strings.Cut(t.Name(), "/")
	for id, listed := range k.cases {
		if strings.HasPrefix(id.faults+"/", test+"/") {
			findings = slices.DeleteFunc(findings, func(f Finding) bool { return slices.Contains(listed, f.Failure) })
		}
	}
	if failuresOf(findings) != nil {
		t.Errorf("a failure that %s does not list for this test: %v", knownFile, findings)
	}
}

// check compares what the oracle has found in a case with the list, and reports whether they agree.
func (k *knownFailures) check(t *testing.T, id caseID, findings []Finding) bool {
	t.Helper()
	k.mu.Lock()
	defer k.mu.Unlock()
	got := failuresOf(findings)
	listed := k.cases[id]
	grown := k.compareSizes(id, findings)
	switch {
	case slices.Equal(got, listed) && grown == nil:
		return true
	case *updateKnown:
		t.Logf("updated: %s: from %v to %v %v: %v", id, listed, got, grown, findings)
		k.cases[id] = got
		k.index = nil
		return true
	}
	for _, growth := range grown {
		t.Errorf("%s\n\t%s", id, growth)
	}
	for _, failure := range got {
		if !slices.Contains(listed, failure) {
			first := slices.IndexFunc(findings, func(f Finding) bool { return f.Failure == failure && f.Exception == NoException })
			t.Errorf("%s\n\t%s", id, findings[first])
		}
	}
	for _, failure := range listed {
		if !slices.Contains(got, failure) {
			t.Errorf("%s\n\tno longer has the failure %s: remove it from %s", id, failure, knownFile)
		}
	}
	return false
}

// compareSizes describes each known failure of a case that has grown. With -update-known it also keeps the new sizes.
func (k *knownFailures) compareSizes(id caseID, findings []Finding) (grown []string) {
	for _, f := range findings {
		if f.Exception != NoException {
			continue
		}
		key := caseFailure{id, f.Failure}
		if size := k.sizes[key]; slices.Contains(k.cases[id], f.Failure) && f.Size > size {
			grown = append(grown, fmt.Sprintf("the known failure %s has grown from %d to %d", f.Failure, size, f.Size))
		}
		if *updateKnown {
			k.sizes[key] = f.Size
		}
	}
	return grown
}

func TestKnownFailureMayNotGrow(t *testing.T) {
	id := caseID{"crash@a1", "pair/ebgp"}
	list := knownFailures{cases: map[caseID][]Failure{id: {RepeatedMoves}}}
	for size, grows := range map[int]bool{2: false, 3: false, 4: true, 300: true} {
		list.sizes = map[caseFailure]int{{id, RepeatedMoves}: 3}
		if grown := list.compareSizes(id, []Finding{{Failure: RepeatedMoves, Size: size}}); (grown != nil) != grows {
			t.Errorf("a size of %d beside the known 3 gives %q", size, grown)
		}
	}
}
