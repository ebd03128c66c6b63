package cli

import (
	"log/slog"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"rhid/internal/dns/feed"
	"rhid/internal/dns/server"
)

func newDNSCmd() *cobra.Command {
	var socket, level, format string
	cmd := &cobra.Command{
		Use:   "dns",
		Short: "Run the authoritative DNS server in the foreground",
		Long: `Run the authoritative DNS server in the foreground.

It reads no configuration file: the daemon sends it the listen addresses and the
answers. While the daemon is down, it gives the last answers for dns.stale_after
(10s by default). After that it answers SERVFAIL, so that resolvers ask another
name server. If no other is healthy, it goes on giving the last answers.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGINT, syscall.SIGTERM)
			defer stop()
			signal.Ignore(syscall.SIGHUP) // a reload signal sent to every rhid process must not end this one
			return withLogger(level, format, func(log *slog.Logger) error {
				lockMemory(ctx, log)
				server.Run(ctx, socket, log)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&socket, "socket", feed.DefaultSocket, "the daemon's dns.socket")
	cmd.Flags().StringVar(&level, "log-level", "info", "debug, info, warn or error")
	cmd.Flags().StringVar(&format, "log-format", "text", "text or json")
	return cmd
}
