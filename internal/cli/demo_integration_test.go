//go:build integration

package cli

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"rhid/internal/test/lab"
)

// demoSystem is a system on which the demo runs. If it has a limit, the test sets that in a user namespace of its own.
type demoSystem struct{ name, limit string }

func (s demoSystem) hasNetwork() bool { return s.limit == "" }

var demoSystems = []demoSystem{{"network", ""}, {"loopback", "echo 0 >/proc/sys/user/max_user_namespaces"}}

const loopbackSentence = "so it runs on loopback"

// buildForAll puts rhid where every user can run it.
func buildForAll(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "rhid-demo-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(dir, "rhid")
	if out, err := exec.Command("install", "-m", "755", lab.BuildRhid(t, false), bin).CombinedOutput(); err != nil {
		t.Fatalf("copying rhid: %v\n%s", err, out)
	}
	return bin
}

// demoRun is a running `rhid demo`.
type demoRun struct {
	t         *testing.T
	cmd       *exec.Cmd
	bin, tmp  string
	pipe      *os.File
	lines     *bufio.Scanner
	output    string // as far as it has been read
	complaint bytes.Buffer
}

// startDemo runs the demo as user nobody, and without a PATH, to show that it needs no privilege and no other program.
func startDemo(t *testing.T, system demoSystem, flags ...string) *demoRun {
	t.Helper()
	d := &demoRun{t: t, bin: buildForAll(t)}
	d.tmp = filepath.Join(filepath.Dir(d.bin), "my tmp")
	check(t, os.Mkdir(d.tmp, 0o700))
	check(t, os.Chmod(d.tmp, 0o777)) // regardless of the umask
	args := append([]string{d.bin, "demo"}, flags...)
	if !system.hasNetwork() {
		args = append([]string{"unshare", "--user", "--map-root-user", "/bin/sh", "-c", system.limit + ` && exec "$@"`, "sh"}, args...)
	}
	d.cmd = asNobody(args...)
	d.cmd.Env = []string{"TMPDIR=" + d.tmp, "PATH=/nowhere"}
	pipe, output, err := os.Pipe()
	check(t, err)
	defer output.Close()
	check(t, pipe.SetReadDeadline(time.Now().Add(5*time.Minute)))
	d.pipe = pipe
	d.lines = bufio.NewScanner(pipe)
	d.cmd.Stdout = output
	d.cmd.Stderr = &d.complaint
	check(t, d.cmd.Start())
	t.Cleanup(func() {
		_ = d.cmd.Process.Kill() // It has ended, unless the test has failed.
		pipe.Close()
	})
	return d
}

