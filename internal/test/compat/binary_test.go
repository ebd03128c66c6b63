package compat

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// buildBinary uses the flags of `make build`, to share its build cache.
var buildBinary = sync.OnceValues(func() (string, error) {
	if recording() {
		return *recordBinary, nil
	}
	root := sourceDir()
	path := filepath.Join(root, "bin", "compat", "rhid")
	cmd := exec.Command("go", "build", "-C", root, "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", path, "./cmd/rhid")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building rhid: %w\n%s", err, out)
	}
	return path, trackSources(root)
})

// trackSources lists every source directory. The test cache does not see what a child
// process reads, and would otherwise repeat a pass after the product changed.
func trackSources(root string) error {
	return filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "bin") {
			return fs.SkipDir
		}
		return err
	})
}

func binary(t *testing.T) string {
	t.Helper()
	path, err := buildBinary()
	check(t, err)
	return path
}

type result struct {
	stdout, stderr string
	exitCode       int
}

// run runs rhid with the words of command as its arguments.
func run(t *testing.T, command string) result {
	t.Helper()
	path := binary(t)
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, path, strings.Fields(command)...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); !errors.As(err, new(*exec.ExitError)) {
		check(t, err)
	}
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// startProcess runs rhid in the background, at most until the test ends.
func startProcess(t *testing.T, stdout io.Writer, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(binary(t), args...)
	cmd.Stdout = stdout
	return startCommand(t, cmd)
}

func startCommand(t *testing.T, cmd *exec.Cmd) *exec.Cmd {
	t.Helper()
	cmd.Stderr = t.Output()
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(t, cmd.Start())
	t.Cleanup(func() { kill(cmd) })
	return cmd
}

func kill(cmd *exec.Cmd) {
	if cmd != nil && cmd.Process.Kill() == nil {
		_ = cmd.Wait() // reports the signal
	}
}

func mustRun(t *testing.T, command string) string {
	t.Helper()
	r := run(t, command)
	if r.exitCode != 0 {
		t.Fatalf("rhid %s: exit code %d\n%s%s", command, r.exitCode, r.stdout, r.stderr)
	}
	return r.stdout
}
