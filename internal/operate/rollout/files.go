package rollout

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"rhid/internal/sys/state"
)

// installation changes files on a node, and can take that back.
type installation struct {
	disk     disk
	archive  string // a directory for the replaced files
	replaced []replacement
}

type replacement struct {
	file
	existed    bool
	linkTarget string // The file was a symbolic link, and has been removed.
}

// write installs a file, and saves the content that it replaces. A file that already has the content is left alone.
func (n *installation) write(f file) error {
	old, _, err := n.disk.read(f.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		n.replaced = append(n.replaced, replacement{Path: f.Path})
		return n.disk.put(f)
	case err != nil, bytes.Equal(old, f.Content):
		return err
	}
	if err := n.keep("previous", file{Path: f.Path, Content: old}); err != nil {
		return err
	}
	n.replaced = append(n.replaced, replacement{Path: f.Path, Content: old, Private: f.Private, existed: true})
	return n.disk.put(f)
}

// remove retires a file. Of a symbolic link, it removes only the link.
func (n *installation) remove(f file) error {
	target, err := n.disk.linkTarget(f.Path)
	if err != nil {
		return err
	}
	if err := n.keep("previous", f); err != nil {
		return err
	}
	if err := n.disk.unlink(f.Path); err != nil {
		return err
	}
	n.replaced = append(n.replaced, replacement{file: f, existed: true, linkTarget: target})
	return nil
}

// keep saves a copy of a file in the archive, where no include pattern finds it.
func (n *installation) keep(kind string, f file) error {
	if err := makePrivateDir(n.archive); err != nil {
		return err
	}
	path := filepath.Join(n.archive, kind, filepath.Join("/", f.Path))
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return state.ReplaceFile(path, f.Content, 0o600, nil)
}

// undo restores the replaced files from memory. It goes on after an error.
func (n *installation) undo() (err error) {
	for _, r := range slices.Backward(n.replaced) {
		switch {
		case r.linkTarget != "":
			err = errors.Join(err, n.disk.link(r.Path, r.linkTarget))
		case r.existed:
			err = errors.Join(err, n.disk.put(r.file))
		default:
			err = errors.Join(err, n.disk.remove(r.Path))
		}
	}
	n.replaced = nil
	return err
}
