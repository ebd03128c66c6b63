package daemon

import (
	"os"
	"runtime"
	"syscall"
	"time"
)

// Whenever a goroutine becomes ready, Go wakes another thread to look for work. At rest that thread finds none, and costs
// more than the work itself. The daemon therefore runs its goroutines on one thread until it is busy.
const (
	// busyShare is the share of one core from which the daemon uses all cores.
	busyShare = 0.25
	// calmBeforeOneThread is how long it must have stayed below that.
	calmBeforeOneThread = 5 * time.Second
)

// threadPolicy chooses on how many threads the goroutines run.
type threadPolicy struct {
	apply     func(oneThread bool) // nil leaves the scheduler alone
	oneThread bool
	lastBusy  time.Time

	observedAt time.Time
	cpuTime    time.Duration // of the process, at that time
}

func (*hostSystem) threadPolicy() threadPolicy {
	if os.Getenv("GOMAXPROCS") != "" {
		return threadPolicy{}
	}
	return threadPolicy{apply: func(oneThread bool) {
		if oneThread {
			runtime.GOMAXPROCS(1)
		} else {
			runtime.SetDefaultGOMAXPROCS()
		}
	}}
}

// observe adjusts the scheduler to the CPU time that the process has used since the last call.
func (p *threadPolicy) observe(now time.Time, cpuTime time.Duration) {
	if p.observedAt.IsZero() || (cpuTime-p.cpuTime).Seconds() > busyShare*now.Sub(p.observedAt).Seconds() {
		p.lastBusy = now
	}
	p.observedAt = now
	p.cpuTime = cpuTime
	if oneThread := now.Sub(p.lastBusy) >= calmBeforeOneThread; oneThread != p.oneThread && p.apply != nil {
		p.oneThread = oneThread
		p.apply(oneThread)
	}
}

func processCPUTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // It fails only for wrong arguments.
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
