package probe

import (
	"context"
	"net"

	"golang.org/x/sys/unix"

	"rhid/checks/internal/procexit"
)

// This file finds the process whose exit ends HAProxy, for watch_exit.

// haproxyPID is that process, and the process that had opened the runtime socket when it was looked up.
type haproxyPID struct{ pid, socketOwner int }

// watchedPID returns the process that has opened the runtime socket. In master-worker mode that is the master, which outlasts a
// reload and exits when a worker crashes, or since HAProxy 3.1 the worker. A daemon's socket was opened by a parent that has
// exited, so the daemon is asked for its PID instead. The result is 0 if HAProxy does not say.
func (p *haproxyProbe) watchedPID(ctx context.Context) int {
	if p.watched.pid != 0 && p.watched.socketOwner == p.socketOwner && !p.failing {
		return p.watched.pid
	}
	process, err := p.readProcess(ctx)
	if err != nil {
		return p.watched.pid
	}
	p.watched = haproxyPID{pid: p.socketOwner, socketOwner: p.socketOwner}
	if !procexit.Runs(p.socketOwner) {
		p.watched.pid = int(process.pid) //nolint:gosec // It has at most 31 bits.
	}
	return p.watched.pid
}

// socketOwnerOf returns the PID of the process that listens at the other end of a Unix socket, or 0.
// The kernel translates it from a container's PID namespace.
func socketOwnerOf(conn net.Conn) (pid int) {
	unixConn, isUnix := conn.(*net.UnixConn)
	if !isUnix {
		return 0
	}
	raw, err := unixConn.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Control(func(fd uintptr) { // After an error, pid stays 0.
		if owner, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED); err == nil { //nolint:gosec // A descriptor fits.
			pid = int(owner.Pid)
		}
	})
	return pid
}
