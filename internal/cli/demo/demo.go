// Package demo shows rhid at work on one machine, without root and without any other program. Four rhid daemons in two
// sites announce a VIP to a router, a script causes one fault after the other, and a client measures each outage.
//
// The demo has two processes of its own. Run is the one that the user starts. It starts the stage, which has the router,
// the client and the script, and whose children are the daemons and their servers. The stage runs in new user, mount,
// PID and network namespaces, or on loopback if the kernel forbids those. Whichever of the two ends first, the other cleans up.
package demo

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// The hidden commands by which the demo starts its own processes.
const (
	StageCommand  = "demo-stage"
	ServerCommand = "demo-server"
)

// ExitNoNetwork is the stage's exit status for ErrNoNetwork.
const ExitNoNetwork = 69

// ErrNoNetwork means that the kernel has refused a part of the demo's network.
var ErrNoNetwork = errors.New("the kernel refuses the demo a network of its own")

// Options are the settings of a demonstration.
type Options struct {
	Keep    bool // repeat the script until the context ends
	Web     bool // serve the status page on the host's loopback
	Verbose bool // also print every route change
}

// Run plays the script, and writes to out what happens. It returns an error if a scene does not have its expected effect,
// and returns only once every process and file of the demo is gone.
func Run(ctx context.Context, opts Options, out io.Writer) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	l := &launcher{opts: opts, out: cancellingWriter{out, cancel}}
	if opts.Web {
		var err error
		if l.page, err = listenForPage(); err != nil {
			return err
		}
		defer l.page.Close()
	}
	err := l.runInNamespaces(ctx)
	if errors.Is(err, ErrNoNetwork) && ctx.Err() == nil {
		fmt.Fprintln(l.out, "This system forbids the demo a network of its own, so it runs on loopback,\n"+
			"where it cannot show the firewall's black hole, a host that dies silently,\n"+
			"or the probes of the VIP that turn the status page green.")
		if opts.Verbose {
			fmt.Fprintf(l.out, "(%v)\n", err)
		}
		fmt.Fprintln(l.out)
		err = l.runOnLoopback(ctx)
	}
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// listenForPage opens the status page's socket. It stays in the host's network namespace when the stage inherits it.
func listenForPage() (*os.File, error) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, fmt.Errorf("opening a port for the status page: %w", err)
	}
	defer listener.Close()
	return listener.File()
}

// cancellingWriter ends the demo when nobody reads its output any more, as after `rhid demo | head`.
type cancellingWriter struct {
	w      io.Writer
	cancel context.CancelCauseFunc
}

func (c cancellingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	if err != nil {
		c.cancel(err)
	}
	return n, err
}

// launcher starts the stage, and waits for it.
type launcher struct {
	opts Options
	out  io.Writer
	page *os.File // the listening socket of the status page; nil without Options.Web
}

func (l *launcher) runInNamespaces(ctx context.Context) error {
	cmd := l.command()
	cmd.SysProcAttr.Cloneflags = unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET
	cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
	cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	return supervise(ctx, cmd, func() error {
		if err := cmd.Start(); err != nil {
			return fmt.Errorf("%w: creating namespaces: %w", ErrNoNetwork, err)
		}
		return nil
	})
}

func (l *launcher) runOnLoopback(ctx context.Context) error {
	dir := filepath.Join(os.TempDir(), "rhid-demo-"+rand.Text()[:10])
	cmd := l.command("--loopback", dir)
	err := supervise(ctx, cmd, func() error { return startWithoutNetworkRights(cmd) })
	return errors.Join(err, os.RemoveAll(dir)) // The stage has removed it, unless it was killed.
}

// command prepares the stage. It has its own process group, so that a signal to the user's job leaves it time to clean up.
func (l *launcher) command(args ...string) *exec.Cmd {
	cmd := ownCommand(StageCommand,
		fmt.Sprint("--keep=", l.opts.Keep), fmt.Sprint("--web=", l.opts.Web), fmt.Sprint("--verbose=", l.opts.Verbose))
	cmd.Args = append(cmd.Args, args...)
	cmd.Stdout = l.out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if l.page != nil {
		cmd.ExtraFiles = []*os.File{l.page}
	}
	return cmd
}

// supervise runs the stage until it ends, and returns its error. The stage ends when its standard input is closed,
// which the kernel also does if this process is killed.
func supervise(ctx context.Context, cmd *exec.Cmd, start func() error) error {
	var complaint bytes.Buffer
	cmd.Stderr = &complaint
	lifeline, err := cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("starting the demo: %w", err)
	}
	if err := start(); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { lifeline.Close() })()
	err = cmd.Wait()
	message := strings.TrimSpace(complaint.String())
	switch {
	case err == nil:
		return nil
	case cmd.ProcessState.ExitCode() == ExitNoNetwork:
		return noNetworkError(message)
	case message != "":
		return errors.New(message)
	}
	return fmt.Errorf("the demo's stage has ended: %w", err)
}

// noNetworkError is the stage's message for ErrNoNetwork.
type noNetworkError string

func (e noNetworkError) Error() string { return string(e) }
func (e noNetworkError) Unwrap() error { return ErrNoNetwork }

// startWithoutNetworkRights starts cmd with no capability but that to access files. On loopback the daemons share the
// host's network stack, and must not be able to change it even if root runs the demo.
func startWithoutNetworkRights(cmd *exec.Cmd) error {
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // Capabilities belong to a thread, and this one ends with the goroutine.
		err := dropCapabilities()
		if err == nil {
			err = cmd.Start()
		}
		started <- err
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("starting the demo on loopback: %w", err)
	}
	return nil
}

func dropCapabilities() error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var held, kept [2]unix.CapUserData
	if err := unix.Capget(&header, &held[0]); err != nil {
		return err
	}
	kept[0].Permitted = held[0].Permitted & (1 << unix.CAP_DAC_OVERRIDE)
	kept[0].Effective = kept[0].Permitted
	if held == kept {
		return nil
	}
	if err := unix.Capset(&header, &kept[0]); err != nil {
		return err
	}
	return unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) // Otherwise root would get them all back with the next program.
}

// ownCommand prepares another process of this program. The path works even if a mount hides the file, or a build replaces it.
func ownCommand(args ...string) *exec.Cmd {
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Args[0] = os.Args[0]
	return cmd
}
