package haproxy

import (
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// rememberedWorkers is enough for the worker that serves, and for a few that somebody has started by hand since.
const rememberedWorkers = 4

// workerList are the processes that have answered at a runtime socket, the latest last. The latest need not be the one that
// serves: a second HAProxy with the same file takes the socket's path, and leaves it unusable when it exits.
type workerList []workerProcess

// with returns the list after an answer of a worker. It forgets those that have ended, whose PIDs may be used again.
func (all workerList) with(latest workerProcess) workerList {
	if latest.pid == 0 || (len(all) == 1 && all[0] == latest) {
		return all
	}
	all = slices.DeleteFunc(slices.Clone(all), func(w workerProcess) bool {
		_, exists := cpuTimeOf(w.pid)
		return w.pid == latest.pid || !exists
	})
	return append(all[max(0, len(all)+1-rememberedWorkers):], latest)
}

// runningWorker is a worker, and the CPU time that it has used. The zero value stands for none.
type runningWorker struct {
	pid     int
	cpuTime time.Duration
}

// findRunning returns the latest worker that still exists.
func (all workerList) findRunning() runningWorker {
	for _, w := range slices.Backward(all) {
		if cpuTime, exists := cpuTimeOf(w.pid); exists {
			return runningWorker{pid: w.pid, cpuTime: cpuTime}
		}
	}
	return runningWorker{}
}

func (all workerList) haveUser(uid uint32) bool {
	return slices.ContainsFunc(all, func(w workerProcess) bool { return w.uid == uid })
}

// cpuTimeOf reads the CPU-time clock of a process, as clock_getcpuclockid(3) names it. That needs no privilege.
func cpuTimeOf(pid int) (used time.Duration, exists bool) {
	const schedulerClock = 2 // CPUCLOCK_SCHED, in linux/posix-timers.h
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &t) //nolint:gosec // A PID has at most 22 bits.
	return time.Duration(t.Nano()), err == nil
}
