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

	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/daemon"
	"rhid/internal/operate/rollout"
	"rhid/internal/operate/setup/routerconf"
)

// The agent runs as root, so it keeps its state outside the directory that the daemon can write.
const (
	rolloutArchive = "/var/lib/rhid-rollout/archive"
	rolloutHistory = "/var/lib/rhid-rollout/history"
	daemonStateDir = "/var/lib/rhid"
)

type rolloutFlags struct {
	remoteFlags
	vendor string
}

func newRolloutCmd() *cobra.Command {
	var r rollout.Rollout
	var flags rolloutFlags
	cmd := &cobra.Command{
		Use:   "rollout [FILE]",
		Short: "Apply one configuration to every node, over ssh",
		Long: `Validates FILE (/etc/rhid/rhid.yaml, or else ./rhid.yaml), shows what changes, and
applies it node by node, standbys first. Each step waits until the services are
verified. If a step harms a service, every node returns to its previous file. If
this command is killed, the nodes do that by themselves.

Two faults give the exit status 1, but the change stays: a new service that clients
cannot reach, and a new or restarted node that would be unable to take over.

It copies included files, DNS client files and templates, and gives a node the
secrets and certificates that it lacks. It starts new nodes, stops removed ones,
and drains a node around a restart. It logs in to each node's address.

--dry-run lists the changes that the routers need, and -o wide adds the changed lines
of their configuration. A real rollout ends by listing what is left to do on them.`,
		Example: "  rhid rollout rhid.yaml --dry-run\n  rhid rollout --restart --from 10.1.0.11 --ssh 'ssh -l admin' --sudo\n" +
			"  rhid rollout --revision 7 --why CHG1234",
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if r.Wait < 5*time.Second {
				return usagef("--wait %s: no step is verified in less than 5s", r.Wait)
			}
			if _, err := routerconf.ParseVendor(flags.vendor); err != nil {
				return usagef("--for: %v", err)
			}
			if err := flags.checkRevision(cmd); err != nil {
				return err
			}
			if r.SSH, err = flags.ssh(cmd); err != nil {
				return err
			}
			r.Yes = hasYesFlag(cmd)
			r.Who = cmp.Or(os.Getenv("SUDO_USER"), currentUser()) + "@" + hostName()
			if flags.from == "" && !cmd.Flags().Changed("revision") {
				r.File = rolloutFile(args)
				return runRollout(cmd, &r, &flags, r.File)
			}
			if len(args) > 0 {
				return usagef("--from and --revision take the file from a node; leave out %s", args[0])
			}
			return rollOutStored(cmd, &r, &flags)
		},
	}
	flags.add(cmd)
	cmd.Flags().IntVar(&flags.revision, "revision", 0, "return to this earlier configuration; see rhid config history")
	addVendorFlag(cmd, &flags.vendor)
	f := cmd.Flags()
	f.BoolVar(&r.DryRun, "dry-run", false, "only show the differences and the steps")
	f.BoolVar(&r.NoCopy, "no-copy", false, "the nodes have the files already; only check and apply them")
	f.BoolVar(&r.Restart, "restart", false, "drain, restart and undrain each node, as after a package upgrade")
	f.DurationVar(&r.Wait, "wait", time.Minute, "time limit of each drain and each verification")
	f.StringSliceVar(&r.Skip, "skip", nil, "leave this `node` as it is, for example because it is down; may be repeated")
	f.StringSliceVar(&r.ReplaceSecrets, "replace-secrets", nil,
		"give this `node`, or site:NAME, the changed secrets and certificates beside FILE")
	f.StringVar(&r.Why, "why", "", "the reason or change number, for the history and the journal")
	addYesFlag(cmd, "a removal, the undoing of a change, or a drain to a blocked or full node")
	return withOutputFlag(cmd)
}

func rolloutFile(args []string) string {
	if len(args) == 0 && !fileExists(defaultConfig) && fileExists("rhid.yaml") {
		return "rhid.yaml"
	}
	return configArgument(args)
}

// rollOutStored rolls out a node's running configuration, or a revision from its history.
func rollOutStored(cmd *cobra.Command, r *rollout.Rollout, flags *rolloutFlags) error {
	dir, err := os.MkdirTemp("", "rhid-rollout-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // a leftover is harmless: only its owner can read it
	if r.File, err = flags.fetch(cmd, r.SSH, dir); err != nil {
		return err
	}
	name := "the running configuration"
	r.Revert = flags.revision != 0
	if r.Revert {
		name = fmt.Sprintf("revision %d", flags.revision)
		r.Why = "return to " + name + prefixed(": ", r.Why)
	}
	return runRollout(cmd, r, flags, name)
}

func runRollout(cmd *cobra.Command, r *rollout.Rollout, flags *rolloutFlags, name string) error {
	return withReport(cmd, func(report *CommandReport) error { return rollOut(cmd, r, flags, name, report) })
}

func rollOut(cmd *cobra.Command, r *rollout.Rollout, flags *rolloutFlags, name string, report *CommandReport) error {
	p := newPage(cmd)
	waiting := progress{out: cmd.ErrOrStderr()}
	r.Report = func(node, text string) { p.say("%s: %s", node, text) }
	r.Warn = func(text string) { cmd.PrintErrln("warning:", text) }
	r.Waiting = func(pending []string, status *control.Status) {
		waiting.report(pending, func() string { return control.DescribeServing(cmp.Or(status, new(control.Status)).Services) }, time.Now())
	}
	defer r.Close()
	plan, err := r.Prepare()
	if errors.As(err, new(config.Errors)) || errors.Is(err, config.ErrUnreadable) {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	routers := planRouterChanges(cmd, &plan, flags)
	if err := reviewPlan(cmd, &plan, routers, r.DryRun); err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	if r.DryRun {
		return nil
	}
	fmt.Fprintln(p)
	ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	defer context.AfterFunc(ctx, func() {
		stop() // a second signal ends this command, and the nodes roll back by themselves
		fmt.Fprintln(os.Stderr, "rhid: interrupted; the nodes are returning to their previous configuration")
	})()
	began := time.Now()
	if err = r.Run(ctx); err == nil {
		report.Result = name + " is in force on every running node" + prefixed(" except ", strings.Join(plan.StillRunning, ", "))
	}
	if !p.wide() { // The wide plan has had all changes.
		routers.printRemaining(p, err == nil, r.IsCommitted())
	}
	report.Obstacles = r.Obstacles()
	report.Outages = r.Outages(began)
	return err
}

func newRolloutAgentCmd() *cobra.Command {
	return &cobra.Command{
		Use:    rollout.AgentCommand,
		Short:  "Carry out this node's part of rhid rollout, on standard input and output",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			// The rollback must survive the end of the ssh session. The signals are caught and not ignored,
			// because systemctl would inherit ignored signals.
			signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGINT, syscall.SIGPIPE)
			agent := rollout.Agent{
				Path: defaultConfig, Socket: defaultSocket, Archive: rolloutArchive, History: rolloutHistory, DaemonDir: daemonStateDir,
				Preflight: func(cfg *config.Config, node string) error { return daemon.Preflight(cfg, node, true) },
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM) // logind may send it when the session ends
			defer stop()
			return agent.Serve(ctx, os.Stdin, os.Stdout)
		},
	}
}
