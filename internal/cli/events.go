package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/sys/duration"
)

// eventFilter selects events. An empty field matches all.
type eventFilter struct {
	after    uint64    // sequence number of the last event seen
	from     time.Time // earliest time
	kinds    []string
	subjects [][]string // an event's subject must match one name of each list
}

func (f *eventFilter) passes(e *control.Event) bool {
	if e.Time.Before(f.from) || (len(f.kinds) > 0 && !slices.Contains(f.kinds, e.Kind)) {
		return false
	}
	words := strings.FieldsFunc(e.Subject, func(r rune) bool { return r == ' ' || r == '@' })
	for i, w := range words { // strip the prefixes of an override's subject
		words[i] = strings.TrimPrefix(strings.TrimPrefix(w, "service:"), "node:")
	}
	for _, list := range f.subjects {
		if !slices.ContainsFunc(list, func(name string) bool { return name == e.Subject || slices.Contains(words, name) }) {
			return false
		}
	}
	return true
}

func newEventsCmd() *cobra.Command {
	var follow bool
	var since, service, node string
	var f eventFilter
	cmd := withSocketFlag(withOutputFlag(&cobra.Command{
		Use:   "events",
		Short: "Show recent events; -f follows new ones",
		Long:  "Shows recent events. A long one continues on lines that start with |; -o wide prints one event a line.",
		Example: `  rhid events --since 10m --kind service,intent
  rhid events --service atm -f`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := f.since(since, time.Now())
			for _, k := range f.kinds {
				if !slices.Contains(control.EventKinds(), k) {
					err = usagef("--kind %s: must be one of %s", k, strings.Join(control.EventKinds(), ", "))
				}
			}
			if err != nil {
				return err
			}
			c := client(cmd)
			if service != "" {
				e, err := c.Explain(cmd.Context(), service)
				if err != nil {
					return err
				}
				f.subjects = append(f.subjects, relatedSubjects(&e))
			}
			if node != "" {
				f.subjects = append(f.subjects, []string{node})
			}
			return showEvents(cmd.Context(), newPage(cmd), c, f, follow)
		},
	}))
	cmd.Flags().BoolVarP(&follow, "follow", "f", false, "follow events until interrupted")
	cmd.Flags().StringVar(&since, "since", "", "only events of the last 10m (or another duration), or after the one with this number")
	cmd.Flags().StringSliceVar(&f.kinds, "kind", nil, "only events of these kinds: "+strings.Join(control.EventKinds(), ", "))
	cmd.Flags().StringVar(&service, "service", "", "only events of this service, its checks and its VIPs")
	cmd.Flags().StringVar(&node, "node", "", "only events about this node")
	must(cmd.RegisterFlagCompletionFunc("kind", cobra.FixedCompletions(control.EventKinds(), cobra.ShellCompDirectiveNoFileComp)))
	must(cmd.RegisterFlagCompletionFunc("service", completeFlag(serviceNames)))
	must(cmd.RegisterFlagCompletionFunc("node", completeFlag(nodeNames)))
	return cmd
}

func (f *eventFilter) since(text string, now time.Time) error {
	if text == "" {
		return nil
	}
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		f.after = n
		return nil
	}
	d, err := duration.Parse(text)
	if err != nil || d < 0 {
		return usagef("--since %s: must be a duration such as 10m, or the number of an event", text)
	}
	f.from = now.Add(-d)
	return nil
}

func relatedSubjects(e *control.Explanation) []string {
	all := []string{e.Service.Name}
	for _, v := range e.Service.VIPs {
		all = append(all, v.Prefix.String())
	}
	for i := range e.Checks {
		all = append(all, e.Checks[i].ID)
	}
	for i := range e.Parts {
		all = append(all, relatedSubjects(&e.Parts[i])...)
	}
	return all
}

// showEvents prints events. JSON output has one object per line, for streaming.
func showEvents(ctx context.Context, p page, c *controlhttp.Client, f eventFilter, follow bool) error {
	var wait time.Duration
	for {
		evs, err := c.Events(ctx, f.after, wait)
		if err != nil {
			return err
		}
		for i := range evs {
			f.after = evs[i].Seq
			if !f.passes(&evs[i]) {
				continue
			}
			if err := printEvent(p, evs[i]); err != nil {
				return err
			}
		}
		if !follow {
			return nil
		}
		wait = 20 * time.Second
	}
}

func printEvent(p page, e control.Event) error {
	if p.json {
		return json.NewEncoder(p).Encode(e)
	}
	_, err := io.WriteString(p, p.fold(fmt.Sprintf("%6d %s", e.Seq, eventText(&e)), "       | "))
	return err
}

func eventText(e *control.Event) string {
	code := ""
	if e.Code != "" && e.Code != e.What {
		code = " [" + e.Code + "]"
	}
	when := e.Time.Local().Format("2006-01-02 15:04:05.000 -0700")
	detail := journal.Period{Cause: e.Detail, Blame: e.Blame}.Explain()
	text := fmt.Sprintf("%s %-9s %s: %s%s %s", when, e.Kind, e.Subject, e.What, code, detail)
	if !e.LastGood.IsZero() {
		text += " (last good " + periodText(e.LastGood, e.Time) + " earlier)"
	}
	return text
}
