package cli

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
)

// AvailabilityReport is what rhid audit availability prints.
type AvailabilityReport struct {
	From     time.Time              `json:"from,omitzero"`
	To       time.Time              `json:"to,omitzero"`
	Services []journal.Availability `json:"services"`
}

func newAvailabilityCmd() *cobra.Command {
	var dir, month, since, until, output string
	q := journal.Query{History: true}
	cmd := withSocketFlag(&cobra.Command{
		Use:   "availability",
		Short: "Report each service's availability, outages and planned moves",
		Long: `Report each service's availability, its outages with their causes, and its planned moves.
An outage is a time in which clients of any site failed. Time for which the journal
has no evidence is unknown, and counts neither way. Every node gives the same report.`,
		Example: "  rhid audit availability --month 2026-03 -o csv\n  rhid audit availability --since 7d --service pos",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if !slices.Contains(append(outputs(), "csv"), output) {
				return usagef("-o %s: must be table, wide, json or csv", output)
			}
			if month != "" && (cmd.Flags().Changed("since") || until != "") {
				return usagef("give --month, or --since and --until, but not both")
			}
			now := time.Now()
			if q.From, q.To, err = parsePeriod(month, since, until, now); err != nil {
				return err
			}
			var writer journalWriter
			if status, err := client(cmd).Status(cmd.Context()); err == nil && (dir == journalDir || cmd.Flags().Changed("socket")) {
				writer = journalWriterOf(&status, now)
			}
			report, err := readAvailability(dir, q, writer)
			switch {
			case err != nil:
				return err
			case output == "csv":
				return report.writeCSV(csv.NewWriter(cmd.OutOrStdout()))
			default:
				return show(cmd, report, false, report.print)
			}
		},
	})
	f := cmd.Flags()
	f.StringVarP(&output, "output", "o", "table", "table, wide, json or csv")
	f.StringVar(&dir, "dir", journalDir, "directory of the journal, or of a copy")
	f.StringVar(&month, "month", "", "a calendar month in this host's time zone, as 2026-03")
	f.StringVar(&since, "since", "30d", `start time: 12h ago, or "2026-03-01 22:00"`)
	f.StringVar(&until, "until", "", "end time, in the same format; now by default")
	f.StringVar(&q.Service, "service", "", "only this service")
	return cmd
}

// parsePeriod returns the period of --month, or of --since and --until. A period never ends later than now.
func parsePeriod(month, since, until string, now time.Time) (from, to time.Time, err error) {
	to = now
	if month != "" {
		if from, err = time.ParseInLocation("2006-01", month, time.Local); err != nil {
			return from, to, usagef("--month %s: write the year and the month, as in 2026-03", month)
		}
		to = from.AddDate(0, 1, 0)
	} else if from, err = parseTime("--since", since, now); err == nil && until != "" {
		to, err = parseTime("--until", until, now)
	}
	if to.After(now) {
		to = now
	}
	if err == nil && !from.Before(to) {
		err = usagef("the period is empty or in the future: it begins at %s", timestamp(from))
	}
	return from, to, err
}

// journalWriter is what the daemon that writes a journal adds to the report. It is zero if none is known to run.
type journalWriter struct {
	recordsUntil time.Time
	services     []string
}

func journalWriterOf(status *control.Status, now time.Time) journalWriter {
	writer := journalWriter{recordsUntil: now}
	for i := range status.Services {
		writer.services = append(writer.services, status.Services[i].Name)
	}
	// While the journal cannot be written, its silence does not mean that all is well.
	if slices.ContainsFunc(status.Alarms, func(a control.Alarm) bool { return a.Code == control.AlarmJournal && a.Node == "" }) {
		writer.recordsUntil = time.Time{}
	}
	return writer
}

func readAvailability(dir string, q journal.Query, writer journalWriter) (*AvailabilityReport, error) {
	reader, err := journal.NewReader(dir, q)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	all, err := reader.Availability(writer.recordsUntil, writer.services...)
	if names, found := reader.Services(); err == nil && q.Service != "" && !found && len(all) == 0 {
		return nil, usagef("--service %q: the journal has no record of this service; it has: %s", q.Service, singleLine(listOrDash(names)))
	}
	return &AvailabilityReport{From: q.From, To: q.To, Services: append([]journal.Availability{}, all...)}, err
}

