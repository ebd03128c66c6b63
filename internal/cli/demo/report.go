package demo

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"rhid/internal/monitoring/audit/journal"
)

// briefestOutage is the shortest outage that the report must have. A shorter one can lie between two probes.
const briefestOutage = time.Second

// conclude prints the client's outages beside those of rhid's availability report, which knows nothing of that measurement.
func (s *stage) conclude(ctx context.Context, results []result) error {
	outages, err := s.reportedOutages(ctx, results[0].began)
	if err != nil {
		return err
	}
	text, err := compare(results, outages)
	s.say("\nThe outages at the client, and in rhid's own `rhid audit availability`:\n\n%s", text)
	return err
}

func (s *stage) reportedOutages(ctx context.Context, since time.Time) ([]journal.Period, error) {
	h := s.hosts[observer]
	output, err := h.command(ctx, "audit", "availability", "--dir", h.journal(), "--since", since.Format(time.RFC3339Nano), "-o", "json")
	if err != nil {
		return nil, err
	}
	var report struct {
		Services []journal.Availability `json:"services"`
	}
	if err := json.Unmarshal(output, &report); err != nil {
		return nil, fmt.Errorf("reading the availability report: %w", err)
	}
	if len(report.Services) != 1 {
		return nil, fmt.Errorf("the availability report has %d services instead of one", len(report.Services))
	}
	return report.Services[0].Outages, nil
}

// compare returns a table of each scene's outage. It also returns an error if the report lacks an outage, or has one
// that the client did not suffer.
func compare(results []result, outages []journal.Period) (text string, err error) {
	var out strings.Builder
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SCENE\tCLIENT\tREPORT\tCAUSE IN THE REPORT")
	var largestDifference time.Duration
	for _, r := range results {
		reported, cause := outageDuring(r, outages)
		fmt.Fprintf(table, "%s\t%.2f s\t%.2f s\t%s\n", r.scene, r.outage.Seconds(), reported.Seconds(), cause)
		largestDifference = max(largestDifference, (r.outage - reported).Abs())
		isMissing := reported == 0 && r.outage >= briefestOutage
		isInvented := reported > 0 && r.outage == 0
		if isMissing || isInvented {
			err = fmt.Errorf("the availability report disagrees with the client about the scene %q", r.scene)
		}
	}
	_ = table.Flush() // A strings.Builder never fails.
	fmt.Fprintf(&out, "\nThe report differs from the client by at most %.2f s.", largestDifference.Seconds())
	return out.String(), err
}

// outageDuring adds up the outages that have ended during a scene, and returns the cause of the last.
func outageDuring(r result, outages []journal.Period) (total time.Duration, cause string) {
	cause = "-"
	for _, outage := range outages {
		if outage.To.After(r.began) && !outage.To.After(r.end) {
			total += time.Duration(outage.Seconds * float64(time.Second))
			cause = cmp.Or(outage.Blame.Describe(), outage.Cause)
		}
	}
	return total, cause
}
