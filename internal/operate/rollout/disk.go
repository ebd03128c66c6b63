package rollout

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"rhid/internal/sys/state"
)

const (
	// maxFileBytes is the size of the largest DNS client file that a daemon accepts.
	maxFileBytes = 256 << 20
	// maxLinks is the kernel's limit of symbolic links in one path.
	maxLinks = 40
)

var errLink = errors.New("is a symbolic link in a directory that the daemon can write, and a rollout follows none there; " +
	"find out who made it, and replace it with the file")

// disk is the agent's access to a node's files. The agent is root, and the daemon is not: if the agent followed
// a link that the daemon has made, a compromised daemon could read and write every file of the host.
// Links elsewhere are the operator's, and are followed.
type disk struct {
	daemonDirs []string // in addition to those that the user rhid can write
}

// belongsToDaemon reports whether the daemon may have made the entries of a directory.
func (d disk) belongsToDaemon(dir fs.FileInfo, daemon *state.Owner) bool {
	mode := dir.Mode()
	owner := ownerOf(dir)
	writableByAll := mode&0o002 != 0 && mode&fs.ModeSticky == 0
	writableByDaemon := daemon != nil && (owner.UID == daemon.UID || (owner.GID == daemon.GID && mode&0o020 != 0))
	return writableByAll || writableByDaemon || slices.ContainsFunc(d.daemonDirs, func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && os.SameFile(info, dir)
	})
}

// open returns a directory and the name of path within it, which need not exist. The directory is the first
// on the way that belongs to the daemon, so that a link which appears after the check cannot lead out of it.
func (d disk) open(path string) (root *os.Root, name string, err error) {
	dir, name, err := d.followOperatorLinks(path)
	if err != nil {
		return nil, "", err
	}
	if root, err = os.OpenRoot(dir); err != nil {
		return nil, "", err
	}
	for part := name; part != "." && part != "/"; part = filepath.Dir(part) {
		if info, err := root.Lstat(part); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			return nil, "", errors.Join(fmt.Errorf("%s %w", filepath.Join(dir, part), errLink), root.Close())
		}
	}
	return root, name, nil
}

// followOperatorLinks walks down a path until it ends, is missing, or enters a directory of the daemon.
func (d disk) followOperatorLinks(path string) (dir, rest string, err error) {
	if rest, err = filepath.Abs(path); err != nil {
		return "", "", err
	}
	dir = "/"
	daemon := daemonOwner()
	for links := 0; links <= maxLinks; {
		rest = strings.TrimLeft(rest, "/")
		first, below, _ := strings.Cut(rest, "/")
		next := filepath.Join(dir, first)
		info, err := os.Lstat(next)
		switch {
		case err == nil && info.Mode()&fs.ModeSymlink != 0:
			target, err := os.Readlink(next)
			if err != nil {
				return "", "", err
			}
			if !filepath.IsAbs(target) {
				target = filepath.Join(dir, target)
			}
			dir = "/"
			rest = filepath.Join(target, below)
			links++
		case err != nil, below == "", !info.IsDir():
			return dir, rest, nil
		case d.belongsToDaemon(info, daemon):
			return next, below, nil
		default:
			dir = next
			rest = below
		}
	}
	return "", "", &fs.PathError{Op: "open", Path: path, Err: syscall.ELOOP}
}

// refuseLinks returns an error if a path leads through a link that the daemon may have made. It guards the paths that
// other code opens without disk.
func (d disk) refuseLinks(paths ...string) error {
	for _, path := range paths {
		root, _, err := d.open(path)
		if errors.Is(err, errLink) {
			return err
		} else if err == nil {
			root.Close()
		}
	}
	return nil
}

// read returns a regular file. It does not block on a pipe.
func (d disk) read(path string) ([]byte, fs.FileInfo, error) {
	root, name, err := d.open(path)
	if err != nil {
		return nil, nil, err
	}
	defer root.Close()
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOCTTY, 0)
	if err != nil {
		return nil, nil, fmt.Errorf("reading %s: %w", path, err)
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return nil, nil, err
	case !info.Mode().IsRegular():
		return nil, nil, fmt.Errorf("%s is not a regular file", path)
	case info.Size() > maxFileBytes:
		return nil, nil, fmt.Errorf("%s is larger than %d MiB", path, maxFileBytes>>20)
	}
	content, err := io.ReadAll(io.LimitReader(f, maxFileBytes))
	return content, info, err
}

