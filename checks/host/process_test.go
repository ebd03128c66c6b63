package host

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"

	"rhid/checks/checktest"
)

func TestProcessListIsScannedOnlyAfterAnExit(t *testing.T) {
	name := fmt.Sprint("scan", os.Getpid())
	program := filepath.Join(t.TempDir(), name)
	if err := os.Symlink("/bin/sleep", program); err != nil {
		t.Fatal(err)
	}
	start := func() (stop func()) {
		cmd := exec.Command(program, "600")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		stop = func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
		t.Cleanup(stop)
		observer := &processProbe{Name: name}
		checktest.Eventually(t, "the process has its name", func() bool { return observer.named(fmt.Sprint(cmd.Process.Pid)) })
		return stop
	}
	p := &processProbe{Name: name}
	wantCount := func(step string, want int) {
		synctest.Test(t, func(t *testing.T) { // each bubble starts at the same time, so no rescan is due
			if res := p.Probe(t.Context()); res.OK != (want > 0) || len(p.pids) != want {
				t.Errorf("%s: %+v, want %d processes", step, res, want)
			}
		})
	}
	stopFirst := start()
	wantCount("first scan", 1)
	stopSecond := start()
	wantCount("no scan while the known process runs", 1)
	stopFirst()
	wantCount("a scan finds the successor", 1)
	stopSecond()
	wantCount("none left", 0)
}

func TestProcessIsNamedOnlyWithWatchExit(t *testing.T) {
	file := filepath.Join(t.TempDir(), "proxy.pid")
	if err := os.WriteFile(file, fmt.Appendln(nil, os.Getpid()), 0o600); err != nil {
		t.Fatal(err)
	}
	for watchExit, want := range map[bool]int{true: os.Getpid(), false: 0} {
		p := &processProbe{PIDFile: file, WatchExit: watchExit}
		if res := p.Probe(t.Context()); !res.OK || res.PID != want {
			t.Errorf("watch_exit %t: %+v, want the PID %d", watchExit, res, want)
		}
	}
}
