package host

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rhid/checks"
)

// An exec check gives the same result through ServeExec as in the daemon.
func TestExecThroughServer(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- ServeExec(l) }()
	ask := func(ctx context.Context, within time.Duration, script string) checks.Result {
		t.Helper()
		ctx, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		p, err := (&execOptions{Shell: true, Command: []string{script}, WarningIs: "ok"}).Prober(checks.Target{Limit: within})
		if err != nil {
			t.Fatal(err)
		}
		return p.Probe(ctx)
	}
	scripts := []string{"echo fine", "echo careful; exit 1", "echo bad >&2; exit 2", "kill -9 $$", "head -c 2000000 /dev/zero"}
	for _, s := range scripts {
		t.Setenv(ExecSocket, "")
		want := ask(t.Context(), time.Minute, s)
		t.Setenv(ExecSocket, path)
		if got := ask(t.Context(), time.Minute, s); got != want || got.Detail == "" {
			t.Errorf("%s: %+v, want %+v", s, got, want)
		}
	}
	if res := ask(t.Context(), time.Second, "echo slow; sleep 60"); res.Cause != checks.CauseTimeout ||
		!strings.Contains(res.Detail, "1s: slow") {
		t.Errorf("too slow: %+v", res)
	}
	fifo := filepath.Join(t.TempDir(), "started")
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		if res := ask(t.Context(), time.Minute, "mkfifo "+fifo+"; cat "+fifo); !res.OK {
			t.Errorf("reader: %+v", res)
		}
		cancel()
	}()
	if res := ask(ctx, time.Minute, "until test -p "+fifo+"; do :; done; echo go >"+fifo+"; sleep 60"); res.Cause != checks.CauseInternal {
		t.Errorf("stopped: %+v", res)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
	if res := ask(t.Context(), time.Minute, "true"); !res.Blind {
		t.Errorf("with nobody to run it: %+v", res)
	}
}
