package drillreport

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"rhid/internal/api/control"
)

// WriteText writes the report for a terminal or a ticket.
func WriteText(w io.Writer, r *control.DrillReport) error {
	v := newView(r)
	var aligned, out strings.Builder
	table := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "%s\n%s\n\n", v.Title, v.Summary)
	for _, f := range v.Facts {
		fmt.Fprintf(table, "%s:\t%s\n", f.Name, f.Value)
	}
	for _, s := range v.Services {
		fmt.Fprintf(table, "\nService %s: RTO %s\n", s.Name, s.Verdict)
		for _, st := range s.Steps {
			fmt.Fprintf(table, "  %s\t%12s\t%s\n", st.Name, st.Time, st.Detail)
		}
	}
	if len(v.Timeline) > 0 {
		fmt.Fprintln(table, "\nTimeline")
	}
	for _, e := range v.Timeline {
		fmt.Fprintf(table, "  %10s\t%s\t%s\n", e.Time, e.Step, e.Detail)
	}
	writeList(table, "Simulated", v.Simulated)
	writeList(table, "Measured", v.Measured)
	_ = table.Flush() // a strings.Builder does not fail
	for line := range strings.Lines(aligned.String()) {
		fmt.Fprintln(&out, strings.TrimRight(line, " \n"))
	}
	if _, err := io.WriteString(w, out.String()); err != nil {
		return fmt.Errorf("writing the drill report: %w", err)
	}
	return nil
}

func writeList(w io.Writer, heading string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(w, "\n%s\n  - %s\n", heading, strings.Join(items, "\n  - "))
	}
}
