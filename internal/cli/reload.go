package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/daemon"
	"rhid/services"
)

// preview shows what a reload would do. A non-empty configuration is used in place of the daemon's file.
func preview(cmd *cobra.Command, configuration string) error {
	outlook, err := client(cmd).Preview(cmd.Context(), configuration)
	if err != nil {
		return err
	}
	if p := newPage(cmd); !p.json {
		printRemovals(p, outlook.Removals)
	}
	return showPlans(cmd, [][]string{nil}, func([]string) (services.Outlook, error) { return outlook, nil })
}

// askAboutRemovals reports whether the operator has confirmed removals, and returns an error if they were declined.
func askAboutRemovals(cmd *cobra.Command, c *controlhttp.Client) (confirmed bool, err error) {
	outlook, err := c.Preview(cmd.Context(), "")
	if err != nil || len(outlook.Removals) == 0 {
		return false, nil //nolint:nilerr // the reload gives the reason, and raises the alarm
	}
	printRemovals(newPage(cmd), outlook.Removals)
	if err := confirm(cmd, "removes "+firstAndCount(outlook.Removals)); err != nil {
		return false, fmt.Errorf("%w: nothing was reloaded; the file still has the change, so correct it", err)
	}
	return true, nil
}

func newReloadCmd() *cobra.Command {
	var request control.ReloadRequest
	var dry bool
	var wait time.Duration
	cmd := withSocketFlag(&cobra.Command{
		Use:   "reload",
		Short: "Reload the configuration atomically",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dry {
				return preview(cmd, "")
			}
			if cmd.Flags().Changed("confirm") && request.ConfirmWithin <= max(wait, 0) {
				return usagef("--confirm %s: must be positive and longer than --wait, for example 2m", request.ConfirmWithin)
			}
			return withReport(cmd, func(report *CommandReport) error { return reload(cmd, request, wait, report) })
		},
	})
	cmd.Flags().BoolVar(&dry, "dry-run", false, "only show what would move, or why it would be refused")
	cmd.Flags().BoolVar(&request.Force, "force", false, "reload even if a service would have no node left to serve it")
	addYesFlag(cmd, "removing a service, a VIP or a node")
	cmd.Flags().DurationVar(&wait, "wait", 0, "wait this long for every service to be announced as configured")
	cmd.Flags().DurationVar(&request.ConfirmWithin, "confirm", 0, "roll back unless rhid confirm follows within this time")
	return withOutputFlag(cmd)
}

func reload(cmd *cobra.Command, request control.ReloadRequest, wait time.Duration, report *CommandReport) error {
	c := client(cmd)
	out := cmd.OutOrStdout()
	before, err := c.Status(cmd.Context())
	if err != nil && hasYesFlag(cmd) {
		return confirmWhileStopped(defaultConfig, cmd.Flag("socket").Value.String(), err)
	} else if err != nil {
		return err
	}
	// Without a terminal the daemon refuses the removals itself, because it must remember that and raise the alarm.
	request.Yes = hasYesFlag(cmd)
	if before.Config.ConfirmRemovals && !request.Yes && atTerminal(cmd) {
		if request.Yes, err = askAboutRemovals(cmd, c); err != nil {
			return err
		}
	}
	began := time.Now()
	result, err := c.ReloadWith(cmd.Context(), request)
	if err != nil {
		return err
	}
	after, err := c.Status(cmd.Context())
	if err != nil {
		return err
	}
	same := ""
	if after.Config.Digest == before.Config.Digest {
		same = ", the same as before"
	}
	fmt.Fprintf(out, "%s is in force: configuration %s%s\n", after.Config.File, shortDigest(after.Config.Digest), same)
	if !result.RollbackAt.IsZero() {
		fmt.Fprintf(out, "rolls back at %s unless you run rhid confirm on this node\n", result.RollbackAt.Format(time.DateTime+" -07:00"))
	}
	for _, warning := range slices.Concat(result.Failing, result.Warnings) {
		cmd.PrintErrln("warning:", warning)
	}
	if wait == 0 {
		return nil
	}
	if len(result.Failing) > 0 {
		return errors.New("the new configuration fails its health checks: correct it before you reload other nodes")
	}
	w := waiter{client: c, before: &before, subject: "cluster"}
	verified, err := w.wait(cmd, wait, "not every service is announced as configured")
	if err == nil {
		report.Result = verified.String()
	}
	report.Outages = outagesSince(cmd, c, &before, began)
	return err
}

// confirmWhileStopped confirms the removals of a file for the next start, if cause means that its daemon is stopped. The
// result is an error all the same, because nothing has been reloaded.
func confirmWhileStopped(file, socket string, cause error) error {
	if !errors.Is(cause, fs.ErrNotExist) && !errors.Is(cause, syscall.ECONNREFUSED) {
		return cause
	}
	cfg, err := config.LoadAlone(file, hostName())
	if err != nil || cfg.Control.Socket != socket {
		return cause
	}
	if err := daemon.ConfirmNextStart(cfg); err != nil {
		return fmt.Errorf("%w\nthe file is not confirmed for the next start: %s", cause, err.Error())
	}
	return fmt.Errorf("%w\nnothing was reloaded, but the next start may carry out the removals of %s", cause, file)
}

func newConfirmCmd() *cobra.Command {
	return withSocketFlag(&cobra.Command{
		Use:   "confirm",
		Short: "Keep the configuration of rhid reload --confirm on this node",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := client(cmd).Confirm(cmd.Context())
			if err == nil {
				fmt.Fprintln(cmd.OutOrStdout(), "confirmed: the configuration stays in force")
			}
			return err
		},
	})
}
