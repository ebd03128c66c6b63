package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// matrixTotals is the summary of a run of the matrix.
type matrixTotals struct {
	counts  map[string]map[string]int // by family and column
	excuses map[Excuse]excuseTotal
}

// excuseTotal sums up the waits that have had one excuse. The times are those of the excused parts.
type excuseTotal struct {
	waits, ofSingleFaults int
	total, longest        time.Duration
}

var totalColumns = []string{
	"cases", "failing", "lasting outages", "late recoveries", "needless moves", "wrong successors", "untrue reports",
	"not restored", "unobservable", "accepted", "lasting, alarmed", "excused waits", "terminal resets",
}

func newMatrixTotals() *matrixTotals {
	return &matrixTotals{counts: map[string]map[string]int{}, excuses: map[Excuse]excuseTotal{}}
}

// addCase counts the findings before a run's repair, or those after it.
func (m *matrixTotals) addCase(c *matrixCase, findings []Finding) {
	columns := map[string]bool{"cases": true}
	for _, failure := range failuresOf(findings) {
		columns["failing"] = true
		columns[columnOf(failure)] = true
	}
	for _, f := range findings {
		if f.Exception == Unobservable {
			columns["unobservable"] = true
		}
		if f.Exception == Accepted {
			columns["accepted"] = true
		}
		if f.Exception == Alarmed && f.Failure == LastingOutage {
			columns["lasting, alarmed"] = true
		}
	}
	for column := range columns {
		m.row(c.family)[column]++
	}
}

func (m *matrixTotals) addRun(c *matrixCase, result *caseResult) {
	m.row(c.family)["terminal resets"] += result.score.Resets
	m.row(c.family)["excused waits"] += len(result.excused)
	for _, wait := range result.excused {
		for excuse, length := range wait.Parts {
			sum := m.excuses[excuse]
			sum.waits++
			if len(c.faults) == 1 {
				sum.ofSingleFaults++
			}
			sum.total += length
			sum.longest = max(sum.longest, length)
			m.excuses[excuse] = sum
		}
	}
}

func (m *matrixTotals) row(family string) map[string]int {
	if m.counts[family] == nil {
		m.counts[family] = map[string]int{}
	}
	return m.counts[family]
}

func columnOf(failure Failure) string {
	switch failure {
	case LastingOutage:
		return "lasting outages"
	case LateRecovery:
		return "late recoveries"
	case NeedlessMove, RepeatedMoves, RestlessRoutes, IgnoredDrain, SecondFailBack, ReloadForgets, harmsOrdinaryDay:
		return "needless moves"
	case WrongSuccessor:
		return "wrong successors"
	case notRestored:
		return "not restored"
	default:
		return "untrue reports"
	}
}

func (m *matrixTotals) String() string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(table, "family\t%s\t\n", strings.Join(totalColumns, "\t"))
	for _, family := range slices.Sorted(maps.Keys(m.counts)) {
		fmt.Fprint(table, family, "\t")
		for _, column := range totalColumns {
			fmt.Fprint(table, m.counts[family][column], "\t")
		}
		fmt.Fprintln(table)
	}
	fmt.Fprint(table, "\nexcuse\twaits\tafter one fault\tin all\tlongest\t\n")
	for _, excuse := range slices.Sorted(maps.Keys(m.excuses)) {
		sum := m.excuses[excuse]
		fmt.Fprintf(table, "%s\t%d\t%d\t%s\t%s\t\n", excuse, sum.waits, sum.ofSingleFaults, sum.total, sum.longest)
	}
	table.Flush() //nolint:errcheck // into a strings.Builder
	return b.String()
}
