package host

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"rhid/checks"
	"rhid/checks/checktest"
)

func sh(script string) *execOptions {
	return &execOptions{Command: []string{script}, Shell: true, WarningIs: "ok"}
}

func TestExecStatus(t *testing.T) {
	strict := sh("echo low; exit 1")
	strict.WarningIs = "fail"
	tests := []struct {
		name string
		opts *execOptions
		want outcome
	}{
		{"ok", sh("echo 'DISK OK - 9 GB free | /=9GB'; echo more"), outcome{true, checks.CauseNone, "DISK OK - 9 GB free"}},
		{"ok and silent", sh("true"), outcome{true, checks.CauseNone, "exit status 0"}},
		{"arguments, no shell", &execOptions{Command: []string{"echo", "$HOME", "a  b"}}, outcome{true, checks.CauseNone, "$HOME a  b"}},
		{"warning", sh("echo low; exit 1"), outcome{true, checks.CauseNone, "warning: low"}},
		{"silent warning", sh("exit 1"), outcome{true, checks.CauseNone, "warning"}},
		{"warning fails", strict, outcome{false, checks.CauseAnswer, "exit status 1 (warning): low"}},
		{"critical", sh("echo full; exit 2"), outcome{false, checks.CauseAnswer, "exit status 2 (critical): full"}},
		{"unknown", sh("exit 3"), outcome{false, checks.CauseExec, "exit status 3 (unknown)"}},
		{"other", sh("echo odd; exit 42"), outcome{false, checks.CauseExec, "exit status 42: odd"}},
		{"signal", sh("kill -SEGV $$"), outcome{false, checks.CauseExec, "died of signal 11 (segmentation fault)"}},
		{"error output", sh("echo oops >&2; exit 2"), outcome{false, checks.CauseAnswer, "exit status 2 (critical): oops"}},
		{"output before error output", sh("echo oops >&2; echo full; exit 2"),
			outcome{false, checks.CauseAnswer, "exit status 2 (critical): full"}},
		{"no input", sh("cat; echo end"), outcome{true, checks.CauseNone, "end"}},
		{"long line", sh("head -c 9999 /dev/zero | tr '\\0' x"), outcome{true, checks.CauseNone, strings.Repeat("x", 253) + "…"}},
		{"much output is no trouble", sh("echo first; head -c 500000 /dev/zero"), outcome{true, checks.CauseNone, "first"}},
		{"no such command", &execOptions{Command: []string{"/no/such/check"}},
			outcome{false, checks.CauseExec, "cannot run /no/such/check: no such file or directory"}},
		{"not in PATH", &execOptions{Command: []string{"no-such-check"}},
			outcome{false, checks.CauseExec, "cannot run no-such-check: not found in PATH"}},
		{"not executable", &execOptions{Command: []string{"/etc/passwd"}},
			outcome{false, checks.CauseExec, "cannot run /etc/passwd: permission denied"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			wantOutcome(t, probeOnce(t, tt.opts, checks.Target{Limit: probeLimit}), tt.want)
		})
	}
}

func TestExecEnvironment(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "/run/notify")
	t.Setenv("PATH", "/usr/bin:/bin")
	o := sh("env | grep -v -e ^PWD= -e ^SHLVL= -e ^_= -e ^OLDPWD= | sort | tr '\\n' ' '")
	o.Env = map[string]string{"B": "2", "A": "1 1", "LANG": "C"}
	to := checks.Target{Host: "10.9.1.1", Port: 9100, Source: netip.MustParseAddr("10.1.0.11"), Limit: probeLimit}
	want := "A=1 1 B=2 LANG=C PATH=/usr/bin:/bin RHID_SOURCE=10.1.0.11 RHID_TARGET_HOST=10.9.1.1 RHID_TARGET_PORT=9100 RHID_TIMEOUT=10"
	wantOutcome(t, probeOnce(t, o, to), outcome{true, checks.CauseNone, want})

	o = sh("echo ${RHID_TARGET_HOST-none} ${RHID_TARGET_PORT-none}")
	wantOutcome(t, probeOnce(t, o, checks.Target{Limit: probeLimit}), outcome{true, checks.CauseNone, "none none"})
}

// pidsFrom reads the PIDs that a script wrote, one per line.
func pidsFrom(t *testing.T, file string, n int) []int {
	t.Helper()
	var pids []int
	checktest.Eventually(t, "the command wrote its process numbers", func() bool {
		b, err := os.ReadFile(file)
		if err != nil {
			return false
		}
		pids = nil
		for f := range strings.FieldsSeq(string(b)) {
			if pid, err := strconv.Atoi(f); err == nil {
				pids = append(pids, pid)
			}
		}
		return len(pids) == n
	})
	return pids
}

// gone reports whether a process has exited, including a zombie.
func gone(pid int) bool {
	if err := syscall.Kill(pid, 0); errors.Is(err, syscall.ESRCH) {
		return true
	}
	b, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if err != nil {
		return true
	}
	_, rest, _ := strings.Cut(string(b), ") ")
	return strings.HasPrefix(rest, "Z")
}

