package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"rhid/internal/config"
	"rhid/internal/daemon"
)

// loadStartupConfig sets opts.Config and opts.Node from the file or, where that
// is broken, was never confirmed or has made a start fail, from the last good copy.
func loadStartupConfig(opts *daemon.Options, stderr io.Writer) error {
	fileErr := takeFailedStart()
	if fileErr == nil {
		fileErr = daemon.Contain(func() error { return loadConfigFile(opts) })
	}
	removed := errors.Is(fileErr, config.ErrUnreadable) && errors.Is(fileErr, fs.ErrNotExist)
	if opts.LastGoodDir == "" || removed { // a decommissioned node must not come back
		return fileErr
	}
	saved, err := daemon.ReadLastGood(opts.LastGoodDir)
	cause := fileErr
	if cause == nil {
		if err != nil || opts.Config.Written.Digest == saved.Digest {
			return nil //nolint:nilerr // the file is valid, and there is no other configuration
		}
		cause = distrustFile(opts, &saved, stderr)
		if cause == nil {
			return nil
		}
	}
	if err == nil {
		err = daemon.Contain(func() error { return useLastGood(opts, &saved, cause) })
	}
	if err != nil {
		fmt.Fprintln(stderr, "rhid: no usable last good configuration:", err)
		return fileErr
	}
	return nil
}

// distrustFile returns why a valid file that differs from the last good copy must not be used, or nil.
func distrustFile(opts *daemon.Options, saved *daemon.LastGood, stderr io.Writer) error {
	if err := daemon.Contain(func() error { return saved.Guard(opts.Config) }); err != nil {
		return err
	}
	if err := earlierCrash(opts, saved); err != nil {
		return err
	}
	if err := recordCrashes(opts, saved); err != nil {
		fmt.Fprintln(stderr, "rhid: a crash of this start would not lead to the last good configuration:", err)
	}
	return nil
}

// failedStartEnv carries the error of a start from the file into the process that restartFromLastGood runs.
const failedStartEnv = "RHID_FAILED_START"

// takeFailedStart returns the error in failedStartEnv, or nil in a first attempt. It unsets the variable, so that
// the daemon's children do not inherit it.
func takeFailedStart() error {
	text := os.Getenv(failedStartEnv)
	if text == "" {
		return nil
	}
	return errors.Join(errors.New(text), os.Unsetenv(failedStartEnv))
}

// failedStartError is an error of the daemon before its first election.
type failedStartError struct{ error }

func (e failedStartError) Unwrap() error { return e.error }

// restartFromLastGood handles a valid file with which the daemon could not start, as when it names an address that the
// host lacks. It replaces the process, because a failed start may leave sockets and goroutines behind. It returns
// only if there is no other configuration to try.
func restartFromLastGood(opts daemon.Options, cause error) error {
	if opts.FileError != nil {
		return fmt.Errorf("%w\nthat was the last good configuration; the file was not used: %s", cause, opts.FileError.Error())
	}
	if opts.LastGoodDir == "" {
		return cause
	}
	saved, err := daemon.ReadLastGood(opts.LastGoodDir)
	if err != nil || saved.Text == config.Text(opts.Config) {
		return cause
	}
	if daemon.Contain(func() error { return useLastGood(&opts, &saved, cause) }) != nil {
		return cause
	}
	program, err := os.Executable() // /proc/self/exe would rename the process
	if err == nil {
		err = syscall.Exec(program, os.Args, append(os.Environ(), failedStartEnv+"="+cause.Error())) //nolint:gosec // this same program
	}
	return errors.Join(cause, fmt.Errorf("starting from the last good configuration: %w", err))
}

func loadConfigFile(opts *daemon.Options) (err error) {
	if opts.Config, err = config.Load(opts.File, cmp.Or(opts.Node, hostName())); err != nil {
		return err
	}
	opts.Node, err = ownNode(opts.Config, opts.Node)
	if err != nil {
		return err
	}
	if err := daemon.Preflight(opts.Config, opts.Node, false); err != nil {
		return &exitError{exitUsage, err}
	}
	return nil
}

func useLastGood(opts *daemon.Options, saved *daemon.LastGood, cause error) error {
	cfg, err := saved.Load()
	if err != nil {
		return err
	}
	node, err := ownNode(cfg, opts.Node)
	if err != nil {
		return err
	}
	if node != saved.Node { // as on a cloned disk
		return fmt.Errorf("the copy belongs to node %s, not to %s", saved.Node, node)
	}
	opts.Config = cfg
	opts.Node = node
	opts.FileError = cause
	return nil
}
