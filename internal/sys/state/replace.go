package state

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Owner is the user and group of a file.
type Owner struct{ UID, GID int }

// ReplaceFile writes a file atomically and syncs it: after a crash or a power loss it
// has either the old or the new content. A nil owner means the process's own.
func ReplaceFile(path string, content []byte, mode os.FileMode, owner *Owner) error {
	dir, err := os.OpenRoot(filepath.Dir(path))
	if err == nil {
		defer dir.Close()
		err = ReplaceFileIn(dir, filepath.Base(path), content, mode, owner)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, withoutPath(err))
	}
	return nil
}

// ReplaceFileIn is ReplaceFile for a name within a root, which no symbolic link can lead out of.
func ReplaceFileIn(root *os.Root, name string, content []byte, mode os.FileMode, owner *Owner) error {
	var random [8]byte
	rand.Read(random[:])
	number := strconv.FormatUint(binary.BigEndian.Uint64(random[:]), 10)
	temporary := filepath.Join(filepath.Dir(name), tempPrefix(name)+number)
	f, err := root.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return withoutPath(err)
	}
	err = writeAndSync(f, content, mode, owner)
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		err = root.Rename(temporary, name)
	}
	if err != nil {
		return errors.Join(withoutPath(err), root.Remove(temporary))
	}
	dir, err := root.OpenFile(filepath.Dir(name), os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func writeAndSync(f *os.File, content []byte, mode os.FileMode, owner *Owner) error {
	if _, err := f.Write(content); err != nil {
		return err
	}
	// The shipped systemd unit forbids chown, so call it only for another owner.
	if owner != nil && *owner != (Owner{os.Geteuid(), os.Getegid()}) {
		if err := f.Chown(owner.UID, owner.GID); err != nil {
			return err
		}
	}
	if err := f.Chmod(mode); err != nil {
		return err
	}
	return f.Sync()
}

// withoutPath drops the random name of the temporary file, which would change the text
// of the alarm at every retry.
func withoutPath(err error) error {
	if e, ok := errors.AsType[*os.PathError](err); ok {
		return os.NewSyscallError(e.Op, e.Err)
	}
	if e, ok := errors.AsType[*os.LinkError](err); ok {
		return os.NewSyscallError(e.Op, e.Err)
	}
	return err
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if errors.Is(err, os.ErrPermission) {
		return nil // a write-only directory cannot be synced
	}
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func tempPrefix(path string) string { return "." + filepath.Base(path) + "." }

// removeTempFiles deletes the temporary files of writes to path that a crash interrupted.
func removeTempFiles(path string) {
	dir := filepath.Dir(path)
	entries, _ := os.ReadDir(dir) // leftovers only waste space
	for _, e := range entries {
		if suffix, ok := strings.CutPrefix(e.Name(), tempPrefix(path)); ok && strings.Trim(suffix, "0123456789") == "" {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}
