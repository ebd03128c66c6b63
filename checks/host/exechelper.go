package host

import (
	"io"
	"os"
	"os/exec"
	"time"

	"golang.org/x/sys/unix"

	"rhid/internal/sys/vrf"
)

// hasWriter reports whether a process still has the other end of a pipe open.
func hasWriter(pipe *os.File) bool {
	open := true
	if raw, err := pipe.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { // fails only for a closed file
			fds := []unix.PollFd{{Fd: int32(fd)}} //nolint:gosec // a descriptor fits
			_, err := unix.Poll(fds, 0)
			open = err != nil || fds[0].Revents&unix.POLLHUP == 0
		})
	}
	return open
}

// discardUntilClosed reads the output of a script's background helper, which would otherwise block or
// die of SIGPIPE. It leaves that to cat if it can, because the helper may outlive this process.
func discardUntilClosed(pipe *os.File) {
	defer pipe.Close()
	cat := exec.Command("cat")
	cat.Stdin = pipe
	cat.Env = []string{}
	cat.Dir = "/"
	cat.SysProcAttr = &unix.SysProcAttr{Setsid: true}
	if startUnprivileged(cat, vrf.Name("")) == nil && cat.Wait() == nil {
		return
	}
	_ = pipe.SetReadDeadline(time.Time{}) // pipes support deadlines
	_, _ = io.Copy(io.Discard, pipe)      // an error also ends the output
}
