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

	"rhid/internal/operate/rollout"
	"rhid/internal/sys/shellwords"
)

func newPushFilesCmd() *cobra.Command {
	var push rollout.Push
	var remote remoteFlags
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "push-files [FILE]",
		Short: "Give every node the files of the firewall and HAProxy; the same as rhid-push-files",
		Long: `Installs these files from the current directory on the nodes of the configuration
FILE, to which it logs in by their names:

  nftables.conf     the firewall's rules
  haproxy-SITE.cfg  HAProxy's configuration for the nodes of that site
  haproxy.cfg       the same for the sites that have no file of their own

A program for which you have no file is left alone. The nodes validate the files,
so this machine needs neither root, nft nor HAProxy.

The command updates and verifies one node at a time, beginning with the node that
has the fewest connections. If a step harms a service, every node returns to its
previous files. A node that this command can no longer reach does that by itself.
A program is reloaded only if it does not already run with the new file. If root
runs the command on a node, it also copies the files into the same directory on
every node.

Without FILE, it updates the nodes of the running cluster. If the file monitor-host
names a host, it also sends the list of nodes to Prometheus on that host. It writes
the nodes' names to a file called "nodes". On a machine that is not a node, it asks
one of the nodes in that file for the configuration.

The exit status is 1 if a host was not updated, and 2 if the files were refused
and nothing was changed.`,
		Example: "  rhid push-files --dry-run\n  rhid push-files --ssh 'ssh -l admin' --sudo\n  rhid push-files --revision 7",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if cmd.Flags().Changed("revision") && push.Revision < 1 {
				return usagef("--revision %d: give a number that an earlier push has printed", push.Revision)
			}
			push.Directory, err = os.Getwd()
			if err != nil {
				return err
			}
			push.SSH, err = remote.ssh(cmd)
			if err != nil {
				return err
			}
			push.File = configArgument(args)
			push.Host = hostName()
			push.Who = cmp.Or(os.Getenv("SUDO_USER"), currentUser()) + "@" + hostName()
			push.UpdatesMonitor = len(args) == 0
			switch {
			case remote.from != "" && len(args) > 0:
				return usagef("--from takes the configuration from a node; leave out %s", args[0])
			case remote.from != "", len(args) == 0 && !fileExists(defaultConfig):
				return pushToRunningCluster(cmd, &push, &remote, dryRun)
			default:
				return pushFiles(cmd, &push, dryRun)
			}
		},
	}
	remote.add(cmd)
	f := cmd.Flags()
	f.BoolVar(&dryRun, "dry-run", false, "only show the differences and the reloads")
	f.BoolVar(&push.Force, "force", false, "reload the programs everywhere, even if nothing has changed")
	f.BoolVar(&push.Overwrite, "overwrite", false, "discard edits of the installed files, and other people's changes that your files lack")
	f.IntVar(&push.Revision, "revision", 0, "return to these earlier files, also in the current directory")
	return cmd
}

// pushToRunningCluster takes the list of nodes from the configuration that one of them runs.
func pushToRunningCluster(cmd *cobra.Command, push *rollout.Push, remote *remoteFlags, dryRun bool) (err error) {
	if remote.from == "" {
		nodes := rollout.NodesOfLastPush(push.Directory)
		if len(nodes) == 0 {
			return usagef("%s cannot be read here, and %s has no file nodes; name the configuration, or add --from HOST",
				defaultConfig, push.Directory)
		}
		remote.from, err = push.SSH.FindRunningNode(nodes)
		if err != nil {
			return fmt.Errorf("no node has sent its running configuration; if rhid runs on none, name the configuration's file\n%w", err)
		}
	}
	dir, err := os.MkdirTemp("", "rhid-push-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // a leftover is harmless: only its owner can read it
	push.File, err = remote.fetch(cmd, push.SSH, dir)
	if err != nil {
		return err
	}
	return pushFiles(cmd, push, dryRun)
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
		fmt.Fprintf(out, "to return to the previous files, run: rhid-push-files --revision %d%s\n", previous, loginFlags(cmd))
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

// loginFlags returns the flags with which a command has reached the nodes, each after a space.
func loginFlags(cmd *cobra.Command) (flags string) {
	for _, name := range []string{"ssh", "sudo-password-file"} {
		if flag := cmd.Flag(name); flag.Changed {
			flags += " --" + name + " " + shellwords.Join([]string{flag.Value.String()})
		}
	}
	if cmd.Flag("sudo").Value.String() == "true" {
		flags += " --sudo"
	}
	return flags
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
