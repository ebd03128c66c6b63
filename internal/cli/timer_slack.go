package cli

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how late the kernel may end one of the daemon's sleeps. Go's timers have that resolution anyway.
//
// With the kernel's default of 50 µs, the runtime's monitor thread wakes a dozen times in each millisecond of work, and
// a timer needs two sleeps, because the first is rounded down. Those are most of the wake-ups of a node at rest.
const timerSlack = time.Millisecond

// setTimerSlack applies timerSlack to all threads. Later threads and child processes inherit it.
// It fails with ENOTSUP in a binary that uses cgo.
func setTimerSlack() error {
	if _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0); errno != 0 {
		return errno
	}
	return nil
}