// remove deletes the file that put would write: it follows the operator's links.
func (d disk) remove(path string) error {
	root, name, err := d.open(path)
	if err != nil {
		return err
	}
	defer root.Close()
	if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("removing %s: %w", path, err)
	}
	return nil
}

// inParent calls do with the name of path in its directory, without following the last part of the path.
func (d disk) inParent(path string, do func(root *os.Root, name string) error) error {
	root, dir, err := d.open(filepath.Dir(path))
	if err != nil {
		return err
	}
	defer root.Close()
	return do(root, filepath.Join(dir, filepath.Base(path)))
}

// unlink deletes a name. If that is a symbolic link, its target stays, because something else may use it.
func (d disk) unlink(path string) error {
	if err := d.inParent(path, (*os.Root).Remove); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("removing %s: %w", path, err)
	}
	return nil
}

// linkTarget returns the target of an operator's symbolic link, or "" if path is no link.
func (d disk) linkTarget(path string) (target string, err error) {
	if err := d.refuseLinks(path); err != nil {
		return "", err
	}
	target, err = os.Readlink(path)
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return target, err
}

func (d disk) link(path, target string) error {
	return d.inParent(path, func(root *os.Root, name string) error { return root.Symlink(target, name) })
}

// put replaces a file atomically, and keeps its owner, its mode and the operator's links to it.
// A new file is readable by the daemon's user.
func (d disk) put(f file) error {
	root, name, err := d.open(f.Path)
	if err != nil {
		return err
	}
	defer root.Close()
	mode := fs.FileMode(0o640)
	owner := daemonOwner()
	if f.ownMode != 0 {
		mode = f.ownMode
		owner = nil
	} else if f.Private {
		mode = 0o600
	} else if owner != nil {
		owner.UID = 0
	}
	if info, err := root.Lstat(name); err == nil && info.Mode().IsRegular() {
		mode = info.Mode().Perm()
		owner = new(ownerOf(info))
	}
	if err = root.MkdirAll(filepath.Dir(name), 0o755); err == nil {
		err = state.ReplaceFileIn(root, name, f.Content, mode, owner)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", f.Path, err)
	}
	return nil
}

// hideFromOthers leaves a file readable only by its owner and by the daemon's group.
func (d disk) hideFromOthers(path string) error {
	root, name, err := d.open(path)
	if err != nil {
		return err
	}
	defer root.Close()
	if owner := daemonOwner(); owner != nil && os.Geteuid() == 0 {
		err = root.Chown(name, -1, owner.GID)
	}
	if err == nil {
		err = root.Chmod(name, 0o640)
	}
	if err != nil {
		return fmt.Errorf("making %s private, because it has a secret: %w", path, err)
	}
	return nil
}

// makePrivateDir creates a directory for the agent's own state, and refuses one that another user could change.
func makePrivateDir(path string) error {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	info, err := os.Lstat(path)
	if err == nil && (!info.IsDir() || !isPrivate(info)) {
		err = fmt.Errorf("%s must be a directory that only root can write, and no link; examine it, and move it away", path)
	}
	return err
}

// isPrivate reports whether only the agent's user can write a file.
func isPrivate(info fs.FileInfo) bool {
	return ownerOf(info).UID == os.Geteuid() && info.Mode().Perm()&0o022 == 0
}

func ownerOf(info fs.FileInfo) state.Owner {
	stat := info.Sys().(*syscall.Stat_t) //nolint:errcheck,forcetypeassert // it has this type on Linux
	return state.Owner{UID: int(stat.Uid), GID: int(stat.Gid)}
}

// daemonOwner returns the IDs of the user rhid, or nil if the host has no such user.
func daemonOwner() *state.Owner {
	account, err := user.Lookup("rhid")
	if err != nil {
		return nil
	}
	uid, _ := strconv.Atoi(account.Uid) //nolint:errcheck // it is a number on Linux
	gid, _ := strconv.Atoi(account.Gid) //nolint:errcheck // it is a number on Linux
	return &state.Owner{UID: uid, GID: gid}
}
