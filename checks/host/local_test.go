package host

import (
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/checks/checktest"
)

func TestLocalProblems(t *testing.T) {
	checktest.WantProblems(t, &fileOptions{Path: "/run/x", MaxAge: time.Minute, Expect: "^ok"})
	checktest.WantProblems(t, &fileOptions{Path: "x", Expect: "("}, `path: "x" is not an absolute path`, "expect: is not a regular")
	checktest.WantProblems(t, &fileOptions{Path: "/x", Absent: true, Expect: "x"}, "absent: cannot be combined")
	checktest.WantProblems(t, &processOptions{Name: "haproxy", PIDFile: "/run/haproxy.pid"})
	checktest.WantProblems(t, &processOptions{}, "name: is missing")
	checktest.WantProblems(t, &processOptions{Name: "/usr/sbin/haproxy", PIDFile: "x", Min: 2}, `name: "/usr/sbin/haproxy" is not a name`,
		`pid_file: "x" is not`, "min: 2 must be")
	checktest.WantProblems(t, &unitOptions{Unit: "haproxy@a.service", States: []string{"inactive"}, Socket: "/run/systemd/private"})
	checktest.WantProblems(t, &unitOptions{Unit: "haproxy", Socket: "x"}, `unit: "haproxy" is not`, `socket: "x" is not`)
}

// here returns the target for checks of this host.
func here(limit time.Duration) checks.Target { return checks.Target{Limit: limit} }

func TestFile(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "state")
	old := filepath.Join(dir, "old")
	pipe := filepath.Join(dir, "pipe")
	for _, f := range []string{file, old} {
		if err := os.WriteFile(f, []byte("role=primary\n"+strings.Repeat("x", fileReadLimit)+"end"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	hourAgo := time.Now().Add(-time.Hour)
	if err := os.Chtimes(old, hourAgo, hourAgo); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mkfifo", pipe).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	missing := filepath.Join(dir, "missing")
	seconds := regexp.MustCompile(`\d+s ago`)
	tests := []struct {
		name string
		opts fileOptions
		want outcome
	}{
		{"healthy", fileOptions{Path: file, MaxAge: time.Hour, Expect: "(?m)^role=primary$"},
			outcome{true, checks.CauseNone, file + " was changed 0s ago"}},
		{"healthy, absent", fileOptions{Path: missing, Absent: true}, outcome{true, checks.CauseNone, missing + " is not there"}},
		{"missing", fileOptions{Path: missing}, outcome{false, checks.CauseAnswer, missing + " is not there"}},
		{"there", fileOptions{Path: file, Absent: true}, outcome{false, checks.CauseAnswer, file + " is there"}},
		{"old", fileOptions{Path: old, MaxAge: time.Minute},
			outcome{false, checks.CauseAnswer, old + " was changed 1h0m0s ago, at most 1m0s are allowed"}},
		{"wrong content", fileOptions{Path: file, Expect: "^role=standby"}, outcome{false, checks.CauseAnswer,
			file + ` has "role=primary\n` + strings.Repeat("x", 47) + `"…, which does not match "^role=standby"`}},
		{"content out of sight", fileOptions{Path: file, Expect: "end$"},
			outcome{false, checks.CauseAnswer, file + ` has "role=primary\n` + strings.Repeat("x", 47) + `"…, which does not match "end$"`}},
		{"a pipe", fileOptions{Path: pipe, Expect: "x"}, outcome{false, checks.CauseAnswer, pipe + " is not a file"}},
		{"a directory", fileOptions{Path: dir}, outcome{false, checks.CauseAnswer, dir + " is not a file"}},
		{"below a file", fileOptions{Path: file + "/x"}, outcome{false, checks.CauseAnswer, file + "/x cannot be read: not a directory"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			res := probeOnce(t, &tt.opts, here(probeLimit))
			t.Logf("%-8s | %-20s | %-8s | %s", "file", tt.name, cmp.Or(string(res.Cause), "ok"), res.Detail)
			if tt.name == "old" || tt.want.OK { // seconds may have passed
				res.Detail = seconds.ReplaceAllString(res.Detail, "0s ago")
			}
			wantOutcome(t, res, tt.want)
		})
	}
}

// sleeper starts a program of that name, which sleeps until the test ends.
func sleeper(t *testing.T, name string) *exec.Cmd {
	t.Helper()
	program, err := exec.LookPath("sleep")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, text, 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(path, "1000")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // reports the kill
	})
	return cmd
}

