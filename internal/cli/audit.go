package cli

import (
	"cmp"
	"errors"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/sys/duration"
)

const journalDir = "/var/lib/rhid/journal"

func newAuditCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "audit",
		Short: "Read and verify the cluster's audit journal",
		Long: `Read and verify the cluster's audit journal.

Every node stores the records of all nodes. These commands read the files directly,
so they need no running daemon and also work on a copy of the directory.`,
	}
	cmd.AddCommand(newAuditShowCmd(), newAuditVerifyCmd(), newAvailabilityCmd())
	return cmd
}

func newAuditVerifyCmd() *cobra.Command {
	var dir string
	var records []string
	cmd := withOutputFlag(&cobra.Command{
		Use:   "verify",
		Short: "Detect modified, inserted or deleted records",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var links []journal.Link
			for _, text := range records {
				link, err := journal.ParseLink(text)
				if err != nil {
					return usagef("--record %q: %v", text, err)
				}
				links = append(links, link)
			}
			c, err := journal.Verify(dir, links...)
			if err != nil {
				return err
			}
			err = show(cmd, c, false, func(p page) {
				for _, text := range c.Problems {
					p.say("%s", text)
				}
				p.say("%s in %s, from %s to %s. The last is %d, with the hash %s",
					count(c.Records, "record"), count(c.Files, "file"), timestamp(c.From), timestamp(c.To), c.Last, c.Hash)
				if c.BackfilledFiles > 0 {
					p.say("Recovered from other nodes: %s in %s.", count(c.BackfilledRecords, "record"), count(c.BackfilledFiles, "file"))
				}
				if c.UnchainedFiles > 0 {
					p.say("That hash does not cover the recovered files, because the journal does not list them yet.")
				}
			})
			if err == nil && len(c.Problems) > 0 {
				err = errors.New("the journal failed verification")
			}
			return err
		},
	})
	cmd.Flags().StringVar(&dir, "dir", journalDir, "directory of the journal, or of a copy")
	cmd.Flags().StringArrayVar(&records, "record", nil, "`NUMBER:HASH` of a record that the journal must have; may be repeated")
	return cmd
}

func newAuditShowCmd() *cobra.Command {
	var dir, since, until string
	var q journal.Query
	cmd := withOutputFlag(&cobra.Command{
		Use:   "show",
		Short: "Show past events, their evidence, and which node was active",
		Example: `  rhid audit show --service pos --since 12h
  rhid audit show --since "2026-03-01 22:00" --until "2026-03-02 06:00" --kind intent`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			q.From, err = parseTime("--since", since, time.Now())
			if err == nil && until != "" {
				q.To, err = parseTime("--until", until, time.Now())
			}
			if err != nil {
				return err
			}
			return showAudit(newPage(cmd), dir, q)
		},
	})
	cmd.Flags().StringVar(&dir, "dir", journalDir, "directory of the journal, or of a copy")
	cmd.Flags().StringVar(&since, "since", "24h", `start time: 12h ago, or "2026-03-01 22:00"`)
	cmd.Flags().StringVar(&until, "until", "", "end time, in the same format; now by default")
	cmd.Flags().StringVar(&q.Service, "service", "", "only events related to this service, with its active nodes and outages")
	cmd.Flags().StringVar(&q.Node, "node", "", "only events on this node")
	cmd.Flags().StringSliceVar(&q.Kinds, "kind", nil, "only these kinds: "+strings.Join(control.EventKinds()[1:], ", "))
	return cmd
}

// parseTime parses a time, or a duration before now.
func parseTime(flag, text string, now time.Time) (time.Time, error) {
	if d, err := duration.Parse(text); err == nil {
		return now.Add(-d), nil
	}
	for _, form := range []string{time.RFC3339, zonedDateTime, "2006-01-02 15:04 -0700", time.DateTime, "2006-01-02 15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(form, text, time.Local); err == nil {
			return t, nil
		}
	}
	return now, usagef(`%s %s: must be a duration such as 12h, or a time such as "2026-03-01 22:00"`, flag, text)
}

func showAudit(p page, dir string, q journal.Query) error {
	kinds := append(control.EventKinds(), "journal")
	for _, kind := range q.Kinds {
		if !slices.Contains(kinds, kind) {
			return usagef("--kind %q: must be one of %s", kind, strings.Join(kinds[1:], ", "))
		}
	}
	q.History = q.Service != ""
	reader, err := journal.NewReader(dir, q)
	if err != nil {
		return err
	}
	defer reader.Close()
	history := &journal.History{}
	if q.Service != "" {
		if names, found := reader.Services(); !found {
			known := cmp.Or(singleLine(strings.Join(names, ", ")), "none")
			return usagef("--service %q: the journal has no record of this service; it has: %s", q.Service, known)
		}
		// The history stays in memory, and by default the heap would grow to twice its size.
		defer debug.SetGCPercent(debug.SetGCPercent(40))
		if history, err = reader.History(time.Now()); err != nil {
			return err
		}
	}
	if p.json {
		return exportAudit(p, history, reader)
	}
	return printAudit(p, history, reader)
}
