//go:build integration

package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"rhid/internal/test/lab"
)

// command returns "rhid ARGS" for the control socket of node at.
func (f *fleet) command(at, args string) *exec.Cmd {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*limit)
	f.t.Cleanup(cancel)
	return exec.CommandContext(ctx, lab.BuildRhid(f.t, false), append(strings.Fields(args), "--socket", filepath.Join(f.dir, at+".s"))...)
}

// runCommand returns a command's exit status and output.
func (f *fleet) runCommand(at, args string) (int, string) {
	f.t.Helper()
	out, err := f.command(at, args).CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		f.t.Fatalf("rhid %s: %v", args, err)
	}
	if exit != nil {
		return exit.ExitCode(), string(out)
	}
	return 0, string(out)
}

// wantOutput runs a command, and checks its exit status and output.
func (f *fleet) wantOutput(at, args string, status int, output ...string) {
	f.t.Helper()
	got, text := f.runCommand(at, args)
	for _, want := range output {
		if got != status || !strings.Contains(text, want) {
			f.t.Fatalf("rhid %s at %s: exit status %d, want %d and %q:\n%s", args, at, got, status, want, text)
		}
	}
}

// With --wait, a command succeeds only once the routers show the change. After the timeout it exits 1 with the reason.
func TestWaitFlag(t *testing.T) {
	srv := listen(t, "")
	f := newFleet(t, sharing(srv.Addr().String()), "a1", "a2", "b1")
	f.start(f.names...)
	f.holders("a1")
	// A node that was just started or undrained may be in its hold-down, during which another node serves.
	for _, s := range []struct{ at, args, output, holder string }{
		{"b1", "switch s --to a2 --wait 2m", "s: announced by a2", "a2"},
		{"a1", "switch s --auto --wait 2m", "s: announced by a1", "a1"},
		{"a1", "drain node:a1 --wait 2m", "node:a1: safe to stop\ns: announced by ", "a2"},
		{"a2", "undrain node:a1 --wait 2m", "s: announced by a1", "a1"},
	} {
		f.wantOutput(s.at, s.args, 0, s.output)
		f.holders(s.holder)
	}
	f.edit("order: [a1, a2, b1]", "order: [b1, a2, a1]")
	f.wantOutput("a1", "reload", 0, "is in force")
	f.wantOutput("a2", "reload", 0, "is in force")
	f.wantOutput("b1", "reload --wait 2m", 0, "is in force")
	f.holders("b1")

	f.nodes["a2"].kill()
	f.wantOutput("a1", "switch s --to a2 --wait 2s", 1, "in force: pin service:s to a2", "service:s: not done after 2s:\n  s: ")
	f.wantOutput("a1", "switch s --auto --wait 2m", 0, "s: announced by ")
	f.wantOutput("a1", "drain site:a --wait 2m", 0, "site:a: safe to stop")
	f.wantOutput("a1", "drain node:b1 --wait 2s", 1, "node:b1: not safe to stop after 2s:\n  b1 still announces s")

	waiting := f.command("a1", "drain node:b1 --wait 1h")
	stdout, err := waiting.StdoutPipe()
	if err == nil {
		err = waiting.Start()
	}
	if err == nil {
		_, err = stdout.Read(make([]byte, 1)) // the drain is in force and the command is waiting
	}
	if err == nil {
		err = waiting.Process.Signal(os.Interrupt)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := waiting.Wait(); err == nil {
		t.Error("an interrupted command ends as if it were done")
	}
	f.wantOutput("a1", "undrain node:b1", 0, "cleared: drain node:b1")
}

// terminal starts cmd on a new pseudo-terminal and returns the master side.
func terminal(t *testing.T, cmd *exec.Cmd) *os.File {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { master.Close() }) //nolint:errcheck,gosec // read already
	if err := unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer tty.Close() //nolint:errcheck // the command has it
	cmd.Stdin = tty
	cmd.Stdout = tty
	cmd.Stderr = tty
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return master
}

// `status --watch` shows changes, including a daemon restart, until Ctrl-C. It uses colour unless that is turned off.
func TestWatchingOnATerminal(t *testing.T) {
	srv := listen(t, "")
	f := newFleet(t, sharing(srv.Addr().String()), "a1", "a2")
	f.edit("order: [a1, a2, b1]", "order: [a1, a2]")
	f.start(f.names...)
	f.holders("a1")
	for _, env := range []string{"NO_COLOR=1", "NO_COLOR="} {
		cmd := f.command("a1", "status --watch")
		cmd.Env = append(os.Environ(), "TERM=xterm", env)
		tty := terminal(t, cmd)
		seen := ""
		until := func(text string) {
			t.Helper()
			seen = ""
			for b := make([]byte, 4096); !strings.Contains(seen, text); {
				n, err := tty.Read(b)
				if err != nil {
					t.Fatalf("%s: no %q on the screen (%v):\n%s", env, text, err, seen)
				}
				seen += string(b[:n])
			}
		}
		until("a1: the service is")
		f.wantOutput("a2", "drain node:a1", 0, "in force")
		until("drain node:a1")
		f.wantOutput("a2", "undrain node:a1", 0, "cleared")
		f.nodes["a1"].kill()
		until("rhid: ")
		f.start("a1")
		until("a1: the service is")
		until("SERVICE")
		if coloured := strings.Contains(seen, "\x1b[1mSERVICE"); coloured != (env == "NO_COLOR=") {
			t.Errorf("%s: %q", env, seen)
		}
		if _, err := tty.WriteString("\x03"); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); err == nil {
			t.Error("ended by itself")
		}
	}
}
