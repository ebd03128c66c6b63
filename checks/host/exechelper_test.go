package host

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"rhid/checks"
)

// withEachRunner runs a test in which Run starts its command here, and in a server.
func withEachRunner(t *testing.T, test func(*testing.T)) {
	for name, serve := range map[string]func(net.Listener) error{"here": nil, "server": ServeExec} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(ExecSocket, "")
			if serve != nil {
				l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
				if err != nil {
					t.Fatal(err)
				}
				defer l.Close()
				go serve(l) //nolint:errcheck // the client reports it
				t.Setenv(ExecSocket, l.Addr().String())
			}
			test(t)
		})
	}
}

func openFIFO(t *testing.T, flag int) *os.File {
	t.Helper()
	path := filepath.Join(t.TempDir(), "fifo")
	if err := unix.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, flag|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

// runWithHelper runs a script that starts a helper and ends with last. Only after that does the helper
// write more than a pipe holds to both outputs. It then reports that it is alive.
func runWithHelper(t *testing.T, within time.Duration, last string, release bool) (res checks.Result, report string) {
	t.Helper()
	reports, gate := openFIFO(t, os.O_RDONLY), openFIFO(t, os.O_RDWR)
	script := `exec 3>"$1" 4<"$2"; echo started >&3
		(read _ <&4 && head -c 2000000 /dev/zero && head -c 2000000 /dev/zero >&2 && echo alive >&3) &
		` + last
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	res = Run(ctx, []string{"/bin/sh", "-c", script, "sh", reports.Name(), gate.Name()}, nil)
	if release {
		if _, err := gate.WriteString("go\n"); err != nil {
			t.Fatal(err)
		}
	}
	if err := reports.SetReadDeadline(time.Now().Add(probeLimit)); err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(reports) // until the script and its helper are gone
	if err != nil {
		t.Fatal(err)
	}
	return res, string(text)
}

func TestHelperOutlivesScript(t *testing.T) {
	for last, want := range map[string]outcome{
		"exit 0": {true, checks.CauseNone, "exit status 0"},
		"exit 7": {false, checks.CauseExec, "exit status 7"},
	} {
		withEachRunner(t, func(t *testing.T) {
			res, report := runWithHelper(t, probeLimit, last, true)
			wantOutcome(t, res, want)
			if report != "started\nalive\n" {
				t.Errorf("the helper reports %q", report)
			}
		})
	}
}

func TestTimeoutKillsScriptWithHelper(t *testing.T) {
	withEachRunner(t, func(t *testing.T) {
		res, report := runWithHelper(t, time.Second, "wait", false)
		wantOutcome(t, res, outcome{false, checks.CauseTimeout, "killed because it did not end within its timeout"})
		if report != "started\n" {
			t.Errorf("the helper reports %q", report)
		}
	})
}
