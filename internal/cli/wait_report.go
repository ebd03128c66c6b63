package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
)

const (
	// noticeableOutage is when TCP repeats a lost SYN. A shorter outage gets its own line, but does not qualify the last one.
	noticeableOutage = time.Second
	maxOutageLines   = 10
)

// CommandReport is how a command that changes something has ended. It is what such a command prints with -o json.
type CommandReport struct {
	Succeeded bool                    `json:"succeeded"`
	Result    string                  `json:"result,omitempty"`
	Obstacles []control.Obstacle      `json:"obstacles,omitempty"`
	Outages   []control.ServiceOutage `json:"outages,omitzero"` // nil if the command has not waited, or no daemon could say
}

// withReport runs a command's work, which fills in the report, and then prints the outages and the result. It does so
// after a failure too. With -o json, the text goes to standard error, so that standard output has only the report.
func withReport(cmd *cobra.Command, work func(*CommandReport) error) error {
	p := newPage(cmd)
	if p.json {
		cmd.SetOut(cmd.ErrOrStderr())
	}
	var report CommandReport
	err := work(&report)
	report.Succeeded = err == nil
	report.qualifyResult()
	report.print(cmd.OutOrStdout())
	if p.json {
		if failed := printJSON(p, report); err == nil {
			return failed
		}
	}
	return err
}

// qualifyResult keeps the last line from hiding an outage, because operators close a change on that line.
func (r *CommandReport) qualifyResult() {
	byService := map[string]float64{}
	longest := 0.0
	for _, o := range r.Outages {
		byService[o.Service] += o.Seconds
		longest = max(longest, byService[o.Service])
	}
	if r.Result != "" && longest >= noticeableOutage.Seconds() {
		r.Result += "; but clients failed meanwhile, for up to " + secondsText(longest)
	}
}

func (r *CommandReport) print(out io.Writer) {
	for _, o := range r.Outages[:min(len(r.Outages), maxOutageLines)] {
		length := secondsText(max(o.Seconds, 0.1))
		if o.Ongoing {
			length += " so far"
		}
		fmt.Fprintf(out, "outage: %s, for %s from %s%s\n", o.Service, length, timestamp(o.From), prefixed(": ", o.Cause))
	}
	if extra := len(r.Outages) - maxOutageLines; extra > 0 {
		fmt.Fprintf(out, "outage: and %d more; see rhid audit availability\n", extra)
	}
	if r.Result != "" {
		fmt.Fprintln(out, r.Result)
	}
}

// outagesSince asks what the clients of the services in an earlier status have suffered. It returns nil if the daemon
// cannot say, which does not fail the command.
func outagesSince(cmd *cobra.Command, c *controlhttp.Client, before *control.Status, began time.Time) []control.ServiceOutage {
	all, err := c.RecentOutages(context.WithoutCancel(cmd.Context()), time.Since(began))
	if err == nil {
		return before.OwnOutages(all)
	}
	cmd.PrintErrln("warning: whether clients failed meanwhile is not known; see rhid audit availability:", err)
	return nil
}
