package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"

	"github.com/spf13/cobra"

	"rhid/internal/operate/setup/hostprep"
)

func newPrepareHostCmd() *cobra.Command {
	var routesOnly, printOnly bool
	cmd := &cobra.Command{
		Use:   "prepare-host {FILE | --routes}",
		Short: "Set up this host's FRR or BIRD to carry rhid's routes into OSPF",
		Long: `Starts the routing daemon with FILE, lets rhid read its routes back, and waits
for an adjacency. FILE is this node's host-NODE.conf from rhid init, or the output
of rhid config router --side host --node NODE --secrets. BIRD takes it as its whole
configuration. Run the command as root, after the routers are configured. You can
run it again. The exit status is 1 if the host has no adjacency.`,
		Example: "  rhid prepare-host host-lb-1.conf\n  rhid prepare-host --routes",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			script, argument, err := selectHostScript(args, routesOnly)
			if err != nil {
				return usageError{err}
			}
			if printOnly {
				_, err = fmt.Fprint(cmd.OutOrStdout(), script)
				return err
			}
			return runHostScript(cmd, script, argument)
		},
	}
	cmd.Flags().BoolVar(&routesOnly, "routes", false, "with FRR: only update the filter that protects the host's own routes from OSPF's")
	cmd.Flags().BoolVar(&printOnly, "print", false, "print the shell script that would run, and change nothing")
	return cmd
}

// selectHostScript returns the script of rhid prepare-host, and the argument to run it with.
func selectHostScript(args []string, routesOnly bool) (script, argument string, err error) {
	if routesOnly == (len(args) == 1) {
		return "", "", errors.New("give either the host's file, such as host-NODE.conf, or --routes")
	}
	if routesOnly {
		script, err = hostprep.RoutesScript()
		return script, "--routes", err
	}
	text, err := os.ReadFile(args[0])
	if err != nil {
		return "", "", fmt.Errorf("reading the host's file: %w", err)
	}
	if script, err = hostprep.Script(string(text)); err != nil {
		return "", "", fmt.Errorf("%s: %w", args[0], err)
	}
	return script, args[0], nil
}

func runHostScript(cmd *cobra.Command, script, argument string) error {
	shell := exec.CommandContext(cmd.Context(), "/bin/sh", "-c", script, cmd.CommandPath(), argument)
	shell.Stdout = cmd.OutOrStdout()
	shell.Stderr = cmd.ErrOrStderr()
	err := shell.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		return &exitError{exit.ExitCode(), nil} // The script has said why.
	}
	if err != nil {
		return fmt.Errorf("preparing the host: %w", err)
	}
	return nil
}
