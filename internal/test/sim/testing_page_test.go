package sim

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"rhid/internal/test/testfile"
)

const testingPage = "../../../docs/reference/testing.md"

// TestTestingPageCountsTheMatrix keeps the manual's table equal to the matrix and its known failures. -update-known writes it.
func TestTestingPageCountsTheMatrix(t *testing.T) {
	page := testfile.Read(t, ".", testingPage)
	generated := regexp.MustCompile(`(?s)<!-- matrix: begin -->.*<!-- matrix: end -->`)
	want := generated.ReplaceAllLiteralString(page, "<!-- matrix: begin -->\n\n"+tableOfBreaches()+"\n<!-- matrix: end -->")
	if *updateKnown {
		if err := os.WriteFile(testingPage, []byte(want), 0o600); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(want, page); diff != "" {
		t.Errorf("run go test ./internal/test/sim -run %s -update-known (-matrix +page):\n%s", t.Name(), diff)
	}
}

var breachRows = []string{
	"one steady fault, in the production page's deployment", "one steady fault, in other deployments", "one fault that comes and goes",
	"two faults", "three faults",
}

func breachRow(c *matrixCase) int {
	id := c.id(false)
	switch {
	case len(c.faults) > 1:
		return min(len(c.faults), 3) + 1
	case strings.Contains(id.faults, "-flaps"):
		return 2
	case strings.HasPrefix(id.world, "reference/"), strings.HasPrefix(id.world, "reference-per-site/"):
		return 0
	default:
		return 1
	}
}

// breachColumn returns the position of a failure after the column of the runs.
func breachColumn(failure Failure) int {
	switch {
	case failure == LastingOutage:
		return 1
	case failure == "late-recovery":
		return 2
	case failure == "missing-alarm", strings.HasPrefix(string(failure), "false-"):
		return 3
	default:
		return 4
	}
}

func tableOfBreaches() string {
	known.mu.Lock()
	defer known.mu.Unlock()
	counts := make([][5]int, len(breachRows))
	for _, c := range allCases() {
		columns := []int{0}
		for _, failure := range slices.Concat(known.cases[c.id(false)], known.cases[c.id(true)]) {
			columns = append(columns, breachColumn(failure))
		}
		for _, column := range slices.Compact(slices.Sorted(slices.Values(columns))) {
			counts[breachRow(c)][column]++
		}
	}
	var table strings.Builder
	table.WriteString("| runs with | runs | lasting outage | late recovery | untrue report | needless move |\n|---|---|---|---|---|---|\n")
	for i, n := range counts {
		fmt.Fprintf(&table, "| %s | %d | %d | %d | %d | %d |\n", breachRows[i], n[0], n[1], n[2], n[3], n[4])
	}
	return table.String()
}
