package drillreport

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"unicode/utf8"

	"rhid/internal/api/control"
)

// hang marks the column to which the continuation of a wrapped line is indented. Users' text cannot contain the mark,
// because printable escapes it.
const hang = "\x00"

// A mark beyond the column maxHang would leave too little room, so such a line is indented by shortHang instead.
const (
	maxHang   = 48
	shortHang = 16
)

// WriteText writes the report for a terminal or a ticket. fold returns text as complete lines, and begins those
// after the first with lead.
func WriteText(w io.Writer, r *control.DrillReport, fold func(text, lead string) string) error {
	var out strings.Builder
	for line := range strings.Lines(alignedText(newView(r))) {
		head, text, _ := strings.Cut(line, hang)
		line = strings.TrimRight(head+text, " \n")
		indent := utf8.RuneCountInString(head)
		if text == "" || indent > maxHang {
			indent = shortHang
		}
		out.WriteString(fold(line, strings.Repeat(" ", indent)))
	}
	if _, err := io.WriteString(w, out.String()); err != nil {
		return fmt.Errorf("writing the drill report: %w", err)
	}
	return nil
}

func alignedText(v view) string {
	var aligned strings.Builder
	table := tabwriter.NewWriter(&aligned, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "%s\n%s\n\n", v.Title, v.Summary)
	for _, f := range v.Facts {
		fmt.Fprintf(table, "%s:\t%s\n", f.Name, hang+f.Value)
	}
	for _, s := range v.Services {
		fmt.Fprintf(table, "\nService %s: RTO %s\n", s.Name, s.Verdict)
		for _, st := range s.Steps {
			fmt.Fprintf(table, "  %s\t%12s\t%s\n", st.Name, st.Time, hang+st.Detail)
		}
	}
	if len(v.Timeline) > 0 {
		fmt.Fprintln(table, "\nTimeline")
	}
	for _, e := range v.Timeline {
		fmt.Fprintf(table, "  %10s\t%s\t%s\n", e.Time, e.Step, hang+e.Detail)
	}
	writeList(table, "Simulated", v.Simulated)
	writeList(table, "Measured", v.Measured)
	_ = table.Flush() // a strings.Builder does not fail
	return aligned.String()
}

func writeList(w io.Writer, heading string, items []string) {
	if len(items) > 0 {
		fmt.Fprintf(w, "\n%s\n", heading)
	}
	for _, item := range items {
		fmt.Fprintf(w, "  - %s\n", hang+item)
	}
}
