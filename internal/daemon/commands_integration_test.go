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

// command is "rhid ARGS" as typed on a host.
func (f *fleet) command(at, args string) *exec.Cmd {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 2*limit)
	f.t.Cleanup(cancel)
	return exec.CommandContext(ctx, lab.BuildRhid(f.t, false), append(strings.Fields(args), "--socket", filepath.Join(f.dir, at+".s"))...)
}

// types runs a command to its end, and says its exit status and what it printed.
func (f *fleet) types(at, args string) (int, string) {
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

// answers runs a command whose status and sentences are known.
func (f *fleet) answers(at, args string, status int, says ...string) {
	f.t.Helper()
	got, text := f.types(at, args)
	for _, want := range says {
		if got != status || !strings.Contains(text, want) {
			f.t.Fatalf("rhid %s at %s: exit status %d, want %d and %q:\n%s", args, at, got, status, want, text)
		}
	}
}

// What --wait promises is so at the routers when the command ends; what does not come
// to be ends with 1 and the reason, after the time that was given.
func TestWaitingForWhatWasAsked(t *testing.T) {
	srv := listen(t, "")
	f := newFleet(t, sharing(srv.Addr().String()), "a1", "a2", "b1")
	f.start(f.names...)
	f.holders("a1")
	// Who was just started or drained may be on trial, and another host serves until that is over.
	for _, s := range []struct{ at, args, says, holder string }{
		{"b1", "switch s --to a2 --wait 2m", "s: announced by a2", "a2"},
		{"a1", "switch s --auto --wait 2m", "s: announced by a1", "a1"},
		{"a1", "drain node:a1 --wait 2m", "node:a1: safe to stop\ns: announced by ", "a2"},
		{"a2", "undrain node:a1 --wait 2m", "s: announced by a1", "a1"},
	} {
		f.answers(s.at, s.args, 0, s.says)
		f.holders(s.holder)
	}
	f.edit("order: [a1, a2, b1]", "order: [b1, a2, a1]")
	f.answers("a1", "reload", 0, "is in force")
	f.answers("a2", "reload", 0, "is in force")
	f.answers("b1", "reload --wait 2m", 0, "is in force")
	f.holders("b1")

	f.nodes["a2"].kill()
	f.answers("a1", "switch s --to a2 --wait 2s", 1, "in force: pin service:s to a2", "service:s: not done after 2s:\n  s: ")
	f.answers("a1", "switch s --auto --wait 2m", 0, "s: announced by ")
	f.answers("a1", "drain site:a --wait 2m", 0, "site:a: safe to stop")
	f.answers("a1", "drain node:b1 --wait 2s", 1, "node:b1: not safe to stop after 2s:\n  b1 still announces s")

	patient := f.command("a1", "drain node:b1 --wait 1h")
	said, err := patient.StdoutPipe()
	if err == nil {
		err = patient.Start()
	}
	if err == nil {
		_, err = said.Read(make([]byte, 1)) // it is in force, and the waiting begins
	}
	if err == nil {
		err = patient.Process.Signal(os.Interrupt)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := patient.Wait(); err == nil {
		t.Error("an interrupted command ends as if it were done")
	}
	f.answers("a1", "undrain node:b1", 0, "cleared: drain node:b1")
}

// terminal starts a command on a terminal of its own, which is returned.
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
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return master
}

// Whoever watches sees what changes, also that the daemon dies and comes back, until
// Ctrl-C; in colours where the environment allows them.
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
		until("a1: running")
		f.answers("a2", "drain node:a1", 0, "in force")
		until("drain node:a1")
		f.answers("a2", "undrain node:a1", 0, "cleared")
		f.nodes["a1"].kill()
		until("rhid: ")
		f.start("a1")
		until("a1: running")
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