// A misbehaving command must end soon after its timeout, with all its processes.
func TestExecKillsMisbehavingCommands(t *testing.T) {
	const limit = 3 * time.Second // for commands that should time out after some work
	tests := []struct {
		name   string
		limit  time.Duration
		script string // writes PIDs to $PIDS
		pids   int
		want   outcome
	}{
		{"ignores SIGTERM, and so does a child that holds the output", limit,
			`trap "" TERM; sh -c 'trap "" TERM; echo $$ >>$PIDS; while :; do sleep 1; done' & echo $$ >>$PIDS; echo stuck; ` +
				`wait; while :; do sleep 1; done`,
			2, outcome{false, checks.CauseTimeout, "killed because it did not end within 3s: stuck"}},
		{"ends, and leaves a child that holds the output", probeLimit,
			`sh -c 'echo $$ >>$PIDS; exec sleep 1000' & while ! [ -s $PIDS ]; do :; done; echo fine`,
			1, outcome{true, checks.CauseNone, "fine"}},
		{"prints without end", probeLimit, `echo $$ >>$PIDS; exec yes`, 1,
			outcome{false, checks.CauseExec, "killed after it printed more than 1024 KiB"}},
		{"prints errors without end", probeLimit, `echo $$ >>$PIDS; exec yes >&2`, 1,
			outcome{false, checks.CauseExec, "killed after it printed more than 1024 KiB"}},
		{"stops itself", limit, `echo $$ >>$PIDS; kill -STOP $$`, 1,
			outcome{false, checks.CauseTimeout, "killed because it did not end within 3s"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			o := sh(tt.script)
			file := filepath.Join(t.TempDir(), "pids")
			o.Env = map[string]string{"PIDS": file}
			p, err := newProber(o, checks.Target{Limit: tt.limit})
			if err != nil {
				t.Fatal(err)
			}
			files := checktest.OpenFiles(t)
			routines := runtime.NumGoroutine()
			wantOutcome(t, checktest.ProbeWithin(t, p, tt.limit), tt.want)
			for _, pid := range pidsFrom(t, file, tt.pids) {
				checktest.Eventually(t, "process "+strconv.Itoa(pid)+" is gone", func() bool { return gone(pid) })
			}
			checktest.Eventually(t, "descriptors and goroutines are back to what they were", func() bool {
				return checktest.OpenFiles(t) <= files && runtime.NumGoroutine() <= routines
			})
		})
	}
}

func TestExecStopped(t *testing.T) {
	p, err := newProber(sh("exec sleep 1000"), checks.Target{Limit: probeLimit})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	time.AfterFunc(50*time.Millisecond, cancel)
	wantOutcome(t, p.Probe(ctx), outcome{false, checks.CauseInternal, "the probe was stopped"})
}

// Repeated runs leak no descriptors, goroutines or child processes.
func TestExecLeaksNothing(t *testing.T) {
	run := func(n int) {
		for range n {
			probeOnce(t, sh("sleep 1000 & echo x"), checks.Target{Limit: probeLimit})
			probeOnce(t, &execOptions{Command: []string{"/no/such/check"}}, checks.Target{Limit: probeLimit})
		}
	}
	run(1)
	files := checktest.OpenFiles(t)
	routines := runtime.NumGoroutine()
	run(20)
	checktest.Eventually(t, "descriptors and goroutines are back to what they were", func() bool {
		return checktest.OpenFiles(t) <= files && runtime.NumGoroutine() <= routines
	})
	if pid, err := unix.Wait4(-1, nil, unix.WNOHANG, nil); !errors.Is(err, unix.ECHILD) {
		t.Errorf("child %d is left, %v", pid, err)
	}
}

func TestStartFailure(t *testing.T) {
	tests := []struct {
		err  error
		want outcome
	}{
		{&os.PathError{Op: "fork/exec", Path: "/x", Err: syscall.EAGAIN},
			outcome{false, checks.CauseInternal, "this host cannot start another process"}},
		{&os.PathError{Op: "pipe", Path: "/x", Err: syscall.EMFILE},
			outcome{false, checks.CauseInternal, "this process has no file descriptor left (EMFILE)"}},
		{&os.PathError{Op: "fork/exec", Path: "/x", Err: syscall.ENOEXEC}, outcome{false, checks.CauseExec, "cannot run /x: exec format error"}},
		{errors.New("odd"), outcome{false, checks.CauseExec, "cannot run /x: odd"}},
	}
	for _, tt := range tests {
		wantOutcome(t, startFailure("/x", tt.err).Result(""), tt.want)
	}
}

func TestExecUnusable(t *testing.T) {
	_, err := newProber(&execOptions{}, checks.Target{})
	if d := cmp.Diff("exec check: command is missing", err.Error()); d != "" {
		t.Error(d)
	}
}

// A process that left the group survives, and may keep the output open. The probe must still end when the
// command exits. The machine may be busy, so the test takes the fastest of several runs.
func TestExecEndsWhenItExits(t *testing.T) {
	best := time.Hour
	files := checktest.OpenFiles(t)
	for range 10 {
		res := probeOnce(t, sh(`setsid sleep 3 & echo fine`), checks.Target{Limit: probeLimit})
		if !res.OK || res.Detail != "fine" {
			t.Fatalf("%+v", res)
		}
		best = min(best, time.Duration(res.Took))
	}
	if best > 50*time.Millisecond {
		t.Errorf("it took %s at the best to see that a command was over", best)
	}
	checktest.Eventually(t, "descriptors are back to what they were", func() bool { return checktest.OpenFiles(t) <= files })
}
