//go:build integration

package haproxy

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
	"rhid/internal/test/lab"
	"rhid/internal/test/testfile"
)

// watchedHAProxy is a HAProxy in the namespace of the calling thread, and the options of a check with watch_exit.
type watchedHAProxy struct {
	t       *testing.T
	dir     string
	command []string
	options options
}

// startWatchedHAProxy starts HAProxy with the flags of a mode, through a wrapper if there is one.
func startWatchedHAProxy(t *testing.T, mode string, wrapper ...string) *watchedHAProxy {
	t.Helper()
	h := &watchedHAProxy{t: t, dir: newReloadableHAProxy(t).dir}
	file := filepath.Join(h.dir, "haproxy.cfg")
	testfile.Write(t, file, fmt.Sprintf(haproxyPreamble, h.dir)+"backend atm\n  server a 127.0.0.1:9001\n", 0o600)
	h.command = slices.Concat(wrapper, []string{lab.HAProxy(t), "-f", file}, strings.Fields(mode))
	checktest.StartServer(t, "tcp 8404", h.command[0], h.command[1:]...)
	h.options = watchingOptions(filepath.Join(h.dir, "user.sock"))
	return h
}

func watchingOptions(socket string) options {
	return options{Socket: socket, Backend: "atm", WatchExit: true}
}

func (h *watchedHAProxy) prober() checks.Prober {
	h.t.Helper()
	p, err := newProber(&h.options, checks.Target{Limit: probeLimit})
	if err != nil {
		h.t.Fatal(err)
	}
	return p
}

// nextWorker waits until another process than the previous one answers.
func (h *watchedHAProxy) nextWorker(previous int) (pid int) {
	h.t.Helper()
	checktest.Eventually(h.t, "a new worker answers", func() bool {
		pid = checktest.ProbeWithin(h.t, h.prober(), probeLimit).PID
		return pid != 0 && pid != previous
	})
	return pid
}

func (h *watchedHAProxy) signal(pid int, signal syscall.Signal) {
	h.t.Helper()
	if err := syscall.Kill(pid, signal); err != nil {
		h.t.Fatal(err)
	}
}

// statusField returns a value of /proc/PID/status.
func statusField(t *testing.T, pid int, name string) string {
	t.Helper()
	_, rest, _ := strings.Cut(testfile.Read(t, fmt.Sprint("/proc/", pid), "status"), "\n"+name+":\t")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// run starts a check whose slots are too rare to notice anything, once its first probe has passed.
func (h *watchedHAProxy) run() *checks.Runner {
	h.t.Helper()
	r := checks.NewRunner(slog.New(slog.DiscardHandler), checks.RunnerOptions{})
	timing := checks.Timing{Interval: 10 * time.Millisecond, Timeout: probeLimit, Rise: 1, Fall: 3}
	spec := checks.Spec{ID: "atm", Prober: h.prober(), Timing: timing}
	update := func() {
		if err := r.Update([]checks.Spec{spec}); err != nil {
			h.t.Fatal(err)
		}
	}
	update()
	done := make(chan error)
	go func() { done <- r.Run(h.t.Context()) }()
	h.t.Cleanup(func() {
		if err := <-done; err != nil {
			h.t.Error(err)
		}
	})
	if e := <-r.Events(); e.State != checks.Up {
		h.t.Fatalf("got %+v, want up", e)
	}
	spec.Timing.Interval = 1000 * time.Hour
	update()
	return r
}

// The old workers have no clients, so each exits at once. Only the last exit may be reported.
func TestHAProxyExitIsNoticedAfterReloads(t *testing.T) {
	for name, tt := range map[string]struct {
		mode        string
		wrapper     []string
		killsMaster bool
	}{
		"foreground":          {mode: "-db"},
		"daemon":              {mode: "-D"},
		"worker":              {mode: "-W -db"},
		"master":              {mode: "-W -db", killsMaster: true},
		"master as a daemon":  {mode: "-W -D", killsMaster: true},
		"a PID namespace too": {mode: "-W -db", wrapper: []string{"unshare", "--pid", "--fork", "--kill-child"}},
	} {
		t.Run(name, func(t *testing.T) {
			lab.InNamespace(t, func(t *testing.T) {
				h := startWatchedHAProxy(t, tt.mode, tt.wrapper...)
				worker := h.nextWorker(0)
				parent, _ := strconv.Atoi(statusField(t, worker, "PPid"))
				r := h.run()
				for range 3 {
					if strings.Contains(tt.mode, "-W") {
						h.awaitMaster(parent)
						h.signal(parent, syscall.SIGUSR2)
					} else {
						checktest.StartServer(t, "tcp 8404", h.command[0], append(h.command[1:], "-sf", strconv.Itoa(worker))...)
					}
					old := worker
					worker = h.nextWorker(old)
					checktest.Eventually(t, "the old worker exits", func() bool { return hasEnded(old) })
				}
				select {
				case e := <-r.Events():
					t.Errorf("a reload has caused %+v", e)
				case <-time.After(time.Second):
				}
				if tt.killsMaster {
					worker = parent
				}
				h.signal(worker, syscall.SIGKILL)
				select {
				case e := <-r.Events():
					if !e.Exited {
						t.Errorf("got %+v, want an exit", e)
					}
				case <-time.After(time.Minute):
					t.Error("the exit was not noticed")
				}
			})
		})
	}
}

// awaitMaster waits until the master handles SIGUSR2, which it ignores while it loads a configuration.
func (h *watchedHAProxy) awaitMaster(pid int) {
	h.t.Helper()
	checktest.Eventually(h.t, "the master is ready", func() bool {
		caught, _ := strconv.ParseUint(statusField(h.t, pid, "SigCgt"), 16, 64)
		return caught&(1<<(syscall.SIGUSR2-1)) != 0
	})
}

func hasEnded(pid int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return err != nil || strings.Contains(string(status), "State:\tZ")
}

// The test runs itself again in a PID namespace, where HAProxy's own PID means nothing.
func TestHAProxyOutsideThePIDNamespaceIsNotWatched(t *testing.T) {
	const variable = "RHID_TEST_HAPROXY_SOCKET"
	if socket := os.Getenv(variable); socket != "" {
		h := &watchedHAProxy{t: t, options: watchingOptions(socket)}
		if res := checktest.ProbeWithin(t, h.prober(), probeLimit); !res.OK || res.PID != 0 || !strings.Contains(res.Unwatched, "PID namespace") {
			t.Errorf("got %+v, want a success that says why it names no process", res)
		}
		return
	}
	name := t.Name()
	lab.InNamespace(t, func(t *testing.T) {
		h := startWatchedHAProxy(t, "-W -db")
		h.nextWorker(0)
		inner := exec.Command(os.Args[0], "-test.run", "^"+name+"$")
		inner.Env = append(os.Environ(), variable+"="+h.options.Socket)
		inner.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
		if out, err := inner.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	})
}
