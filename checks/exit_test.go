package checks

import (
	"context"
	"errors"
	"log/slog"
	"os/exec"
	"runtime"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks/internal/procexit"
)

// watchedProgram is a prober whose result names a real process.
type watchedProgram struct {
	mu     sync.Mutex
	result Result
	probed chan struct{}
}

func (p *watchedProgram) Probe(context.Context) Result {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case p.probed <- struct{}{}:
	default:
	}
	return p.result
}

func (p *watchedProgram) answer(res Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.result = res
}

// awaitProbes returns once the results of some further probes have been processed.
func (p *watchedProgram) awaitProbes(count int) {
	for range count + 1 {
		<-p.probed
	}
}

func startSleeper(t *testing.T) (running Result, kill func()) {
	t.Helper()
	cmd := exec.Command("sleep", "600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return Result{OK: true, PID: cmd.Process.Pid}, func() { _ = cmd.Process.Kill() }
}

// watchProgram returns a runner whose check is up. Its slots then come so rarely that only an exit causes a probe.
func watchProgram(t *testing.T, running Result) (*Runner, *watchedProgram) {
	t.Helper()
	program := &watchedProgram{result: running, probed: make(chan struct{})}
	r := NewRunner(slog.New(slog.DiscardHandler), RunnerOptions{})
	spec := Spec{ID: "proxy", Prober: program, Timing: Timing{Interval: 10 * time.Millisecond, Timeout: time.Minute, Rise: 1, Fall: 1}}
	update := func() {
		if err := r.Update([]Spec{spec}); err != nil {
			t.Fatal(err)
		}
	}
	update()
	runUntilCleanup(t, r)
	wantEvent(t, r, Up, false)
	spec.Timing.Interval = 1000 * time.Hour
	update()
	for isProbing := true; isProbing; runtime.Gosched() {
		r.locked(func(time.Time) { isProbing = r.entries[spec.ID].run != nil })
	}
	return r, program
}

func runUntilCleanup(t *testing.T, r *Runner) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := r.Run(t.Context()); err != nil && !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	}()
	t.Cleanup(func() { <-done })
}

func wantEvent(t *testing.T, r *Runner, state State, exited bool) {
	t.Helper()
	select {
	case e := <-r.Events():
		if e.State != state || e.Exited != exited {
			t.Fatalf("got %+v, want %s with Exited %t", e, state, exited)
		}
	case <-time.After(time.Minute):
		t.Fatalf("no event, want %s with Exited %t", state, exited)
	}
}

func TestExitIsReportedAtOnceAndDoesNotCountTowardsFall(t *testing.T) {
	running, kill := startSleeper(t)
	r, program := watchProgram(t, running)
	for range 2 { // The new process is watched like the first.
		program.answer(Result{Cause: CauseRefused})
		kill()
		wantEvent(t, r, Up, true)
		program.awaitProbes(3)

		running, kill = startSleeper(t)
		program.answer(running)
		wantEvent(t, r, Up, false)
	}
}

func TestChecksShareOneWatchOfAProcess(t *testing.T) {
	running, kill := startSleeper(t)
	program := &watchedProgram{result: running}
	r := NewRunner(slog.New(slog.DiscardHandler), RunnerOptions{})
	timing := Timing{Interval: 10 * time.Millisecond, Timeout: time.Minute, Rise: 1, Fall: 1_000_000}
	var specs []Spec
	for _, id := range []string{"atm", "pos", "web"} {
		specs = append(specs, Spec{ID: id, Prober: program, Timing: timing})
	}
	if err := r.Update(specs); err != nil {
		t.Fatal(err)
	}
	runUntilCleanup(t, r)
	for range specs {
		wantEvent(t, r, Up, false)
	}
	r.locked(func(time.Time) {
		if p := r.processes[running.PID]; p == nil || len(p.checks) != len(specs) {
			t.Errorf("got the watch %+v, want one for all checks", p)
		}
	})

	remaining := specs[1:] // The watch must outlast a check that is removed.
	if err := r.Update(remaining); err != nil {
		t.Fatal(err)
	}
	program.answer(Result{Cause: CauseRefused})
	kill()
	for range remaining {
		wantEvent(t, r, Up, true)
	}
	r.locked(func(time.Time) {
		if len(r.processes) > 0 {
			t.Errorf("the watches %v have outlasted the process", r.processes)
		}
	})
}

