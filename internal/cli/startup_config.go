package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"rhid/internal/config"
	"rhid/internal/daemon"
)

// loadStartupConfig sets opts.Config and opts.Node from the file or, where that
// is broken or was never confirmed, from the last good copy.
func loadStartupConfig(opts *daemon.Options, stderr io.Writer) error {
	fileErr := loadConfigFile(opts)
	removed := errors.Is(fileErr, config.ErrUnreadable) && errors.Is(fileErr, fs.ErrNotExist)
	if opts.LastGoodDir == "" || removed { // a decommissioned node must not come back
		return fileErr
	}
	saved, err := daemon.ReadLastGood(opts.LastGoodDir)
	cause := fileErr
	if cause == nil {
		if digest := opts.Config.Written.Digest; digest != saved.Unconfirmed || digest == saved.Digest {
			return nil
		}
		cause = errors.New("the file was refused for its removals, or loaded with --confirm and never confirmed")
	}
	if err == nil {
		err = useLastGood(opts, &saved, cause)
	}
	if err != nil {
		fmt.Fprintln(stderr, "rhid: no usable last good configuration:", err)
		return fileErr
	}
	return nil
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
	opts.Config, opts.Node, opts.FileError = cfg, node, cause
	return nil
}
