package haproxy

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs" //nolint:depguard // It only parses /proc, and counts no metric.
	"golang.org/x/sys/unix"
)

// rememberedWorkers is enough for the worker that serves, and for a few that somebody has started by hand since.
const rememberedWorkers = 4

// workerSearchInterval is less than a check's default interval, so that each of its probes sees the worker of the latest reload.
const workerSearchInterval = 900 * time.Millisecond

// workerList are the processes that have answered at a runtime socket, or that findWorkers has found, the latest last. The latest need
// not be the one that serves: a second HAProxy with the same file takes the socket's path, and leaves it unusable when it exits.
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

// haveUser reports whether a worker runs as a user. A search may have found the worker before it gave up root, so it looks again.
func (all workerList) haveUser(uid uint32) bool {
	return slices.ContainsFunc(all, func(w workerProcess) bool {
		if w.uid == uid {
			return true
		}
		present, exists := userOf(w.pid)
		return exists && present == uid
	})
}

// findWorkers returns the HAProxy processes of this network namespace, the newest last. It leaves out a master that has workers.
func findWorkers() (workers []workerProcess) {
	all, err := procfs.AllProcs()
	if err != nil {
		return nil
	}
	var found []procfs.ProcStat
	for _, process := range all {
		name, err := process.Comm()
		isHAProxy := err == nil && (strings.HasPrefix(name, "haproxy") || strings.HasPrefix(name, "hapee-lb"))
		if !isHAProxy || !sharesNetwork(process.PID) {
			continue
		}
		if stat, err := process.Stat(); err == nil {
			found = append(found, stat)
		}
	}
	slices.SortFunc(found, func(a, b procfs.ProcStat) int {
		return cmp.Or(cmp.Compare(a.Starttime, b.Starttime), cmp.Compare(a.PID, b.PID))
	})
	for i := range found {
		pid := found[i].PID
		isMaster := slices.ContainsFunc(found, func(other procfs.ProcStat) bool { return other.PPID == pid })
		if uid, exists := userOf(pid); exists && !isMaster {
			workers = append(workers, workerProcess{pid: pid, uid: uid})
		}
	}
	return workers
}

// sharesNetwork reports whether a process is in rhid's network namespace. Another user's link ns/net cannot be read, but each namespace
// has its own files below net. A process that has exited has none.
func sharesNetwork(pid int) bool {
	own, ownErr := os.Stat("/proc/self/net/dev")
	other, otherErr := os.Stat("/proc/" + strconv.Itoa(pid) + "/net/dev")
	return ownErr == nil && otherErr == nil && os.SameFile(own, other)
}

func userOf(pid int) (uid uint32, exists bool) {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return 0, false
	}
	status, err := process.NewStatus()
	return uint32(status.UIDs[0]), err == nil //nolint:gosec // A user ID has 32 bits.
}

// cpuTimeOf reads the CPU-time clock of a process, as clock_getcpuclockid(3) names it. That needs no privilege.
func cpuTimeOf(pid int) (used time.Duration, exists bool) {
	const schedulerClock = 2 // CPUCLOCK_SCHED, in linux/posix-timers.h
	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &t) //nolint:gosec // A PID has at most 22 bits.
	return time.Duration(t.Nano()), err == nil
}
