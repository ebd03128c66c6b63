package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/text/width"

	"rhid/internal/monitoring/report"
)

func printJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	if err := enc.Encode(v); err != nil {
		return fmt.Errorf("writing JSON: %w", err)
	}
	return nil
}

// show prints v as JSON or as text. If bad is set, the exit status is 1.
func show(cmd *cobra.Command, v any, bad bool, text func(page)) error {
	p := newPage(cmd)
	if !p.json {
		text(p)
	} else if err := printJSON(p, v); err != nil {
		return err
	}
	if bad {
		return &exitError{exitNo, nil}
	}
	return nil
}

// page is a command's output: JSON, or text that is wrapped at columns. 0 disables wrapping (-o wide).
type page struct {
	io.Writer
	columns int
	json    bool
}

// columns is the width of wrapped output. It fits the manual, a ticket and a default terminal.
const columns = 80

func newPage(cmd *cobra.Command) page {
	p := page{Writer: cmd.OutOrStdout(), columns: columns}
	if f := cmd.Flag("output"); f != nil {
		p.json = f.Value.String() == "json"
		if f.Value.String() == "wide" {
			p.columns = 0
		}
	}
	if f := cmd.Flag("json"); f != nil && f.Value.String() == "true" {
		p.json = true
	}
	return p
}

func addJSONFlag(cmd *cobra.Command) { cmd.Flags().Bool("json", false, "the same as -o json") }

func (p page) wide() bool { return p.columns == 0 }

// say prints wrapped text. It keeps the indent that format begins with, and indents continuation lines by two more.
func (p page) say(format string, args ...any) {
	indent := format[:len(format)-len(strings.TrimLeft(format, " "))]
	lines := wrap(fmt.Sprintf(format, args...), max(0, p.columns-len(indent)), 2)
	fmt.Fprintln(p, indent+strings.Join(lines, "\n  "+indent))
}

// wrap breaks text at spaces into lines of at most columns; those after the first are shorter by indent. It never splits a word.
func wrap(text string, columns, indent int) []string {
	var lines []string
	line := ""
	for word := range strings.FieldsSeq(text) {
		room := columns
		if len(lines) > 0 {
			room -= indent
		}
		switch {
		case line == "":
			line = word
		case columns > 0 && displayWidth(line)+1+displayWidth(word) > room:
			lines = append(lines, line)
			line = word
		default:
			line += " " + word
		}
	}
	return append(lines, line)
}

// displayWidth counts terminal columns, of which a Chinese character takes two.
func displayWidth(text string) int {
	total := 0
	for _, r := range text {
		total++
		if kind := width.LookupRune(r).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
			total++
		}
	}
	return total
}

// minTextColumn is the narrowest last column. With less room, its text moves to lines of its own.
const minTextColumn = 24

// table prints aligned rows. The last column wraps at the page's width.
func table(p page, header string, rows [][]string) {
	rows = append([][]string{strings.Fields(header)}, rows...)
	last := len(rows[0]) - 1
	widths := make([]int, last)
	at := 0
	for i := range widths {
		for _, r := range rows {
			widths[i] = max(widths[i], displayWidth(singleLine(r[i])))
		}
		at += widths[i] + 2
	}
	room := p.columns - at
	below := !p.wide() && room < minTextColumn
	if p.wide() {
		room = 0
	}
	for _, r := range rows {
		var line strings.Builder
		for i, w := range widths {
			cell := singleLine(r[i])
			line.WriteString(cell + strings.Repeat(" ", w+2-displayWidth(cell)))
		}
		text := wrap(r[last], room, 0)
		indent := strings.Repeat(" ", at)
		if below && displayWidth(r[last]) > max(room, 0) {
			text = append([]string{""}, wrap(r[last], p.columns-4, 0)...)
			indent = "    "
		}
		fmt.Fprintln(p, strings.TrimRight(line.String()+text[0], " "))
		for _, part := range text[1:] {
			fmt.Fprintln(p, strings.TrimRight(indent+part, " "))
		}
	}
}

// tableOf prints a table with one row for each item.
func tableOf[T any](p page, header string, items []T, cells func(T) []string) {
	var rows [][]string
	for _, item := range items {
		rows = append(rows, cells(item))
	}
	table(p, header, rows)
}

// tableIfAny prints a table, or nothing if there are no rows.
func tableIfAny(p page, header string, rows [][]string) {
	if len(rows) > 0 {
		table(p, header, rows)
	}
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// singleLine escapes line breaks, so that untrusted text cannot start a line. The screen escapes all other control characters.
func singleLine(text string) string { return strings.ReplaceAll(text, "\n", `\n`) }

// zonedDateTime is a time layout with a numeric zone, because abbreviations such as CST are ambiguous.
const zonedDateTime = time.DateTime + " -0700"

// timestamp shows a time in the reader's zone, whichever node recorded it.
func timestamp(t time.Time) string { return t.Local().Format(zonedDateTime) }

// age is how long ago t was, in the two largest units.
func age(t, now time.Time) string { return report.Age(t, now) }
