package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"rhid/announce/kernel"
	"rhid/checks/host"
	"rhid/internal/config"
	"rhid/internal/daemon"
	"rhid/internal/sys/async"
	"rhid/internal/sys/memlock"
	"rhid/internal/sys/owned"
)

func newRunCmd(version string) *cobra.Command {
	var file, node, level, format, lastGoodDir string
	var lastGood, shadow bool
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Run the daemon in the foreground",
		Long: `Run the daemon in the foreground.

SIGTERM and SIGINT drain, withdraw and exit, within stop.timeout; a second one
skips the drain. SIGHUP reloads the configuration atomically.

--shadow, or RHID_SHADOW=1 in the environment, runs checks, gossip and elections
beside another program and touches nothing. rhid status then compares the
elections with the node that really has each VIP.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := chooseShadow(cmd, &shadow); err != nil {
				return err
			}
			opts := daemon.Options{File: file, Node: node, Version: version, Shadow: shadow}
			if lastGood {
				opts.LastGoodDir = daemon.StateDir(lastGoodDir, shadow)
			} else if cmd.Flags().Changed("last-good-dir") {
				return usagef("--last-good-dir needs --last-good")
			}
			err := loadStartupConfig(&opts, cmd.ErrOrStderr())
			if err != nil {
				fmt.Fprint(cmd.ErrOrStderr(), daemon.PanicStack(err))
				return err
			}
			err = withLogger(cmp.Or(level, opts.Config.Log.Level), cmp.Or(format, opts.Config.Log.Format), func(log *slog.Logger) error {
				opts.Log = log
				lockMemory(cmd.Context(), log)
				return runDaemon(cmd.Context(), opts)
			})
			if _, ok := errors.AsType[failedStartError](err); ok {
				return restartFromLastGood(opts, err)
			}
			return err
		},
	}
	cmd.Flags().StringVarP(&file, "config", "c", defaultConfig, "configuration file")
	cmd.Flags().StringVar(&node, "node", "", "name of this node in the configuration; the host name by default")
	cmd.Flags().StringVar(&level, "log-level", "", "debug, info, warn or error; log.level by default")
	cmd.Flags().StringVar(&format, "log-format", "", "text or json; log.format by default")
	cmd.Flags().BoolVar(&lastGood, "last-good", false, "keep the last good configuration, and start from it if the file is broken")
	cmd.Flags().StringVar(&lastGoodDir, "last-good-dir", "/var/lib/rhid", "directory of the last good configuration")
	cmd.Flags().BoolVar(&shadow, "shadow", false, "decide and compare, but change nothing; $RHID_SHADOW by default")
	return cmd
}

// chooseShadow applies RHID_SHADOW unless the flag is given. Under systemd it also writes a marker file, because
// ExecStopPost cannot see the daemon's flags, and must not clean up after a daemon in shadow mode.
func chooseShadow(cmd *cobra.Command, shadow *bool) (err error) {
	if text := os.Getenv("RHID_SHADOW"); text != "" && !cmd.Flags().Changed("shadow") {
		if *shadow, err = strconv.ParseBool(text); err != nil {
			*shadow = true // a typo must not make the daemon announce routes
			err = usagef("RHID_SHADOW=%s: must be 1 or 0", text)
		}
	}
	if dir := os.Getenv("RUNTIME_DIRECTORY"); dir != "" && *shadow {
		dir, _, _ = strings.Cut(dir, ":")
		return cmp.Or(err, os.WriteFile(filepath.Join(dir, "shadow"), nil, 0o600))
	}
	return err
}

func hostName() string {
	name, _ := os.Hostname() //nolint:errcheck // an empty name matches no node
	return name
}

// ownNode returns the node given with --node, or else finds this host's in the configuration.
func ownNode(cfg *config.Config, given string) (string, error) {
	if given != "" {
		return given, nil
	}
	if len(cfg.Nodes) == 1 {
		return cfg.Nodes[0].Name, nil
	}
	node, err := cfg.FindNode(hostName())
	if err != nil {
		return "", usagef("%v; correct the host's name, or say which node this is with --node", err)
	}
	return node, nil
}

// lockMemory keeps a host that is short of memory from stalling this process. The process also works without that.
func lockMemory(ctx context.Context, log *slog.Logger) {
	if err := memlock.Lock(ctx); err != nil {
		log.Info("the memory is not locked; set LimitMEMLOCK=infinity, or grant CAP_IPC_LOCK", "reason", err)
	}
}

func runDaemon(ctx context.Context, opts daemon.Options) error {
	stop := make(chan struct{}, 2)
	reload := make(chan struct{}, 1)
	opts.Stop = stop
	opts.Reload = reload
	opts.Guard = []string{"/proc/self/exe", guardName}
	sigs := make(chan os.Signal, 8)
	signal.Notify(sigs, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	defer close(sigs) // after Stop, when nothing more is sent
	defer signal.Stop(sigs)
	go func() {
		for s := range sigs {
			if s == syscall.SIGHUP {
				async.Signal(reload)
			} else {
				async.Signal(stop)
			}
		}
	}()
	var d *daemon.Daemon
	err := daemon.Contain(func() (err error) {
		d, err = daemon.New(ctx, opts)
		return err
	})
	if err != nil {
		return failedStartError{err}
	}
	if err = d.Run(ctx); err != nil && !d.HasStarted() {
		return failedStartError{err}
	}
	return err
}

// guardName is the subcommand that the daemon starts as its lease guard.
const guardName = "lease-guard"

// newGuardCmd returns the command that removes the routes when its parent, the daemon, fails.
func newGuardCmd() *cobra.Command {
	var s kernel.Settings
	cmd := &cobra.Command{
		Use:    guardName,
		Short:  "Remove the announcement routes when the daemon no longer renews their lease",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			orphaned := make(chan struct{})
			go func() {
				defer close(orphaned)
				io.Copy(io.Discard, cmd.InOrStdin()) //nolint:errcheck // a read error also means that the daemon is gone
			}()
			return withLogger("info", "text", func(log *slog.Logger) error { return kernel.Guard(cmd.Context(), s, orphaned, log) })
		},
	}
	cmd.Flags().IntVar(&s.Protocol, "protocol", owned.DefaultProtocol, "rhid's protocol number in the kernel's tables")
	cmd.Flags().StringVar(&s.Label, "label", owned.DefaultLabel, "label of rhid's IPv4 addresses")
	cmd.Flags().DurationVar(&s.LeaseTimeout, "lease-timeout", 0, "how long a living daemon may go without a renewal, from 1.1s to 1.9s")
	return cmd
}

// newExecChecksCmd returns the command that rhid-exec.service runs.
func newExecChecksCmd() *cobra.Command {
	return &cobra.Command{
		Use:    "exec-checks",
		Short:  "Run the commands of exec checks for the daemon, on the socket that systemd passes",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			const firstFD = 3 // the first descriptor that systemd passes; see sd_listen_fds(3)
			if os.Getenv("LISTEN_FDS") != "1" {
				return &exitError{exitUsage, errors.New("systemd starts this, by rhid-exec.socket")}
			}
			l, err := net.FileListener(os.NewFile(firstFD, "rhid-exec.socket"))
			if err != nil {
				return err
			}
			return withLogger("info", "text", func(log *slog.Logger) error {
				lockMemory(cmd.Context(), log)
				return host.ServeExec(l)
			})
		},
	}
}
