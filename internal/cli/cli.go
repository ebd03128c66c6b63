// Package cli holds the commands of rhid: their flags, output and exit statuses.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
)

// Exit statuses of every command.
const (
	exitNo          = 1 // a negative answer, or a failure
	exitUsage       = 2 // wrong usage or configuration
	exitUnreachable = 3 // the daemon, or the requested peer, does not answer
)

// exitError overrides the exit status that an error would imply. With a nil err nothing is printed, because the command
// has already written its output.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return fmt.Sprintf("exit status %d", e.code)
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// usageError reports an invalid command line. It is printed with the usage line.
type usageError struct{ error }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// Run executes a command line and returns its exit status.
func Run(build Build, args []string, stdout, stderr io.Writer) int {
	out := newScreen(stdout, args...)
	errs := newScreen(stderr, args...)
	defer out.flush()  //nolint:errcheck // there is nowhere to report a failed write
	defer errs.flush() //nolint:errcheck // there is nowhere to report a failed write
	stdout = out
	stderr = errs
	root := newRootCmd(build)
	acceptDays(root)
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	parsed := false
	root.PersistentPreRun = func(*cobra.Command, []string) { parsed = true }
	cmd, err := root.ExecuteContextC(context.Background())
	if err == nil {
		return 0
	}
	if !parsed || errors.As(err, new(usageError)) {
		if asksForNagios(cmd, args) {
			return unknownResult(err).write(stdout)
		}
		fmt.Fprintf(stderr, "rhid: %v\nusage: %s\n", err, cmd.UseLine())
		return exitUsage
	}
	if bad, ok := errors.AsType[config.Errors](err); ok { // each line starts with its position, for editors
		fmt.Fprintln(stderr, bad)
		return exitUsage
	}
	ee := &exitError{exitNo, err}
	switch {
	case errors.As(err, &ee): // the error has its own exit status
	case errors.Is(err, config.ErrUnreadable):
		ee.code = exitUsage
	case errors.Is(err, controlhttp.ErrUnreachable), errors.Is(err, control.ErrAway):
		ee.code = exitUnreachable
	}
	if ee.err != nil {
		fmt.Fprintln(stderr, "rhid:", ee.err)
	}
	return ee.code
}