func TestExitThatNoProbeConfirmsIsNotReported(t *testing.T) {
	for name, res := range map[string]Result{
		"a worker still answers":     {OK: true},
		"the probe times out":        {Cause: CauseTimeout},
		"this host cannot probe":     {Cause: CauseInternal, Blind: true},
		"the proxy's servers failed": {Cause: CauseAnswer},
	} {
		t.Run(name, func(t *testing.T) {
			running, kill := startSleeper(t)
			r, program := watchProgram(t, running)
			if res.OK || res.Cause == CauseAnswer {
				res.PID = running.PID
			}
			program.answer(res)
			kill()
			program.awaitProbes(3)
			select {
			case e := <-r.Events():
				t.Errorf("got %+v, want no event", e)
			default:
			}
		})
	}
}

// A check that is down for another reason still follows whether its proxy answers.
func TestProxyThatHangsIsReportedWhileTheCheckIsDown(t *testing.T) {
	silent := Result{Cause: CauseTimeout, NoProxy: true}
	lacksServers := Result{Cause: CauseAnswer, Confirmed: true}
	e := newEvaluator(&Spec{Timing: Timing{Rise: 2, Fall: 2}})
	for i, step := range []struct {
		result Result
		state  State
		isGone bool
	}{
		{lacksServers, Down, false}, {silent, Down, false}, {lacksServers, Down, false},
		{silent, Down, false}, {silent, Down, true}, {lacksServers, Down, false},
		{silent, Down, false}, {silent, Down, true}, {Result{OK: true}, Down, true}, {Result{OK: true}, Up, false},
	} {
		e.observe(step.result)
		if e.state != step.state || e.lacksProgram != step.isGone {
			t.Errorf("step %d: the check is %v, and its program is gone: %v; want %+v", i, e.state, e.lacksProgram, step)
		}
	}
}

// unansweredProgram is a prober whose probes wait until the test gives them a result.
type unansweredProgram struct {
	results chan Result
}

func (p *unansweredProgram) Probe(ctx context.Context) Result {
	select {
	case res := <-p.results:
		return res
	case <-ctx.Done():
		return Result{Cause: CauseTimeout}
	}
}

// The process stays at its exit for as long as the test needs, as a large proxy does while the kernel closes its sockets.
func TestKillIsReportedBeforeTheExit(t *testing.T) {
	runtime.LockOSThread() // Only the thread that has attached to a process may trace it.
	defer runtime.UnlockOSThread()
	running, kill := startSleeper(t)
	if _, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SEIZE, uintptr(running.PID), 0, unix.PTRACE_O_TRACEEXIT, 0, 0); errno != 0 {
		t.Fatalf("tracing the process: %v", errno)
	}
	defer unix.PtraceDetach(running.PID) //nolint:errcheck // It fails only if the test has.

	program := &unansweredProgram{results: make(chan Result)}
	r := NewRunner(slog.New(slog.DiscardHandler), RunnerOptions{})
	timing := Timing{Interval: 10 * time.Millisecond, Timeout: time.Hour, Rise: 1, Fall: 1000}
	if err := r.Update([]Spec{{ID: "proxy", Prober: program, Timing: timing}}); err != nil {
		t.Fatal(err)
	}
	runUntilCleanup(t, r)
	program.results <- running
	wantEvent(t, r, Up, false)

	kill()
	wantEvent(t, r, Up, true)
	stop, err := procexit.Watch(running.PID, func() {})
	if err != nil {
		t.Fatalf("the process must not have exited yet: %v", err)
	}
	stop()

	// The process still listens and uses CPU time, so further probes name it.
	reset := Result{Cause: CauseNetwork, PID: running.PID}
	for _, res := range []Result{reset, {OK: true, PID: running.PID}, reset, reset} {
		program.results <- res
		select {
		case e := <-r.Events():
			t.Fatalf("got %+v, want no event", e)
		default:
		}
	}
	successor, _ := startSleeper(t)
	program.results <- successor
	wantEvent(t, r, Up, false)
}
