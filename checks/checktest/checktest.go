// Package checktest has helpers for the tests of check types.
package checktest

import (
	"context"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"rhid/checks"
)

// ProbeLimit is the timeout of probes that should finish; ShortLimit is for those that should time out.
const (
	ProbeLimit = 10 * time.Second
	ShortLimit = 300 * time.Millisecond
)

// ProbeWithin runs one probe with the timeout limit, and checks the times in its result.
func ProbeWithin(t *testing.T, p checks.Prober, limit time.Duration) checks.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	res := p.Probe(ctx)
	if res.Start.IsZero() || res.Took <= 0 || res.Took > checks.Millis(limit+ProbeLimit/2) {
		t.Errorf("probe began at %s and took %s, with a limit of %s", res.Start, res.Took, limit)
	}
	return res
}

// ProbeOnce runs one probe. Like a Runner, it repeats a probe with a limit shorter than ProbeLimit if this process
// stalled for much of that time, because the result then says little about the target.
func ProbeOnce(t *testing.T, p checks.Prober, limit time.Duration) (res checks.Result) {
	t.Helper()
	for range 10 {
		still := StoodStill(func() { res = ProbeWithin(t, p, limit) })
		if limit >= ProbeLimit || still < ShortLimit/4 {
			break
		}
		t.Logf("this process stalled for %s; repeating the probe after: %s", still.Round(time.Millisecond), res.Detail)
	}
	return res
}

// WantProblems asserts that the problems of o, formatted as "key: message", have the prefixes in want.
func WantProblems(t *testing.T, o checks.Options, want ...string) {
	t.Helper()
	got := o.Problems()
	if len(got) != len(want) {
		t.Fatalf("%+v, want %q", got, want)
	}
	for i, p := range got {
		if s := p.Key + ": " + p.Msg; !strings.HasPrefix(s, want[i]) {
			t.Errorf("%q, want %q", s, want[i])
		}
	}
}

// Accept listens on addr and calls f for each connection in turn.
func Accept(t *testing.T, network, addr string, f func(net.Conn)) net.Addr {
	t.Helper()
	l, err := net.Listen(network, addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			f(c)
		}
	}()
	return l.Addr()
}

// StoodStill runs f and returns the longest scheduling stall of this process meanwhile.
func StoodStill(f func()) time.Duration {
	last := time.Now()
	longest := time.Duration(0)
	over := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(5 * time.Millisecond)
		defer tick.Stop()
		for more := true; more; {
			select {
			case <-tick.C:
			case <-over:
				more = false
			}
			now := time.Now()
			longest = max(longest, now.Sub(last))
			last = now
		}
	}()
	f()
	close(over)
	<-done
	return longest
}

// OpenFiles counts the descriptors of the test process.
func OpenFiles(t *testing.T) int {
	t.Helper()
	es, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(es)
}

// Eventually polls until a condition holds, and fails the test after a minute.
func Eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	end := time.Now().Add(time.Minute) // generous: only a failing test waits this long
	for !holds() {
		if time.Now().After(end) {
			t.Fatalf("did not come about: %s", what)
		}
		<-tick.C
	}
}

// OwnedDir is a directory for the data of a daemon that does not run as root.
func OwnedDir(t *testing.T, user string) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "rhid-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // a child of the daemon may still write there
		Eventually(t, "its files are gone", func() bool { return os.RemoveAll(dir) == nil })
	})
	Own(t, user, dir)
	return dir
}

// Own changes the owner of files, recursively.
func Own(t *testing.T, user string, files ...string) {
	t.Helper()
	if out, err := exec.Command("chown", append([]string{"-R", user}, files...)...).CombinedOutput(); err != nil {
		t.Fatalf("chown: %v: %s", err, out)
	}
}

// Command runs a command, and fails the test if it fails.
func Command(t *testing.T, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v; scripts/install-test-deps.sh installs it\n%s", name, err, out)
	}
}

// Keep writes a file that only user can read.
func Keep(t *testing.T, user, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	Own(t, user, file)
}
