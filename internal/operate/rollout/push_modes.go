package rollout

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// This file keeps a pushed file as private as the operator's own, because HAProxy's configuration may have passwords.

const (
	publicMode  fs.FileMode = 0o644
	privateMode fs.FileMode = 0o600
)

// fileModes has the permissions of the operator's files, by their names. A return to a revision has none.
type fileModes map[string]fs.FileMode

func readModes(dir string, files fileSet) fileModes {
	modes := fileModes{}
	for _, f := range files {
		modes[f.Path] = privateMode
		if info, err := os.Stat(filepath.Join(dir, f.Path)); err == nil && info.Mode()&0o004 != 0 {
			modes[f.Path] = publicMode
		}
	}
	return modes
}

func (m fileModes) of(name string, otherwise fs.FileMode) fs.FileMode {
	if mode, isKnown := m[name]; isKnown {
		return mode
	}
	return otherwise
}

// writeOwn installs a file that is not the daemon's. A new one gets the mode. An existing one keeps its owner and its mode,
// except that a private file is first closed to other users.
func (n *installation) writeOwn(path string, content []byte, mode fs.FileMode) error {
	if mode == privateMode {
		if err := n.disk.closeToOthers(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return n.write(file{Path: path, Content: content, ownMode: mode})
}

// closeToOthers leaves the group's permissions, which somebody may have set for the program that reads the file.
func (d disk) closeToOthers(path string) error {
	root, name, err := d.open(path)
	if err != nil {
		return err
	}
	defer root.Close()
	info, err := root.Stat(name)
	if err != nil || info.Mode()&0o007 == 0 {
		return err
	}
	return root.Chmod(name, info.Mode().Perm()&^0o007)
}
