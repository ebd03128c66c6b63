package cli

import (
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
)

func newReportCmd() *cobra.Command {
	var detail string
	var count uint64
	var latency time.Duration
	cmd := withSocketFlag(&cobra.Command{
		Use:   "report SERVICE ok|fail",
		Short: "Submit application results to a passive health check (type report)",
		Long: `Submit an application's results for a service on this host. The service's check
of type report evaluates them with its rate rule. At high volume, aggregate the
results and submit them about once a second with --count.`,
		Args: cobra.ExactArgs(2),
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 1 {
				return []string{"ok", "fail"}, cobra.ShellCompDirectiveNoFileComp
			}
			return nil, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			r := control.Report{Service: args[0], LatencyMS: float64(latency) / float64(time.Millisecond), Detail: detail}
			switch args[1] {
			case "ok":
				r.OK = count
			case "fail":
				r.Fail = count
			default:
				return usagef("%q is neither ok nor fail", args[1])
			}
			if count == 0 {
				return usagef("--count must be at least 1")
			}
			if latency < 0 || (latency > 0 && r.OK == 0) {
				return usagef("--latency applies only to ok results and must not be negative")
			}
			return client(cmd).Report(cmd.Context(), []control.Report{r})
		},
	})
	cmd.Flags().Uint64Var(&count, "count", 1, "number of results")
	cmd.Flags().DurationVar(&latency, "latency", 0, "mean latency of the results")
	cmd.Flags().StringVar(&detail, "detail", "", "one-line description of the failure")
	return cmd
}
