package sim

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
)

// This file compares what the matrix's cases cost the clients with the results of another engine; see scripts/compare-matrix.sh.

var (
	recordFlag  = flag.String("record", "", "write each case's waits and resets to this file, without a check of the known failures")
	againstFlag = flag.String("against", "", "fail for each case whose waits or resets are worse than in this file, which -record has written")
)

// waitTolerance is one probe interval at rest. Any change of the engine can shift the probes by that much against a later fault.
const waitTolerance = 250 * time.Millisecond

// caseCost is what the clients have suffered in one run, including its repair.
type caseCost struct {
	Faults  int           `json:"faults"`
	Waited  time.Duration `json:"waited"` // by the client that has waited most
	Resets  int           `json:"resets"`
	Lasting bool          `json:"lasting,omitempty"` // The run has a lasting outage.
}

// caseCosts has the cost of each run, by the name of its case.
type caseCosts map[string]caseCost

func (costs caseCosts) add(c *matrixCase, result *caseResult) {
	cost := caseCost{Faults: len(c.faults), Waited: result.waited, Resets: result.resets}
	cost.Lasting = slices.Contains(failuresOf(slices.Concat(result.before, result.after)), LastingOutage)
	name := c.id(false).String()
	if c.family == "triples" { // Two seeds may draw the same triple, with different gaps.
		name += fmt.Sprint(" ", c.gaps)
	}
	costs[name] = cost
}

func (costs caseCosts) record(t *testing.T, path string) {
	text, err := json.Marshal(costs)
	if err == nil {
		err = os.WriteFile(path, text, 0o600)
	}
	if err != nil {
		t.Fatalf("recording the matrix: %v", err)
	}
}

func (costs caseCosts) compare(t *testing.T, path string) {
	var old caseCosts
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &old)
	}
	if err != nil {
		t.Fatalf("reading the results to compare with: %v", err)
	}
	worse, summary := costs.worseThan(old)
	t.Log(summary)
	if len(worse) > 0 {
		t.Errorf("these cases have got worse:\n%s", strings.Join(worse, "\n"))
	}
}

// worseThan describes each case that has a longer wait, more resets or a new lasting outage. Those with the fewest faults come first.
func (costs caseCosts) worseThan(old caseCosts) (worse []string, summary string) {
	var better, missing int
	names := slices.SortedFunc(maps.Keys(costs), func(a, b string) int {
		return cmp.Or(cmp.Compare(costs[a].Faults, costs[b].Faults), cmp.Compare(a, b))
	})
	for _, name := range names {
		now := costs[name]
		before, found := old[name]
		switch {
		case !found:
			missing++
		case now.isWorseThan(before):
			worse = append(worse, fmt.Sprintf("worse: %s: from %s to %s", name, before, now))
		case before.isWorseThan(now):
			better++
		}
	}
	summary = fmt.Sprintf("of %d runs, %d are worse, %d are better, and %d have no earlier result", len(costs), len(worse), better, missing)
	return worse, summary
}

func (c caseCost) isWorseThan(other caseCost) bool {
	return c.Waited > other.Waited+waitTolerance || c.Resets > other.Resets || (c.Lasting && !other.Lasting)
}

func (c caseCost) String() string {
	text := fmt.Sprintf("%s and %d resets", c.Waited, c.Resets)
	if c.Lasting {
		text += " with a lasting outage"
	}
	return text
}

func TestComparisonListsWhatGotWorse(t *testing.T) {
	base := caseCost{Faults: 2, Waited: 2 * time.Second, Resets: 4}
	old := caseCosts{"same": base, "slower": base, "resets": base, "lasting": base, "faster": base, "traded": base}
	costs := caseCosts{
		"same":    {Faults: 2, Waited: 2200 * time.Millisecond, Resets: 4},
		"slower":  {Faults: 1, Waited: 2300 * time.Millisecond, Resets: 4},
		"resets":  {Faults: 2, Waited: 2 * time.Second, Resets: 5},
		"lasting": {Faults: 2, Waited: 2 * time.Second, Resets: 4, Lasting: true},
		"faster":  {Faults: 2, Waited: time.Second, Resets: 4},
		"traded":  {Faults: 2, Waited: time.Second, Resets: 8},
		"new":     base,
	}
	want := []string{
		"worse: slower: from 2s and 4 resets to 2.3s and 4 resets",
		"worse: lasting: from 2s and 4 resets to 2s and 4 resets with a lasting outage",
		"worse: resets: from 2s and 4 resets to 2s and 5 resets",
		"worse: traded: from 2s and 4 resets to 1s and 8 resets",
		"of 7 runs, 4 are worse, 1 are better, and 1 have no earlier result",
	}
	worse, summary := costs.worseThan(old)
	if diff := gocmp.Diff(want, append(worse, summary)); diff != "" {
		t.Error(diff)
	}
}