func TestProcess(t *testing.T) {
	short := fmt.Sprint("rhid-", os.Getpid())
	long := fmt.Sprint("rhid-with-a-long-name-", os.Getpid())
	cmd := sleeper(t, short)
	sleeper(t, long)
	pidFile, stale := filepath.Join(t.TempDir(), "pid"), filepath.Join(t.TempDir(), "stale")
	const beyond = "4194305\n" // above the highest possible PID
	for file, text := range map[string]string{pidFile: fmt.Sprintln(cmd.Process.Pid), stale: beyond} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	checktest.Eventually(t, "the programs run", func() bool {
		return probeOnce(t, &processOptions{Name: short}, here(probeLimit)).OK && probeOnce(t, &processOptions{Name: long}, here(probeLimit)).OK
	})
	check := func(name string, o processOptions, want outcome) {
		t.Helper()
		res := probeOnce(t, &o, here(probeLimit))
		t.Logf("%-8s | %-20s | %-8s | %s", "process", name, cmp.Or(string(res.Cause), "ok"), res.Detail)
		wantOutcome(t, res, want)
	}
	pid := fmt.Sprint(cmd.Process.Pid)
	check("healthy", processOptions{Name: short}, outcome{true, checks.CauseNone, short + " runs, number of processes: 1"})
	check("healthy, long name", processOptions{Name: long}, outcome{true, checks.CauseNone, long + " runs, number of processes: 1"})
	check("healthy, pid file", processOptions{PIDFile: pidFile, Name: short}, outcome{true, checks.CauseNone, "process " + pid + " runs"})
	check("too few", processOptions{Name: short, Min: 2}, outcome{false, checks.CauseAnswer, short + ": 1 of 2 processes run"})
	check("another long name", processOptions{Name: long + "x"}, outcome{false, checks.CauseAnswer, long + "x: 0 of 1 processes run"})
	check("number used again", processOptions{PIDFile: pidFile, Name: "haproxy"},
		outcome{false, checks.CauseAnswer, "process " + pid + " of " + pidFile + " is not haproxy"})
	check("stale pid file", processOptions{PIDFile: stale},
		outcome{false, checks.CauseAnswer, "process 4194305 of " + stale + " does not run"})
	check("no pid file", processOptions{PIDFile: "/no/such/file"}, outcome{false, checks.CauseAnswer, "/no/such/file is not there"})
	check("no number", processOptions{PIDFile: "/proc/self/comm"}, outcome{false, checks.CauseAnswer,
		"/proc/self/comm has " + fmt.Sprintf("%q", contents(t, "/proc/self/comm")) + ", which is not a PID"})
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	checktest.Eventually(t, "the program is a zombie", func() bool { return !probeOnce(t, &processOptions{Name: short}, here(probeLimit)).OK })
	check("zombie", processOptions{Name: short},
		outcome{false, checks.CauseAnswer, short + ": 0 of 1 processes run, and 1 defunct"})
	check("zombie, pid file", processOptions{PIDFile: pidFile},
		outcome{false, checks.CauseAnswer, "process " + pid + " of " + pidFile + " does not run"})
}

func contents(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// An unresponsive systemd causes a timeout, and leaks no descriptors.
func TestUnitWithoutSystemd(t *testing.T) {
	dir := t.TempDir()
	socket := filepath.Join(dir, "private")
	res := probeOnce(t, &unitOptions{Unit: "x.service", Socket: socket}, here(probeLimit))
	wantOutcome(t, res, outcome{false, checks.CauseInternal,
		"cannot connect to systemd at " + socket + ": connect: no such file or directory"})
	checktest.Accept(t, "unix", socket, func(c net.Conn) {
		go func() {
			defer c.Close()
			_, _ = io.Copy(io.Discard, c) // until the probe closes
		}()
	})
	before := checktest.OpenFiles(t)
	for range 3 {
		res := probeOnce(t, &unitOptions{Unit: "x.service", Socket: socket}, here(shortLimit))
		wantOutcome(t, res, outcome{false, checks.CauseTimeout, "systemd did not answer within 300ms"})
	}
	checktest.Eventually(t, "the descriptors are closed", func() bool { return checktest.OpenFiles(t) <= before })
}
