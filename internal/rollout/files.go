package rollout

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"rhid/internal/sys/state"
)

// installation changes files on a node, and can take that back.
type installation struct {
	archive  string // a directory for the replaced files
	replaced []replacement
}

type replacement struct {
	file
	existed bool
}

// write leaves a file that has the content already as it is.
func (n *installation) write(f file) error {
	old, err := os.ReadFile(f.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		n.replaced = append(n.replaced, replacement{file: file{Path: f.Path}})
		return put(f)
	case err != nil, bytes.Equal(old, f.Content):
		return err
	}
	if err := n.keep("previous", file{Path: f.Path, Content: old}); err != nil {
		return err
	}
	n.replaced = append(n.replaced, replacement{file{f.Path, old, f.Private}, true})
	return put(f)
}

func (n *installation) remove(f file) error {
	if err := n.keep("previous", f); err != nil {
		return err
	}
	n.replaced = append(n.replaced, replacement{f, true})
	return os.Remove(f.Path)
}

// keep saves a copy where no include pattern finds it.
func (n *installation) keep(kind string, f file) error {
	path := filepath.Join(n.archive, kind, f.Path)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return state.ReplaceFile(path, f.Content, 0o600, nil)
}

// undo goes on after an error.
func (n *installation) undo() (err error) {
	for _, r := range slices.Backward(n.replaced) {
		if r.existed {
			err = errors.Join(err, put(r.file))
		} else if failed := os.Remove(r.Path); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	n.replaced = nil
	return err
}

// put replaces a file atomically, and keeps its owner, its mode and any link to it. A new one is for the daemon's user to read.
func put(f file) error {
	path, mode, owner := f.Path, fs.FileMode(0o640), daemonOwner()
	if f.Private {
		mode = 0o600
	} else if owner != nil {
		owner.UID = 0
	}
	if info, err := os.Stat(path); err == nil {
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return err
		}
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			mode, owner = info.Mode().Perm(), &state.Owner{UID: int(stat.Uid), GID: int(stat.Gid)}
		}
	}
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err == nil {
		err = state.ReplaceFile(path, f.Content, mode, owner)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

// daemonOwner is nil on a host without the package's user.
func daemonOwner() *state.Owner {
	account, err := user.Lookup("rhid")
	if err != nil {
		return nil
	}
	uid, _ := strconv.Atoi(account.Uid) //nolint:errcheck // they are numbers on Linux
	gid, _ := strconv.Atoi(account.Gid) //nolint:errcheck // as above
	return &state.Owner{UID: uid, GID: gid}
}
