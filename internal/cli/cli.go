// Package cli holds the commands of rhid: their flags, output and exit statuses.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"rhid/internal/api/control"
	"rhid/internal/config"
)

// Exit statuses of every command.
const (
	exitNo          = 1 // no, or failed
	exitUsage       = 2 // wrong usage or configuration
	exitUnreachable = 3 // the daemon, or that of another node that was asked for, does not answer
)

// exitError carries the exit status a command wants to end with, where that is not
// what its error means anyway. A nil err ends silently: the command has printed what
// there was to say.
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

// usageError is of a wrong command line, below which the right one is shown.
type usageError struct{ error }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// Run executes a command line and returns its exit status.
func Run(build Build, args []string, stdout, stderr io.Writer) int {
	out, errs := newScreen(stdout, args...), newScreen(stderr, args...)
	defer out.end()  //nolint:errcheck // the output is gone
	defer errs.end() //nolint:errcheck // as above
	stdout, stderr = out, errs
	root := newRootCmd(build)
	acceptDays(root)
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	understood := false
	root.PersistentPreRun = func(*cobra.Command, []string) { understood = true }
	cmd, err := root.ExecuteContextC(context.Background())
	if err == nil {
		return 0
	}
	if !understood || errors.As(err, new(usageError)) {
		fmt.Fprintf(stderr, "rhid: %v\nusage: %s\n", err, cmd.UseLine())
		return exitUsage
	}
	var bad config.Errors
	if errors.As(err, &bad) { // each begins with its place, for editors
		fmt.Fprintln(stderr, bad)
		return exitUsage
	}
	ee := &exitError{exitNo, err}
	switch {
	case errors.As(err, &ee):
	case errors.Is(err, config.ErrUnreadable):
		ee.code = exitUsage
	case errors.Is(err, control.ErrUnreachable), errors.Is(err, control.ErrAway):
		ee.code = exitUnreachable
	}
	if ee.err != nil {
		fmt.Fprintln(stderr, "rhid:", ee.err)
	}
	return ee.code
}
