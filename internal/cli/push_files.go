package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/rollout"
)

func newPushFilesCmd() *cobra.Command {
	push := rollout.Push{SSH: rollout.SSH{Command: []string{"ssh"}}}
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "push-files [FILE]",
		Short: "Give every node the files of the firewall and HAProxy; the same as rhid-push-files",
		Long: `Installs these files from the current directory on the nodes of the configuration
FILE, to which it logs in by their names:

  nftables.conf     the firewall's rules
  haproxy-SITE.cfg  HAProxy's configuration for the nodes of that site
  haproxy.cfg       the same for the sites that have no file of their own

It goes node by node, begins with the fewest connections, and verifies each. At
the first harm every node returns to its previous files; a node that this command
can no longer reach does that by itself. It reloads a program only where that does
not run with its file already, and keeps copies of the files on every node.

Without FILE, it updates the nodes of /etc/rhid/rhid.yaml, and gives Prometheus
their list. The file monitor-host has the name of Prometheus's host, which is
"monitor" by default. The nodes' names are written to the file nodes.

The exit status is 1 if a host was not updated, and 2 if the files were refused
and nothing was changed.`,
		Example: "  rhid push-files --dry-run\n  rhid push-files --revision 7",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if cmd.Flags().Changed("revision") && push.Revision < 1 {
				return usagef("--revision %d: give a number that an earlier push has printed", push.Revision)
			}
			push.Directory, err = os.Getwd()
			if err != nil {
				return err
			}
			push.File = configArgument(args)
			push.Host = hostName()
			push.Who = cmp.Or(os.Getenv("SUDO_USER"), currentUser()) + "@" + hostName()
			push.UpdatesMonitor = len(args) == 0
			return pushFiles(cmd, &push, dryRun)
		},
	}
	f := cmd.Flags()
	f.BoolVar(&dryRun, "dry-run", false, "only show the differences and the reloads")
	f.BoolVar(&push.Force, "force", false, "reload both programs everywhere")
	f.BoolVar(&push.Overwrite, "overwrite", false, "discard the edits that were made to the installed files on the nodes")
	f.IntVar(&push.Revision, "revision", 0, "return to these earlier files, also in the current directory")
	return cmd
}

func pushFiles(cmd *cobra.Command, push *rollout.Push, dryRun bool) error {
	out := cmd.OutOrStdout()
	push.Report = func(node, text string) { fmt.Fprintf(out, "%s: %s\n", node, text) }
	push.Warn = func(text string) { cmd.PrintErrln("warning:", text) }
	defer push.Close()
	if err := push.Prepare(cmd.Context()); errors.As(err, new(rollout.RefusedError)) {
		return &exitError{exitUsage, fmt.Errorf("%w\nnothing was changed", err)}
	} else if err != nil {
		return err
	}
	if dryRun {
		fmt.Fprint(out, push.Difference())
		for _, step := range push.Steps() {
			push.Report(step.Node, step.Action)
		}
	} else if err := runPush(cmd, push); err != nil {
		return err
	}
	previous, replaces := push.Previous()
	switch {
	case replaces && !dryRun:
		fmt.Fprintf(out, "to return to the previous files, run: rhid-push-files --revision %d\n", previous)
	case !replaces && !push.HasReloaded() && push.Missed == nil:
		fmt.Fprintln(out, "nothing has changed: every node runs these files")
	}
	if push.Missed != nil {
		cmd.PrintErrf("not updated: %s; run rhid-push-files here again when they are back, or the errors above are corrected\n",
			strings.Join(push.Missed, " "))
		return &exitError{code: exitNo}
	}
	return nil
}

func runPush(cmd *cobra.Command, push *rollout.Push) error {
	ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	defer context.AfterFunc(ctx, stop)() // A second signal ends this command, and the nodes roll back by themselves.
	began := time.Now()
	err := push.Run(ctx)
	report := CommandReport{Outages: push.Outages(began)}
	report.print(cmd.OutOrStdout())
	return err
}
