package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"rhid/internal/cli/demo"
)

func newDemoCmd() *cobra.Command {
	var opts demo.Options
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Watch five failovers as a client sees them; needs no root and no router",
		Long: `Run four nodes in two sites, a router and a branch's client, in network namespaces
of the demo's own. A server dies, a node dies, a firewall drops the clients, an
operator drains a node, and a site is lost. The demo prints what the client has
measured in each scene, and compares that with rhid's availability report.

It takes about a minute, needs no other program, and leaves nothing behind.
The exit status is 1 if a scene does not end as it should.

If the system forbids unprivileged user namespaces, the demo runs on loopback,
without the firewall's scene. --verbose then says what the kernel has refused.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := demoContext(cmd)
			defer stop()
			opts.Keep = opts.Keep || opts.Web
			switch err := demo.Run(ctx, opts, cmd.OutOrStdout()); {
			case errors.Is(err, syscall.EPIPE):
				return &exitError{code: exitNo}
			case err != nil && ctx.Err() != nil:
				return errors.New("interrupted")
			default:
				return err
			}
		},
	}
	addDemoFlags(cmd, &opts)
	return cmd
}

func addDemoFlags(cmd *cobra.Command, opts *demo.Options) {
	cmd.Flags().BoolVar(&opts.Keep, "keep", false, "repeat the scenes slowly, until Ctrl-C")
	cmd.Flags().BoolVar(&opts.Verbose, "verbose", false, "also print every route change at the router")
	cmd.Flags().BoolVar(&opts.Web, "web", false, "serve the status page on loopback, and go on until Ctrl-C")
}

// demoContext ends when the user interrupts the demo. Until stop is called, a write to a closed pipe returns an error
// instead of ending the process before it has cleaned up.
func demoContext(cmd *cobra.Command) (ctx context.Context, stop func()) {
	brokenPipe := make(chan os.Signal, 1)
	signal.Notify(brokenPipe, syscall.SIGPIPE)
	ctx, cancel := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	return ctx, func() {
		cancel()
		signal.Stop(brokenPipe)
	}
}

// newDemoStageCmd is the process that rhid demo starts in its namespaces. rhid demo reads its error and its exit status.
func newDemoStageCmd() *cobra.Command {
	var opts demo.Options
	var loopbackDir string
	cmd := &cobra.Command{
		Use:    demo.StageCommand,
		Short:  "Play the scenes of rhid demo",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := demoContext(cmd)
			defer stop()
			err := demo.RunStage(ctx, opts, loopbackDir, cmd.InOrStdin(), cmd.OutOrStdout())
			if err == nil {
				return nil
			}
			fmt.Fprintln(cmd.ErrOrStderr(), err)
			if errors.Is(err, demo.ErrNoNetwork) {
				return &exitError{code: demo.ExitNoNetwork}
			}
			return &exitError{code: exitNo}
		},
	}
	addDemoFlags(cmd, &opts)
	cmd.Flags().StringVar(&loopbackDir, "loopback", "", "run on loopback, with the files in this new directory")
	return cmd
}

func newDemoServerCmd() *cobra.Command {
	return &cobra.Command{
		Use:    demo.ServerCommand + " ADDRESS NAME",
		Short:  "Answer the client of rhid demo",
		Hidden: true,
		Args:   cobra.ExactArgs(2),
		RunE:   func(_ *cobra.Command, args []string) error { return demo.Serve(args[0], args[1]) },
	}
}
