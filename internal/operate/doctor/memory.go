package doctor

import (
	"golang.org/x/sys/unix"

	"rhid/internal/sys/memlock"
)

const allowMemoryLock = "systemctl edit rhid " +
	"# not urgent: set LimitMEMLOCK=infinity for the next planned restart; in a container, add IPC_LOCK"

// checkMemoryLock finds a daemon whose pages the kernel may reclaim. Only the daemon can check that.
func (h *Host) checkMemoryLock(r *report) {
	if !h.Daemon {
		return
	}
	locked, err := memlock.Locked()
	if err != nil {
		r.unchecked("the daemon's memory", err)
		return
	}
	var host unix.Sysinfo_t
	_ = unix.Sysinfo(&host) // it cannot fail
	judgeMemoryLock(r, locked, host.Totalswap > 0)
}

func judgeMemoryLock(r *report, locked memlock.Extent, hasSwap bool) {
	const effect = "so a host that is short of memory can stall it for seconds, which moves its services"
	switch {
	case locked == memlock.Nothing:
		r.warn("memory-lock", allowMemoryLock, "the daemon could not lock its memory, %s", effect)
	case locked == memlock.Executable && hasSwap:
		r.warn("memory-lock", allowMemoryLock, "the daemon could lock only its executable, and the host has swap, %s", effect)
	}
}
