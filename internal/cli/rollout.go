package cli

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/config"
	"rhid/internal/daemon"
	"rhid/internal/rollout"
)

const rolloutArchive = "/var/lib/rhid/rollout"

func newRolloutCmd() *cobra.Command {
	var r rollout.Rollout
	var ssh rollout.SSH
	var sshCommand string
	var dry bool
	cmd := &cobra.Command{
		Use:   "rollout [FILE]",
		Short: "Bring every node to one configuration, over ssh",
		Long: `Validates FILE (/etc/rhid/rhid.yaml by default), shows what changes, and applies it
node by node, standbys first. Each step waits until the services are verified.
At the first harm every node returns to its previous file; if this command is
killed, the nodes do that by themselves.

It copies included files and the DNS client files, starts new nodes, stops removed
ones, and drains a node around a restart. It logs in to each node's address.`,
		Example: "  rhid rollout rhid.yaml --dry-run\n  rhid rollout --restart --ssh 'ssh -l admin' --sudo",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if r.File = defaultConfig; len(args) > 0 {
				r.File = args[0]
			}
			if ssh.Command = strings.Fields(sshCommand); len(ssh.Command) == 0 {
				return usagef("--ssh is empty; give a command such as 'ssh -l admin'")
			}
			if r.Wait < 5*time.Second {
				return usagef("--wait %s: no step is verified in less than 5s", r.Wait)
			}
			r.Connect = ssh.Agent
			return runRollout(cmd, &r, dry)
		},
	}
	f := cmd.Flags()
	f.BoolVar(&dry, "dry-run", false, "only show the differences and the steps")
	f.BoolVar(&r.NoCopy, "no-copy", false, "the nodes have the files already; only check and apply them")
	f.BoolVar(&r.Restart, "restart", false, "drain, restart and undrain each node, as after a package upgrade")
	f.DurationVar(&r.Wait, "wait", time.Minute, "time limit of each drain and each verification")
	f.StringVar(&sshCommand, "ssh", "ssh", "the ssh `command` and its options, separated by spaces")
	f.BoolVar(&ssh.Sudo, "sudo", false, "run rhid on the nodes with sudo -n")
	return cmd
}

func runRollout(cmd *cobra.Command, r *rollout.Rollout, dry bool) error {
	p, waiting := newPage(cmd), progress{out: cmd.ErrOrStderr()}
	r.Report = func(node, text string) { p.say("%s: %s", node, text) }
	r.Waiting = func(pending []string) { waiting.report(pending, time.Now()) }
	defer r.Close()
	plan, err := r.Prepare()
	if errors.As(err, new(config.Errors)) || errors.Is(err, config.ErrUnreadable) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w\nnothing was changed", err)
	}
	if len(plan.Outlook.Changes) > 0 {
		printOutlook(p, plan.Outlook)
	}
	for i, step := range plan.Steps {
		p.say("%d. %s: %s", i+1, step.Node, step.Action)
	}
	for _, warning := range plan.Warnings {
		cmd.PrintErrln("warning:", warning)
	}
	for i := range plan.Outlook.Services {
		if effect := &plan.Outlook.Services[i]; effect.Lost && !effect.Removed {
			return fmt.Errorf("no node would be left to announce %s\nnothing was changed", effect.Service)
		}
	}
	if dry {
		return nil
	}
	fmt.Fprintln(p)
	if err = r.Run(cmd.Context()); err == nil {
		p.say("%s is in force on every running node", r.File)
	}
	return err
}

func newRolloutAgentCmd() *cobra.Command {
	return &cobra.Command{
		Use:    rollout.AgentCommand,
		Short:  "Carry out this node's part of rhid rollout, on standard input and output",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			// The end of the session must not end the rollback. Ignored signals would be inherited by systemctl.
			signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGINT, syscall.SIGPIPE)
			agent := rollout.Agent{
				Path: defaultConfig, Socket: defaultSocket, Archive: rolloutArchive,
				Preflight: func(cfg *config.Config, node string) error { return daemon.Preflight(cfg, node, true) },
			}
			return agent.Serve(os.Stdin, os.Stdout)
		},
	}
}
