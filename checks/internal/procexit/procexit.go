// Package procexit reports the exit of any process as an event. It uses a pidfd, which needs Linux 5.3 and no privilege,
// and costs nothing while the process runs.
package procexit

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// ErrExited means that the process has exited already, although its parent may not have collected it yet.
var ErrExited = errors.New("the process has exited")

// Watch calls exited on another goroutine when a process exits. stop ends the watch, but does not wait for a call that has begun.
func Watch(pid int, exited func()) (stop func(), err error) {
	file, err := open(pid)
	if err != nil {
		return nil, err
	}
	stop = func() { _ = file.Close() } // Nothing was written, so nothing is lost.
	conn, err := file.SyscallConn()
	if err != nil {
		stop()
		return nil, fmt.Errorf("watching process %d: %w", pid, err)
	}
	go func() {
		defer stop()
		if conn.Read(func(fd uintptr) bool { return hasExited(int(fd)) }) == nil { //nolint:gosec // A descriptor fits an int.
			exited()
		}
	}()
	return stop, nil
}

func open(pid int) (*os.File, error) {
	fd, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) {
		return nil, ErrExited
	}
	if err != nil {
		return nil, fmt.Errorf("the system call pidfd_open, which needs Linux 5.3, has failed: %w", err)
	}
	if hasExited(fd) {
		err = ErrExited
	} else {
		err = unix.SetNonblock(fd, true) // The runtime then waits for the descriptor without a thread.
	}
	if err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), "pidfd"), nil //nolint:gosec // A descriptor is not negative.
}

func hasExited(fd int) bool {
	for {
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0) //nolint:gosec // A descriptor fits an int32.
		if !errors.Is(err, unix.EINTR) {
			return ready > 0
		}
	}
}
