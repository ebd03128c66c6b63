package rollout

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rhid/internal/api/control"
	"rhid/internal/api/controlhttp"
	"rhid/internal/config"
	"rhid/internal/daemon"
	"rhid/internal/sys/async"
)

// relayCommand makes the test binary stand in for ssh: it connects to the socket of a host's agent.
const relayCommand = "relay-to-agent"

func TestMain(m *testing.M) {
	if len(os.Args) < 3 || os.Args[1] != relayCommand {
		m.Run()
		return
	}
	host := os.Args[slices.Index(os.Args, "--")+1]
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: filepath.Join(os.Args[2], host)})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	go func() {
		_, _ = io.Copy(conn, os.Stdin)
		_ = conn.CloseWrite()
	}()
	_, _ = io.Copy(os.Stdout, conn)
}

// pairConfig has a service that only DNS steers, so it needs no router.
const pairConfig = `cluster:
  port: 19947
  key_file: ${dir}/state/gossip.keys
  state_dir: ${dir}/state
  detection: lan
  settle_timeout: 1s
  convergence_time: 1s
  path_probes: false
control: {socket: "${dir}/s"}
vip: {bind: never}
sites: [{name: main}]
nodes:
  - {name: a, site: main, address: NET.1, vars: {dir: ROOT/a}}
  - {name: b, site: main, address: NET.2, vars: {dir: ROOT/b}}
dns:
  listen: ["self:19053"]
  socket: ${dir}/dns/s
  clients: {file: "${dir}/clients.csv"}
  regions: {north: [main]}
  zones:
    - zone: bank.example
      nameservers: {ns1: [192.0.2.53]}
      names: [{name: atm, services: [atm], answers: [{address: 192.0.2.80, site: main}]}]
services:
  - name: atm
    description: alice0 bob0
    order: [a, b]
    check: {type: file, path: "${dir}/ready", interval: 200ms, timeout: 150ms, rise: 1}
`

const firstClients = "10.0.0.0/8,north,\n"

// pair is two daemons on loopback, with an agent for each login.
type pair struct {
	t    *testing.T
	root string
	a, b *testHost
}

type testHost struct {
	name, address, dir string
	client             *controlhttp.Client

	stopDaemon func()
	starts     atomic.Int32
}

