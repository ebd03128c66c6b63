package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
)

func newChecksCmd() *cobra.Command {
	var node string
	cmd := withSocketFlag(withOutputFlag(&cobra.Command{
		Use:   "checks [SERVICE|NODE]",
		Short: "Show the health checks of a service or node",
		Long: `Shows the health checks of a service or node: their state and its age,
the latest message, the last ten results (the oldest first, . is a success and
x a failure), the success rate, and when they run next.

The default is the local node. To query another, use rhid checks lb-2 or
rhid checks SERVICE --node lb-2. A service takes precedence over a node of the same name.

The exit status is 1 when a check is down, and 3 when the node does not answer.`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeArgument(func(s *control.Status) []string { return append(serviceNames(s), nodeNames(s)...) }),
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := client(cmd).Checks(cmd.Context(), strings.Join(args, ""), node)
			if err != nil {
				return err
			}
			down := slices.ContainsFunc(all, func(c control.CheckState) bool { return c.State == checks.Down })
			return show(cmd, all, down, func(p page) { printChecks(p, all, time.Now()) })
		},
	}))
	cmd.Flags().StringVar(&node, "node", "", "node to ask (default this one)")
	must(cmd.RegisterFlagCompletionFunc("node", completeFlag(nodeNames)))
	cmd.AddCommand(newChecksTestCmd(), newChecksTypesCmd())
	return cmd
}

func printChecks(w page, all []control.CheckState, now time.Time) {
	tableOf(w, "CHECK STATE SINCE LAST RATE NEXT SERVICES WHY", all, func(c control.CheckState) []string {
		return []string{
			c.ID, stateWithFlags(c.State, c.Degraded, c.Maintenance), age(c.Since, now), lastResults(c.Recent), rateText(c.Rate), nextText(&c, now),
			listOrDash(c.Services), c.Why,
		}
	})
}

// lastResults returns one character for each result, oldest first.
func lastResults(recent []checks.Result) string {
	var b strings.Builder
	for i := range recent {
		if recent[i].OK {
			b.WriteByte('.')
		} else {
			b.WriteByte('x')
		}
	}
	return cmp.Or(b.String(), "-")
}

func rateText(r *checks.RateStatus) string {
	if r == nil {
		return "-"
	}
	return fmt.Sprintf("%.1f %% of %d", r.Percent, r.OK+r.Fail)
}

func nextText(c *control.CheckState, now time.Time) string {
	if c.NextRun.IsZero() {
		return "fed"
	}
	return max(0, c.NextRun.Sub(now)).Round(time.Millisecond).String()
}

func newChecksTestCmd() *cobra.Command {
	var file, node string
	var worker bool
	cmd := withSocketFlag(withOutputFlag(&cobra.Command{
		Use:   "test NAME",
		Short: "Run a check once now, for all its targets",
		Long: `Runs a health check once and prints the result. NAME probes all targets of the
check on this node; NAME@TARGET probes one.

The daemon runs the probe without affecting the check's state or schedule. With
--config, or if the daemon is unreachable, this command runs the probe itself:
as the users of the systemd units if root runs it, but outside their sandbox.
The exit status is 1 when a probe failed.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if worker {
				return runTestWorker(cmd, file, node, args[0])
			}
			ran, err := testCheck(cmd, file, node, args[0])
			if err != nil {
				return err
			}
			failed := slices.ContainsFunc(ran, func(c control.CheckTest) bool { return !c.Fed && !c.Result.OK })
			return show(cmd, ran, failed, func(p page) { printTests(p, ran) })
		},
	}))
	cmd.Flags().StringVarP(&file, "config", "c", "", "run the check from this file, without a daemon")
	cmd.Flags().StringVar(&node, "node", "", "node name in the configuration (default the host name)")
	cmd.Flags().BoolVar(&worker, workerFlag, false, "run as the child process that has the daemon's identity")
	must(cmd.Flags().MarkHidden(workerFlag))
	return cmd
}

func testCheck(cmd *cobra.Command, file, node, name string) ([]control.CheckTest, error) {
	if file == "" {
		ran, err := client(cmd).TestCheck(cmd.Context(), name)
		if !errors.Is(err, controlhttp.ErrUnreachable) {
			return ran, err
		}
		if _, statErr := os.Stat(defaultConfig); statErr != nil {
			return nil, err
		}
		cmd.PrintErrf("no daemon answers: %s is run from %s by this command\n", name, defaultConfig)
		file = defaultConfig
	}
	ran, err := testWithoutDaemon(cmd, file, cmp.Or(node, hostName()), name)
	if err != nil && !errors.Is(err, control.ErrNotFound) {
		return nil, &exitError{exitUsage, err}
	}
	return ran, err
}

func printTests(w page, ran []control.CheckTest) {
	for i := range ran {
		r := &ran[i]
		fmt.Fprintf(w, "%s (%s): ", r.ID, r.Type)
		if r.Fed {
			fmt.Fprintln(w, "has no probe, it uses reported results")
			continue
		}
		verdict := "ok"
		switch {
		case !r.Result.OK:
			verdict = "failed (" + string(r.Result.Cause) + ")"
		case r.Result.Degraded:
			verdict = "ok, degraded"
		}
		if r.Result.Maintenance {
			verdict += ", under maintenance"
		}
		fmt.Fprintf(w, "%s after %s of %s: %s\n", verdict, r.Result.Took.Rounded(), r.Timeout, r.Result.Detail)
		if c := r.Result.Counts; c != nil {
			fmt.Fprintf(w, "  counted %d good, %d bad", c.OK, c.Fail)
			if c.Latency > 0 {
				fmt.Fprintf(w, ", %s each", c.Latency.Rounded())
			}
			fmt.Fprintln(w, prefixed(": ", c.Detail))
		}
	}
}

func newChecksTypesCmd() *cobra.Command {
	return withOutputFlag(&cobra.Command{
		Use:   "types [TYPE]",
		Short: "Describe the check types, or the keys of one",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			types := config.DescribeTypes()
			if len(args) == 0 {
				return show(cmd, types, false, func(p page) { printTypes(p, types) })
			}
			i := slices.IndexFunc(types, func(t config.TypeDoc) bool { return t.Name == args[0] })
			if i < 0 {
				return usagef("there is no check type %q; see rhid checks types", args[0])
			}
			return show(cmd, types[i], false, func(p page) { printType(p, &types[i]) })
		},
	})
}

func printTypes(w page, types []config.TypeDoc) {
	tableOf(w, "TYPE KIND TARGET WHAT-IT-DOES", types, func(t config.TypeDoc) []string {
		kind := "active"
		if t.Passive {
			kind = "passive"
		}
		return []string{t.Name, kind, t.Target, t.Doc}
	})
}

func printType(w page, t *config.TypeDoc) {
	fmt.Fprintf(w, "%s: %s\ntarget: %s\n\n", t.Name, t.Doc, t.Target)
	printKeys(w, t.Keys)
	fmt.Fprintln(w, "\nkeys of all types:")
	printKeys(w, config.DescribeCommon())
}

func printKeys(w page, keys []config.KeyDoc) {
	tableOf(w, "KEY VALUE DEFAULT MEANING", keys, func(k config.KeyDoc) []string {
		kind := k.Kind
		if k.Enum != nil {
			kind = strings.Join(k.Enum, "|")
		}
		return []string{k.Key, kind, cmp.Or(k.DefaultText(), "-"), k.Doc}
	})
}
