package cli

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
)

// printAudit prints the active nodes, the outages and the records. It streams them, because they may be the whole journal.
func printAudit(p page, history *journal.History, reader *journal.Reader) error {
	streamTable(p, "SERVICE FROM TO FOR ACTIVE", history.Held(), func(h control.Held) []string {
		holder := "nobody"
		if h.Node != "" {
			holder = fmt.Sprintf("%s, rank %d", h.Node, h.Rank)
		}
		return []string{h.Service, clock(h.From, "before"), p.endTime(h.From, h.To, "now"), periodText(h.From, h.To), holder}
	})
	streamTable(p, "SERVICE LAST-GOOD RESTORED OUTAGE FAILED CAUSE", slices.Values(history.Outages), func(o journal.Outage) []string {
		restored := p.endTime(o.LastGood, o.Restored, "unknown")
		if o.Ongoing {
			restored = "not yet"
		}
		cause := cmp.Or(o.Blame.Describe(), o.Cause, "-")
		return []string{o.Service, clock(o.LastGood, "-"), restored, secondsText(o.Seconds), cmp.Or(o.Node, "-"), cause}
	})
	return reader.Each(func(r *journal.Record) error {
		_, err := io.WriteString(p, p.fold(r.Node+" "+eventText(&r.Event), "  | "))
		return err
	})
}

// streamTable prints a table of any length. It starts a new table every 1000 rows, because aligning needs the rows in memory.
func streamTable[T any](p page, header string, items iter.Seq[T], cells func(T) []string) {
	var rows [][]string
	flush := func() {
		var aligned strings.Builder
		table(page{Writer: &aligned, columns: p.columns}, header, rows)
		for line := range strings.Lines(aligned.String()) { // long names leave no room even for the times
			fmt.Fprint(p, p.fold(strings.TrimSuffix(line, "\n"), "  | "))
		}
		fmt.Fprintln(p)
		rows = nil
	}
	for item := range items {
		rows = append(rows, cells(item))
		if len(rows) == 1000 {
			flush()
		}
	}
	if rows != nil {
		flush()
	}
}

// exportAudit streams one JSON object, laid out as by printJSON.
func exportAudit(w io.Writer, history *journal.History, reader *journal.Reader) error {
	out := bufio.NewWriter(w) // keeps the first write error
	fmt.Fprint(out, "{\n")
	if err := exportOptional(out, "held", history.Held()); err != nil {
		return err
	}
	if err := exportOptional(out, "outages", slices.Values(history.Outages)); err != nil {
		return err
	}
	records := jsonArray{out: out, key: "records"}
	err := reader.Each(func(r *journal.Record) error {
		// The position in the hash chain differs between nodes. Without it, their exports can be compared.
		r.N = 0
		r.Prev = ""
		return records.add(r)
	})
	switch {
	case err != nil:
		return err
	case records.begun:
		fmt.Fprint(out, "\n  ]\n}\n")
	default:
		fmt.Fprint(out, "  \"records\": []\n}\n")
	}
	return out.Flush()
}

// exportOptional writes an array that is omitted when empty.
func exportOptional[T any](out io.Writer, key string, items iter.Seq[T]) error {
	array := jsonArray{out: out, key: key}
	for item := range items {
		if err := array.add(item); err != nil {
			return err
		}
	}
	if array.begun {
		fmt.Fprint(out, "\n  ],\n")
	}
	return nil
}

// jsonArray writes a top-level field element by element. The caller closes the bracket.
type jsonArray struct {
	out   io.Writer
	key   string
	begun bool
}

func (a *jsonArray) add(element any) error {
	text, err := json.MarshalIndent(element, "    ", "  ")
	if err != nil {
		return fmt.Errorf("writing JSON: %w", err)
	}
	lead := ","
	if !a.begun {
		lead = fmt.Sprintf("  %q: [", a.key)
		a.begun = true
	}
	_, err = fmt.Fprintf(a.out, "%s\n    %s", lead, text)
	return err
}

// clock formats a time to the millisecond, or returns none for the zero time.
func clock(t time.Time, none string) string {
	if t.IsZero() {
		return none
	}
	return t.Local().Format("01-02 15:04:05.000 -0700")
}

// endTime formats the end of a period. To save columns, it omits the zone offset if the start has the same one.
func (p page) endTime(from, to time.Time, none string) string {
	if p.wide() || from.IsZero() {
		return clock(to, none)
	}
	return strings.TrimSuffix(clock(to, none), from.Local().Format(" -0700"))
}

// periodText formats the length of a period, to the millisecond if it is under a minute.
func periodText(from, to time.Time) string {
	if from.IsZero() || to.IsZero() {
		return "-"
	}
	if d := to.Sub(from); d < time.Minute {
		return d.Round(time.Millisecond).String()
	}
	return age(from, to)
}