// percentText formats an availability. It rounds down, so that a service with an outage never shows 100.
func percentText(percent *float64) string {
	if percent == nil {
		return "unknown"
	}
	return strconv.FormatFloat(float64(int64(*percent*1e4))/1e4, 'f', 4, 64)
}

func secondsText(seconds float64) string {
	return time.Duration(seconds * float64(time.Second)).Round(100 * time.Millisecond).String()
}

func (r *AvailabilityReport) print(p page) {
	p.say("From %s to %s", timestamp(r.From), timestamp(r.To))
	p.say("As seen from the nodes' routers: a branch's own link and router are not included.")
	var totals, periods, moves, unplanned [][]string
	for _, s := range r.Services {
		totals = append(totals, []string{
			s.Service, percentText(s.Percent), strconv.Itoa(len(s.Outages)), secondsText(s.OutageSeconds), secondsText(s.UnknownSeconds),
			strconv.Itoa(len(s.Moves)),
		})
		for _, o := range s.Outages {
			periods = append(periods, periodRow(s.Service, "outage", o))
		}
		for _, o := range s.Unknown {
			periods = append(periods, periodRow(s.Service, "unknown", o))
		}
		for _, m := range s.Moves {
			moves = append(moves, moveRow(s.Service, m))
		}
		for _, m := range s.UnplannedMoves {
			unplanned = append(unplanned, moveRow(s.Service, m))
		}
	}
	printTable := func(header string, rows [][]string) {
		if rows != nil {
			fmt.Fprintln(p)
			table(p, header, rows)
		}
	}
	printTable("SERVICE PERCENT OUTAGES DOWN UNKNOWN PLANNED-MOVES", totals)
	printTable("SERVICE PERIOD BEGAN FOR NODE CAUSE", periods)
	printTable("SERVICE MOVED FROM TO WHY", moves)
	printTable("SERVICE UNPLANNED-MOVE FROM TO WHY", unplanned)
}

func moveRow(service string, m journal.Move) []string {
	return []string{service, m.Time.Local().Format(time.DateTime), m.From, listOrDash(m.To), m.Reason}
}

func periodRow(service, kind string, p journal.Period) []string {
	return []string{service, kind, p.From.Local().Format(time.DateTime), secondsText(p.Seconds), cmp.Or(p.Node, "-"), p.Explain()}
}

func (r *AvailabilityReport) writeCSV(w *csv.Writer) error {
	rows := [][]string{{"record", "service", "from", "to", "seconds", "percent", "detail", "node"}}
	add := func(kind, service string, p journal.Period, percent string) {
		const form = "2006-01-02T15:04:05.000Z07:00"
		rows = append(rows, []string{
			kind, spreadsheetText(service), p.From.Local().Format(form), p.To.Local().Format(form),
			strconv.FormatFloat(p.Seconds, 'f', 3, 64), percent, spreadsheetText(p.Explain()), spreadsheetText(p.Node),
		})
	}
	addMove := func(kind, service string, m journal.Move) {
		add(kind, service, journal.Period{From: m.Time, To: m.Time, Cause: m.From + " to " + listOrDash(m.To) + ": " + m.Reason}, "")
	}
	for _, s := range r.Services {
		add("total", s.Service, journal.Period{From: r.From, To: r.To, Seconds: s.OutageSeconds}, percentText(s.Percent))
		for _, outage := range s.Outages {
			add("outage", s.Service, outage, "")
		}
		for _, unknown := range s.Unknown {
			add("unknown", s.Service, unknown, "")
		}
		for _, m := range s.Moves {
			addMove("move", s.Service, m)
		}
		for _, m := range s.UnplannedMoves {
			addMove("unplanned-move", s.Service, m)
		}
	}
	return w.WriteAll(rows)
}

// spreadsheetText keeps a spreadsheet from reading text as a formula, a number or a date.
func spreadsheetText(text string) string {
	text = singleLine(text)
	if strings.IndexAny(strings.TrimSpace(text), "=+-@0123456789") == 0 {
		return "'" + text
	}
	return text
}
