package procexit

import (
	"os"

	"github.com/prometheus/procfs"
)

// flagSignaled is PF_SIGNALED in the kernel's include/linux/sched.h. Every user can read it in /proc/PID/stat.
const flagSignaled = 0x400

// IsKilled reports whether a signal is ending a process. That shows long before Watch reports the exit, because the kernel first
// writes the core dump and closes every socket. The result is false for a process that exits by itself, and if /proc does not tell.
func IsKilled(pid int) bool {
	if self, err := procfs.Self(); err != nil || self.PID != os.Getpid() { // /proc belongs to another PID namespace.
		return false
	}
	process, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := process.Stat()
	return err == nil && stat.Flags&flagSignaled != 0
}
