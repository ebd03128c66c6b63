package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"rhid/internal/cli/clientprobe"
)

func newProbeCmd() *cobra.Command {
	var o clientprobe.Options
	cmd := withOutputFlag(&cobra.Command{
		Use:   "probe VIP:PORT",
		Short: "Measure outages and connection resets as a client sees them",
		Long: `Open short TCP connections to a VIP and hold others open. Print outages and lost
connections as they happen, then a summary. Needs no daemon, configuration or root.
Exits 0 if nothing failed, and 1 after an outage or a lost connection.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if o.Target, err = clientprobe.ParseTarget(args[0]); err != nil {
				return usageError{err}
			}
			if o.Send, err = clientprobe.Unescape(o.Send); err != nil {
				return usagef("--send: %w", err)
			}
			if o.Expect, err = clientprobe.Unescape(o.Expect); err != nil {
				return usagef("--expect: %w", err)
			}
			if err := o.Validate(); err != nil {
				return usageError{err}
			}
			return runProbe(cmd.Context(), newPage(cmd), &o)
		},
	})
	flags := cmd.Flags()
	flags.DurationVar(&o.For, "for", 0, "how long to probe (default: until Ctrl-C)")
	flags.DurationVar(&o.Interval, "interval", 100*time.Millisecond, "time between short connections")
	flags.DurationVar(&o.Timeout, "timeout", 900*time.Millisecond, "time to connect and get the first answer")
	flags.IntVar(&o.Held, "held", 4, "number of connections to hold open")
	flags.DurationVar(&o.HeldInterval, "held-interval", 0, "repeat --send on held connections this often (default: stay idle)")
	flags.DurationVar(&o.HeldTimeout, "held-timeout", 10*time.Second, "time without an answer after which a held connection is lost")
	flags.StringVar(&o.Send, "send", "", `request to send after connecting; accepts \r, \n and \xHH`)
	flags.StringVar(&o.Expect, "expect", "", "text that the answer must contain; same escapes as --send")
	flags.Bool("json", false, "same as -o json: one event on each line")
	return cmd
}

func runProbe(ctx context.Context, out page, o *clientprobe.Options) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C does not wait for the summary
	var err error
	summary := clientprobe.Run(ctx, o, func(e clientprobe.ProbeEvent) {
		switch {
		case err != nil: // an earlier write has failed
		case out.json:
			err = json.NewEncoder(out).Encode(e)
		default:
			_, err = fmt.Fprintln(out, e)
		}
		if err != nil {
			stop()
		}
	})
	if err != nil {
		return fmt.Errorf("writing the results: %w", err)
	}
	if !summary.OK() {
		return &exitError{exitNo, nil}
	}
	return nil
}
