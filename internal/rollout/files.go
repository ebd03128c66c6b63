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
	existed bool
}

// write installs a file, and saves the content that it replaces. A file that already has the content is left alone.
func (n *installation) write(f file) error {
	old, _, err := n.disk.read(f.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		n.replaced = append(n.replaced, replacement{file: file{Path: f.Path}})
		return n.disk.put(f)
	case err != nil, bytes.Equal(old, f.Content):
		return err
	}
	if err := n.keep("previous", file{Path: f.Path, Content: old}); err != nil {
		return err
	}
	n.replaced = append(n.replaced, replacement{file: file{Path: f.Path, Content: old, Private: f.Private}, existed: true})
	return n.disk.put(f)
}

func (n *installation) remove(f file) error {
	if err := n.keep("previous", f); err != nil {
		return err
	}
	n.replaced = append(n.replaced, replacement{file: f, existed: true})
	return n.disk.remove(f.Path)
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
		if r.existed {
			err = errors.Join(err, n.disk.put(r.file))
		} else {
			err = errors.Join(err, n.disk.remove(r.Path))
		}
	}
	n.replaced = nil
	return err
}
