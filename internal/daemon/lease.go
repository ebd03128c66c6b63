package daemon

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"rhid/announce/kernel"
	"rhid/internal/sys/async"
)

// newProgressCheck returns a function that reports whether both the event loop and the health checks have made
// progress since it last returned true. The function has state, so each caller needs its own.
func (d *Daemon) newProgressCheck() func() bool {
	var turns, beats uint64
	return func() bool {
		t := d.turns.Load()
		b := d.runner.Progress()
		if t == turns || b == beats {
			return false
		}
		turns = t
		beats = b
		return true
	}
}

// guardPause is the delay before a guard that has exited is restarted.
const guardPause = time.Second

// keepLease renews the lease, and supervises the process that acts when the lease expires.
func (d *Daemon) keepLease(ctx context.Context, s kernel.Settings) error {
	g, ctx := errgroup.WithContext(ctx)
	startGuard := func() {
		g.Go(func() error { d.keepGuard(ctx, s); return nil })
	}
	g.Go(func() error { return d.world.KeepLease(ctx, d.newProgressCheck(), startGuard) })
	return g.Wait()
}

func (d *Daemon) keepGuard(ctx context.Context, s kernel.Settings) {
	if len(d.opts.Guard) == 0 {
		return
	}
	argv := slices.Concat(d.opts.Guard, []string{
		"--protocol", strconv.Itoa(s.Protocol), "--label", s.Label, "--lease-timeout", s.LeaseTimeout.String(),
	})
	for ctx.Err() == nil {
		if err := runGuard(ctx, argv); ctx.Err() == nil {
			d.log.Error("the lease guard exited, restarting it", "error", err)
		}
		async.Sleep(ctx, guardPause)
	}
}

// runGuard runs one guard process. Its standard input closes when this process exits.
func runGuard(ctx context.Context, argv []string) error {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Args[0] = "rhid" // the name that ps shows
	// With a second processor, each wake-up of the guard would wake another thread to look for work.
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1")
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not reach the guard
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	defer in.Close()
	return cmd.Run()
}