// startDaemon runs a daemon until stopDaemon is called.
func (h *testHost) startDaemon() error {
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	h.stopDaemon = func() {
		stop()
		running.Wait()
	}
	d, err := daemon.New(ctx, daemon.Options{File: h.file(), Node: h.name, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	h.starts.Add(1)
	running.Go(func() { _ = d.Run(ctx) }) // it ends with the context
	return nil
}

// runProgram does for the daemon in this process what systemctl restart and rhid drain do.
func (h *testHost) runProgram(ctx context.Context, _ string, args ...string) error {
	isDone := func(s *control.Status) bool { return s.State == "running" }
	switch args[0] {
	case "restart":
		h.stopDaemon()
		if err := h.startDaemon(); err != nil {
			return err
		}
	case "drain":
		if err := h.client.Intend(ctx, control.Intent{Kind: "drain", Subject: "node:" + h.name, Why: drainReason}); err != nil {
			return err
		}
		isDone = func(s *control.Status) bool { return len(findNode(s, h.name).Announcing) == 0 }
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for async.Sleep(ctx, 50*time.Millisecond) {
		if s, err := h.client.Status(ctx); err == nil && isDone(&s) {
			return nil
		}
	}
	return ctx.Err()
}

func (h *testHost) file() string { return h.dir + "/rhid.yaml" }

var pairs atomic.Int32

func startPair(t *testing.T) *pair {
	t.Helper()
	t.Parallel()
	root, err := os.MkdirTemp("", "rhid") // t.TempDir is too long for a socket path
	must(t, err)
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	p := &pair{t: t, root: root}
	t.Cleanup(func() {
		stop()
		running.Wait()
		for _, h := range p.hosts() {
			if h.stopDaemon != nil {
				h.stopDaemon()
			}
		}
		must(t, os.RemoveAll(root))
	})
	subnet := fmt.Sprintf("127.%d.%d", 130+pairs.Add(1), os.Getpid()%256)
	p.a = &testHost{name: "a", address: subnet + ".1", dir: root + "/a"}
	p.b = &testHost{name: "b", address: subnet + ".2", dir: root + "/b"}
	for _, h := range p.hosts() {
		write(t, h.file(), strings.NewReplacer("NET", subnet, "ROOT", root).Replace(pairConfig))
		write(t, h.dir+"/state/gossip.keys", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n")
		write(t, h.dir+"/clients.csv", firstClients)
		write(t, h.dir+"/ready", "")
		must(t, h.startDaemon())
		h.client = controlhttp.NewClient(h.dir + "/s")
		logins, err := net.Listen("unix", filepath.Join(root, h.address))
		must(t, err)
		context.AfterFunc(ctx, func() { logins.Close() })
		running.Go(func() { h.serveLogins(ctx, logins) })
	}
	p.awaitRest()
	return p
}

func (p *pair) hosts() []*testHost { return []*testHost{p.a, p.b} }

func (h *testHost) serveLogins(ctx context.Context, logins net.Listener) {
	for {
		conn, err := logins.Accept()
		if err != nil {
			return
		}
		agent := Agent{
			Path: h.file(), Socket: h.dir + "/s", Archive: h.dir + "/agent/archive", History: h.dir + "/agent/history", DaemonDir: h.dir + "/state",
			hostName: h.name, runProgram: h.runProgram,
			Preflight: func(cfg *config.Config, node string) error { return daemon.Preflight(cfg, node, true) },
		}
		_ = agent.Serve(ctx, conn, conn) // the tests look at the files
		conn.Close()
	}
}

func (p *pair) awaitRest() {
	p.t.Helper()
	for _, h := range p.hosts() {
		for began := time.Now(); async.Sleep(p.t.Context(), 50*time.Millisecond); {
			s, err := h.client.Status(p.t.Context())
			if err == nil && s.State == "running" && s.Cluster.Certainty == "settled" && s.Services[0].Fitness.String() == "ready" {
				break
			}
			if time.Since(began) > time.Minute {
				p.t.Fatalf("%s does not come to rest: %v, %+v", h.name, err, s)
			}
		}
	}
}

func (p *pair) ssh() SSH {
	self, err := os.Executable()
	must(p.t, err)
	return SSH{Command: []string{self, relayCommand, p.root}}
}

// fetch does what rhid config fetch does, and returns the main file.
func (p *pair) fetch(from *testHost, revision int) string {
	p.t.Helper()
	fetched, err := p.ssh().Fetch(from.address, revision)
	must(p.t, err)
	dir := p.t.TempDir()
	for _, source := range slices.Concat(fetched.Sources, fetched.Data) {
		write(p.t, filepath.Join(dir, source.Path), string(source.Content))
	}
	must(p.t, fetched.RecordBase(dir+"/rhid.yaml"))
	return dir + "/rhid.yaml"
}

// equip connects a rollout to the pair.
func (p *pair) equip(r *Rollout) {
	r.SSH = p.ssh()
	r.Wait = 30 * time.Second
	r.settle = time.Nanosecond
	r.Report = func(string, string) {}
	r.Warn = func(text string) { p.t.Errorf("warning: %s", text) }
	r.Waiting = func([]string, *control.Status) {}
}

// dryRun returns the plan for a file.
func (p *pair) dryRun(r Rollout) (Plan, error) {
	r.DryRun = true
	p.equip(&r)
	defer r.Close()
	return r.Prepare()
}

// rollOut runs a rollout for an operator who declines every question.
func (p *pair) rollOut(r Rollout) error {
	p.equip(&r)
	defer r.Close()
	plan, err := r.Prepare()
	if err != nil {
		return err
	}
	if len(plan.Losses) > 0 {
		return fmt.Errorf("asked about %q", plan.Losses)
	}
	return r.Run(p.t.Context())
}

// wantEverywhere checks that a file of both hosts has a text, and that the daemons run their files for good.
func (p *pair) wantEverywhere(name, text string) {
	p.t.Helper()
	for _, h := range p.hosts() {
		if got := readText(p.t, filepath.Join(h.dir, name)); !strings.Contains(got, text) {
			p.t.Fatalf("%s of %s lacks %q:\n%s", name, h.name, text, got)
		}
		cfg, err := config.LoadAlone(h.file(), h.name)
		must(p.t, err)
		if s, err := h.client.Status(p.t.Context()); err != nil || s.Config.Digest != cfg.Written.Digest || !s.Config.RollbackAt.IsZero() {
			p.t.Fatalf("%s does not run its file: %+v, %v", h.name, s.Config, err)
		}
	}
}

// wantEvent waits until both daemons have journalled an event. One of them may have to hear of it first.
func (p *pair) wantEvent(what, detail string) {
	p.t.Helper()
	isWanted := func(e control.Event) bool { return e.What == what && strings.HasSuffix(e.Detail, detail) }
	for _, h := range p.hosts() {
		for began := time.Now(); async.Sleep(p.t.Context(), 50*time.Millisecond); {
			events, err := h.client.Events(p.t.Context(), 0, 0)
			must(p.t, err)
			if slices.ContainsFunc(events, isWanted) {
				break
			}
			if time.Since(began) > 20*time.Second {
				p.t.Fatalf("%s has no event %q with %q: %+v", h.name, what, detail, events)
			}
		}
	}
}