func asNobody(args ...string) *exec.Cmd {
	const nobody = 65534
	cmd := exec.Command(args[0], args[1:]...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if os.Getuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	return cmd
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expect reads up to the next line that matches pattern, and returns the match's last group.
func (d *demoRun) expect(pattern string) string {
	d.t.Helper()
	for d.lines.Scan() {
		d.output += d.lines.Text() + "\n"
		if match := regexp.MustCompile(pattern).FindStringSubmatch(d.lines.Text()); match != nil {
			return match[len(match)-1]
		}
	}
	_ = d.cmd.Process.Kill()
	_ = d.cmd.Wait() // The complaint is complete only then.
	d.t.Fatalf("no line matches %q:\n%s%s", pattern, d.output, &d.complaint)
	return ""
}

// wait reads the rest of the output, and returns the exit status.
func (d *demoRun) wait() int {
	for d.lines.Scan() {
		d.output += d.lines.Text() + "\n"
	}
	_ = d.cmd.Wait() // ProcessState has the result.
	return d.cmd.ProcessState.ExitCode()
}

// processes returns the command lines of the demo's processes, by their ids.
func (d *demoRun) processes() map[int]string {
	dirs, err := filepath.Glob("/proc/[0-9]*")
	check(d.t, err)
	found := map[int]string{}
	for _, dir := range dirs {
		if exe, err := os.Readlink(dir + "/exe"); err == nil && exe == d.bin {
			pid, err := strconv.Atoi(filepath.Base(dir))
			check(d.t, err)
			line, _ := os.ReadFile(dir + "/cmdline") //nolint:errcheck // the process may have ended
			found[pid] = strings.ReplaceAll(string(line), "\x00", " ")
		}
	}
	return found
}

func (d *demoRun) kill(commandPart string) error {
	for pid, line := range d.processes() {
		if strings.Contains(line, commandPart) {
			return syscall.Kill(pid, syscall.SIGKILL)
		}
	}
	return os.ErrProcessDone
}

// wantNothingLeft waits up to patience for the demo's processes and files to go. Its namespaces go with the processes.
func (d *demoRun) wantNothingLeft(patience time.Duration) {
	d.t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(10 * time.Millisecond) {
		processes := d.processes()
		files, err := os.ReadDir(d.tmp)
		check(d.t, err)
		if len(processes) == 0 && len(files) == 0 {
			return
		}
		if time.Now().After(end) {
			d.t.Fatalf("left behind: %v, %v", processes, files)
		}
	}
}

// TestDemo plays the whole script, and reads each scene's result in order.
func TestDemo(t *testing.T) {
	const (
		some    = `(?:0\.0[1-9]|0\.[1-9]\d|[1-9]\d*\.\d\d) s`
		cutOff  = `the client was cut off for (` + some + `)$`
		noBreak = `(?:0 of \d{2,} connections failed|the move reset \d of \d{2,} connections)$`
	)
	for _, system := range demoSystems {
		t.Run(system.name, func(t *testing.T) {
			d := startDemo(t, system)
			var rows []string
			for _, scene := range []struct{ name, successor, cause string }{
				{"dead server", "bj-2", "the proxy on bj-1 failed"},
				{"dead node", "bj-2", "node bj-1 was lost"},
				{"black hole", "bj-2", "bj-1 had the route but let no client in"},
				{"drain", "bj-2", ""},
				{"lost site", "sh-1", `site \S+ was lost`},
			} {
				if scene.name == "black hole" && !system.hasNetwork() {
					continue
				}
				d.expect("^" + scene.name + ": ")
				if scene.name == "drain" {
					d.expect(scene.successor + " took over; " + noBreak)
					rows = append(rows, `^drain +\S+ s +0\.00 s +-$`)
				} else {
					d.expect(scene.successor + " took over; " + cutOff)
					rows = append(rows, "^"+scene.name+" +"+some+" +"+some+" .*"+scene.cause)
				}
				d.expect("bj-1 has the service back; " + noBreak)
			}
			for _, row := range rows {
				d.expect(row)
			}
			if status := d.wait(); status != 0 {
				t.Errorf("exit status %d: %s", status, &d.complaint)
			}
			t.Log("\n" + d.output)
			if strings.Contains(d.output, loopbackSentence) == system.hasNetwork() {
				t.Error("the demo is wrong about where it runs")
			}
			if strings.Contains(d.output, " from bj-1: ") {
				t.Error("the routes are printed without --verbose")
			}
			d.wantNothingLeft(0)
		})
	}
}

// TestDemoLeavesNothingBehind ends the demo early, in every way.
func TestDemoLeavesNothingBehind(t *testing.T) {
	signalJob := func(signal syscall.Signal) func(*demoRun) error {
		return func(d *demoRun) error { return syscall.Kill(-d.cmd.Process.Pid, signal) }
	}
	for _, system := range demoSystems {
		for _, c := range []struct {
			name      string
			end       func(*demoRun) error
			status    int
			complaint string
			patience  time.Duration // for a process that nobody can wait for
		}{
			{"Ctrl-C", signalJob(syscall.SIGINT), 1, "^rhid: interrupted\n$", 0},
			{"SIGTERM", signalJob(syscall.SIGTERM), 1, "^rhid: interrupted\n$", 0},
			{"SIGKILL", signalJob(syscall.SIGKILL), -1, "^$", time.Minute},
			{"closed pipe", func(d *demoRun) error { return d.pipe.Close() }, 1, "^$", 0},
			{"killed stage", func(d *demoRun) error { return d.kill(" demo-stage ") }, 1, "stage has ended: signal: killed", time.Minute},
			{"killed daemon", func(d *demoRun) error { return d.kill("--node sh-1") }, 1, "rhid run on sh-1 has ended by itself", 0},
		} {
			t.Run(system.name+"/"+c.name, func(t *testing.T) {
				d := startDemo(t, system, "--verbose")
				d.expect(`router \+ 10.255.0.10/32 from \S+: MED`)
				check(t, c.end(d))
				if status := d.wait(); status != c.status || !regexp.MustCompile(c.complaint).Match(d.complaint.Bytes()) {
					t.Errorf("exit status %d and %q, want %d and %q", status, &d.complaint, c.status, c.complaint)
				}
				d.wantNothingLeft(c.patience)
			})
		}
	}
}

// TestTwoDemosServeTheirPages also asks each demo for its status from outside, with the command that it prints.
func TestTwoDemosServeTheirPages(t *testing.T) {
	// The kernel grants the stage its namespaces, and refuses only those of the hosts.
	refusedLate := demoSystem{"loopback", "echo 1 >/proc/sys/user/max_net_namespaces"}
	for system, title := range map[demoSystem]string{demoSystems[0]: "<title>All services are up", refusedLate: "<title>Unverified"} {
		t.Run(system.name, func(t *testing.T) {
			demos := []*demoRun{startDemo(t, system, "--web"), startDemo(t, system, "--web")}
			for _, d := range demos {
				url := d.expect(`^Status page: (http://127\.0\.0\.1:\d+/)$`)
				socket := d.expect(`status --socket '?([^']+)'?$`)
				d.expect("^The cluster has started")
				// This demo may be in a scene already, if the other was slow to start.
				for end := time.Now().Add(time.Minute); !strings.Contains(fetchPage(t, url), title); time.Sleep(100 * time.Millisecond) {
					if time.Now().After(end) {
						t.Fatalf("the page lacks %q:\n%s", title, fetchPage(t, url))
					}
				}
				status, err := asNobody(d.bin, "status", "--socket", socket).CombinedOutput()
				if !bytes.HasPrefix(status, []byte("sh-2: the service is ")) {
					t.Errorf("rhid status: %v\n%s", err, status)
				}
			}
			for _, d := range demos {
				check(t, d.cmd.Process.Signal(os.Interrupt))
				d.wait()
				d.wantNothingLeft(0)
			}
		})
	}
}

func fetchPage(t *testing.T, url string) string {
	t.Helper()
	response, err := http.Get(url)
	check(t, err)
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	check(t, err)
	return string(page)
}
