package procexit

import (
	"os"

	"github.com/prometheus/procfs" //nolint:depguard // It only parses /proc, and counts no metric.
)

// flagKilled is the flag "killed by a signal" in the kernel's include/linux/sched.h. Every user can read it in /proc/PID/stat.
const flagKilled = 0x400

// IsKilled reports whether a signal is ending a process. That shows long before Watch reports the exit, because the kernel first
// writes the core dump and closes every socket. The result is false for a process that exits by itself, and if /proc does not tell.
func IsKilled(pid int) bool {
	if self, err := procfs.Self(); err != nil || self.PID != os.Getpid() { //nolint:forbidigo // It is compared with itself.
		return false // /proc belongs to another PID namespace.
	}
	process, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := process.Stat()
	return err == nil && stat.Flags&flagKilled != 0
}
