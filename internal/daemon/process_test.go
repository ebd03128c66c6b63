package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"testing"
	"time"

	"rhid/internal/api/control"
)

// childEnv makes the test binary run a daemon: "file node". Each daemon under
// test is a process of its own, so that tests can kill it and send it signals.
const childEnv = "RHID_TEST_DAEMON"

func TestMain(m *testing.M) {
	if what := os.Getenv(childEnv); what != "" {
		os.Exit(child(what))
	}
	os.Exit(m.Run())
}

// child runs a daemon that handles signals as `rhid run` does.
func child(what string) int {
	var file, node string
	if _, err := fmt.Sscan(what, &file, &node); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 2
	}
	stop := make(chan struct{}, 3)
	reload := make(chan struct{}, 1)
	sigs := make(chan os.Signal, 8)
	signal.Notify(sigs, syscall.SIGTERM, syscall.SIGHUP)
	go func() {
		for s := range sigs {
			if s == syscall.SIGHUP {
				reload <- struct{}{}
			} else {
				stop <- struct{}{}
			}
		}
	}()
	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	opts := Options{File: file, Node: node, Version: "test", Log: log, Stop: stop, Reload: reload,
		Wall: func() time.Time { return steppedClock(file) }}
	d, err := New(context.Background(), opts)
	if err == nil {
		go flood(d, file)
		err = d.Run(context.Background())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// flood records 10,000 events per second while file+".flood" exists.
func flood(d *Daemon, file string) {
	n := 0
	for range time.Tick(10 * time.Millisecond) {
		if _, err := os.Stat(file + ".flood"); err != nil {
			continue
		}
		for range 100 {
			n++
			d.journal.add(control.Event{Kind: "link", Subject: "flood", What: "up", Detail: strconv.Itoa(n)})
		}
	}
}

// steppedClock returns the wall clock plus the offset in file+".clock".
func steppedClock(file string) time.Time {
	b, err := os.ReadFile(file + ".clock")
	if err != nil {
		return time.Now()
	}
	off, err := time.ParseDuration(string(b))
	if err != nil {
		return time.Time{}
	}
	return time.Now().Round(0).Add(off)
}

// process is a daemon's process.
type process struct {
	t    *testing.T
	node string
	cmd  *exec.Cmd
	log  *os.File
	done chan error
	over bool
}

// spawn starts a daemon; it is killed when the test ends.
func spawn(t *testing.T, file, node string) *process {
	t.Helper()
	log, err := os.CreateTemp(t.TempDir(), node+"-*.log")
	if err != nil {
		t.Fatal(err)
	}
	p := &process{t: t, node: node, log: log, done: make(chan error, 1), cmd: exec.Command(os.Args[0])}
	p.cmd.Env = append(os.Environ(), childEnv+"="+file+" "+node, "GODEBUG=multipathtcp=0")
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { p.done <- p.cmd.Wait() }()
	t.Cleanup(func() {
		p.kill()
		if t.Failed() || os.Getenv("RHID_TEST_LOGS") != "" {
			b, err := os.ReadFile(log.Name())
			t.Logf("log of %s (%v):\n%s", node, err, b)
		}
		log.Close() //nolint:errcheck,gosec // read already
	})
	return p
}

func (p *process) signal(s syscall.Signal) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(s); err != nil {
		p.t.Errorf("%s: %v", p.node, err)
	}
}

// kill ends the daemon with SIGKILL.
func (p *process) kill() {
	if p.over {
		return
	}
	p.signal(syscall.SIGKILL)
	<-p.done //nolint:errcheck // killed
	p.over = true
}

// ended waits for a daemon that was asked to stop.
func (p *process) ended() {
	p.t.Helper()
	select {
	case err := <-p.done:
		p.over = true
		if err != nil {
			p.t.Errorf("%s: %v", p.node, err)
		}
	case <-time.After(limit):
		p.t.Errorf("%s does not end", p.node)
	}
}
