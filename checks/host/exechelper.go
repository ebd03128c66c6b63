package host

import (
	"io"
	"os"
	"os/exec"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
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
	if startUnprivileged(cat, "") == nil && cat.Wait() == nil {
		return
	}
	_ = pipe.SetReadDeadline(time.Time{}) // pipes support deadlines
	_, _ = io.Copy(io.Discard, pipe)      // an error also ends the output
}

// wrapForOldServer returns a command line whose helpers survive the ServeExec of 0.3, which kills the
// command's process group and closes its output. timeout(1) gives the script another group, and kills
// that one when the time is up. The shell must not exec it: a session leader cannot change its group.
func wrapForOldServer(argv []string, within time.Duration) []string {
	seconds := strconv.FormatFloat(max(within, time.Millisecond).Seconds(), 'f', 3, 64) // zero would be no limit
	return append([]string{"/bin/sh", "-c", `timeout -s KILL "$@" >/dev/null 2>&1; exit $?`, "sh", seconds}, argv...)
}
