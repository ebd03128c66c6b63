package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/cli/drillreport"
)

func newDrillCmd() *cobra.Command {
	var request control.DrillRequest
	var length, rto time.Duration
	var output drillOutput
	var scheduled bool
	cmd := &cobra.Command{
		Use:   "drill service:NAME[@NODE] | group:NAME | node:NAME | site:NAME | next | retry",
		Short: "Simulate a failure, measure the failover, and restore the services",
		Long: `Simulate a failure, measure the failover, and restore the services. Routes are
really withdrawn, so clients see the same interruption as after a failed check.

The drill ends by itself, even if this command or a node dies. Ctrl-C ends it
early. The command exits 1 if the drill was aborted or missed its RTO, if the
standby did not serve every port to every site, or if a service did not return.
With -o wide or --html, the report also has a timeline and each service's
estimated worst case.

"next" drills the nodes in rotation, one each time, until every standby has taken
over. If it fails, it raises an alarm, and the following "next" goes on to the
next standby. "retry" repeats the failed drill, and ends the alarm if it passes.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeArgument(subjects),
		RunE: func(cmd *cobra.Command, args []string) error {
			if strings.TrimSpace(request.Why) == "" {
				return usagef("--why is required: give the reason for the drill")
			}
			request.Subject = args[0]
			request.For = checks.Millis(length)
			request.RTO = checks.Millis(rto)
			if err := output.checkWritable(); err != nil {
				return err
			}
			if scheduled {
				if reason, err := reasonToSkipDrill(cmd); err != nil || reason != "" {
					return reportSkip(cmd, reason, err)
				}
			}
			report, err := runDrill(cmd, request)
			if err != nil {
				return err
			}
			return output.write(cmd, &report)
		},
	}
	cmd.Flags().DurationVar(&length, "for", 2*time.Minute, "duration of the simulated failure")
	cmd.Flags().DurationVar(&rto, "rto", 10*time.Second, "recovery time objective; abort if a VIP is unreachable for longer")
	cmd.Flags().StringVar(&request.Why, "why", "", "reason, shown in the report and the audit journal (required)")
	cmd.Flags().BoolVar(&scheduled, "scheduled", false, "do nothing, and exit 0, during a freeze, an alarm, maintenance or another drill")
	cmd.AddCommand(newDrillStopCmd(), newDrillReportCmd())
	return output.register(cmd)
}

// runDrill starts a drill and waits for its report. The first interrupt stops the drill, and the second the command.
func runDrill(cmd *cobra.Command, request control.DrillRequest) (control.DrillReport, error) {
	interrupt := make(chan os.Signal, 1)
	signal.Notify(interrupt, syscall.SIGINT, syscall.SIGTERM)
	defer signal.Stop(interrupt)
	c := client(cmd)
	ctx := cmd.Context()
	ref, err := c.StartDrill(ctx, request)
	if err != nil {
		return control.DrillReport{}, err
	}
	cmd.PrintErrf("drill %s started; Ctrl-C or rhid drill stop ends it\n", ref.ID)
	waiting := progress{out: cmd.ErrOrStderr()}
	for {
		select {
		case <-time.After(pollInterval):
		case <-interrupt:
			signal.Stop(interrupt)
			if _, err := c.StopDrill(ctx, ref.ID); err != nil {
				cmd.PrintErrln("not stopped:", err)
			}
		}
		report, err := c.DrillReport(ctx, ref.ID)
		if err != nil {
			return report, fmt.Errorf("%w; the drill ends by itself: run rhid drill report on another node", err)
		}
		if report.Outcome != control.DrillRunning {
			return report, nil
		}
		waiting.report(pendingDrillSteps(&report), func() string { return describeDrilled(cmd, &report) }, time.Now())
	}
}

// describeDrilled says who serves the services of a drill. It returns "" if the daemon does not answer.
func describeDrilled(cmd *cobra.Command, r *control.DrillReport) string {
	status, err := client(cmd).Status(cmd.Context())
	if err != nil {
		return ""
	}
	isDrilled := map[string]bool{}
	for i := range r.Services {
		isDrilled[r.Services[i].Service] = true
	}
	return control.DescribeServing(slices.DeleteFunc(status.Services, func(s control.Service) bool { return !isDrilled[s.Name] }))
}

func pendingDrillSteps(r *control.DrillReport) []string {
	if r.Started.IsZero() || len(r.Services) == 0 {
		return nil
	}
	if r.Restored != nil {
		return []string{"the simulated failure has ended; the services return as their fail-back policy allows"}
	}
	var pending []string
	for i := range r.Services {
		if _, complete := r.Services[i].Recovery(); !complete {
			pending = append(pending, fmt.Sprintf("%s has not recovered yet; the RTO is %s", r.Services[i].Service, time.Duration(r.RTO)))
		}
	}
	if pending == nil {
		return []string{"taken over; the simulated failure ends at " + timestamp(r.Started.Add(time.Duration(r.For)))}
	}
	return pending
}

func newDrillStopCmd() *cobra.Command {
	return withSocketFlag(&cobra.Command{
		Use:   "stop",
		Short: "End the running drill early",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ref, err := client(cmd).StopDrill(cmd.Context(), "")
			if err == nil {
				fmt.Fprintf(cmd.OutOrStdout(), "drill %s stopped; see rhid drill report\n", ref.ID)
			}
			return err
		},
	})
}

func newDrillReportCmd() *cobra.Command {
	var output drillOutput
	return output.register(&cobra.Command{
		Use:               "report [ID]",
		Short:             "Show the report of a drill; the latest by default",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			report, err := client(cmd).DrillReport(cmd.Context(), strings.Join(args, ""))
			if err != nil {
				return err
			}
			return output.write(cmd, &report)
		},
	})
}

// drillOutput holds the flags that select the forms of a report.
type drillOutput struct{ html string }

func (o *drillOutput) register(cmd *cobra.Command) *cobra.Command {
	addJSONFlag(cmd)
	cmd.Flags().StringVar(&o.html, "html", "", "also write the report to this HTML `file`")
	return withOutputFlag(withSocketFlag(cmd))
}

// checkWritable tests the path of --html before the drill moves any traffic. It leaves the file as it was.
func (o *drillOutput) checkWritable() error {
	if o.html == "" {
		return nil
	}
	_, statErr := os.Lstat(o.html)
	file, err := os.OpenFile(o.html, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return usagef("--html: %w", err)
	}
	if err := file.Close(); err != nil || !errors.Is(statErr, os.ErrNotExist) {
		return err
	}
	return os.Remove(o.html)
}

func (o *drillOutput) write(cmd *cobra.Command, r *control.DrillReport) error {
	var err error
	if p := newPage(cmd); p.json {
		err = printJSON(p, r)
	} else {
		err = writeDrillText(p, r)
	}
	if err = errors.Join(err, o.writeHTML(r)); err != nil {
		return err
	}
	if r.Failed() {
		return &exitError{exitNo, nil}
	}
	return nil
}

// writeDrillText writes a report. Only the wide one has the timeline, which repeats the services' steps, and the
// estimates of the worst case, which are no result of the drill.
func writeDrillText(p page, r *control.DrillReport) error {
	if p.wide() {
		return drillreport.WriteText(p, r, p.fold)
	}
	brief := *r
	brief.Timeline = nil
	brief.Services = slices.Clone(r.Services)
	for i := range brief.Services {
		brief.Services[i].Expected = nil
	}
	return drillreport.WriteText(p, &brief, p.fold)
}

func (o *drillOutput) writeHTML(r *control.DrillReport) error {
	if o.html == "" {
		return nil
	}
	var html bytes.Buffer
	if err := drillreport.WriteHTML(&html, r); err != nil {
		return err
	}
	if err := os.WriteFile(o.html, html.Bytes(), 0o644); err != nil { //nolint:gosec // a report is meant to be passed on
		return fmt.Errorf("--html: %w", err)
	}
	return nil
}
