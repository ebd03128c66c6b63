// Package unixsocket opens the daemon's listening sockets and restricts who may connect.
package unixsocket

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// Listen opens the socket with mode 0660 and, unless empty, the group. It replaces only a stale socket, and
// creates a missing directory, as in a first run without systemd. Errors name the socket by its kind, such as
// "control".
func Listen(kind, path, group string) (net.Listener, error) {
	if err := os.Mkdir(filepath.Dir(path), 0o755); err != nil && !errors.Is(err, fs.ErrExist) { //nolint:gosec // for the group
		return nil, fmt.Errorf("%s socket %s: making its directory: %w", kind, path, err)
	}
	if err := clearStale(kind, path); err != nil {
		return nil, err
	}
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, fmt.Errorf("opening the %s socket: %w", kind, err)
	}
	if err := protect(kind, path, group); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func clearStale(kind, path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("looking for a stale %s socket: %w", kind, err)
	case info.Mode().Type() != fs.ModeSocket:
		return fmt.Errorf("%s socket %s: the path exists and is not a socket (%s); move it away, or use another path",
			kind, path, info.Mode())
	}
	c, err := net.DialTimeout("unix", path, time.Second)
	switch {
	case err == nil:
		return errors.Join(fmt.Errorf("%s socket %s: another rhid answers on it", kind, path), c.Close())
	case !errors.Is(err, unix.ECONNREFUSED):
		return fmt.Errorf("%s socket %s: cannot tell whether another rhid has it: %w", kind, path, err)
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("removing the stale %s socket: %w", kind, err)
	}
	return nil
}

func protect(kind, path, group string) error {
	if err := os.Chmod(path, 0o660); err != nil { //nolint:gosec // the group may talk to the daemon
		return fmt.Errorf("setting the mode of the %s socket: %w", kind, err)
	}
	if group == "" {
		return nil
	}
	g, err := user.LookupGroup(group)
	if err != nil {
		return fmt.Errorf("%s.group: %w", kind, err)
	}
	gid, err := strconv.ParseUint(g.Gid, 10, 32)
	if err != nil {
		return fmt.Errorf("%s.group: id of %s: %w", kind, group, err)
	}
	err = unix.Setxattr(path, "system.posix_acl_access", groupOnly(uint32(gid)), 0)
	if errors.Is(err, unix.ENOTSUP) {
		err = os.Chown(path, -1, int(gid))
	}
	if err != nil {
		return fmt.Errorf("giving the %s socket to group %s: %w", kind, group, err)
	}
	return nil
}

// groupOnly returns an ACL (acl(5)) for the owner and one group. Unlike chown, it needs neither a privilege that the
// systemd unit drops nor membership of the group.
func groupOnly(gid uint32) []byte {
	const (
		version                              = 2
		rw                                   = 6
		owner, ownGroup, group, mask, others = 0x01, 0x04, 0x08, 0x10, 0x20
		noID                                 = ^uint32(0)
	)
	b := binary.LittleEndian.AppendUint32(nil, version)
	for _, e := range []struct {
		tag, perm uint16
		id        uint32
	}{{owner, rw, noID}, {ownGroup, 0, noID}, {group, rw, gid}, {mask, rw, noID}, {others, 0, noID}} {
		b = binary.LittleEndian.AppendUint16(b, e.tag)
		b = binary.LittleEndian.AppendUint16(b, e.perm)
		b = binary.LittleEndian.AppendUint32(b, e.id)
	}
	return b
}
