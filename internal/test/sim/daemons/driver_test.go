//go:debug randseednop=0

package daemons

import (
	"context"
	"fmt"
	"log/slog"
	global "math/rand" //nolint:depguard // memberlist draws from it
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster/memnet"
	"rhid/internal/api/control"
	"rhid/internal/daemon"
	"rhid/internal/monitoring/report"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/sys/beat"
	"rhid/internal/test/sim"
)

// driver is the sim.Driver that runs whole daemons.
type driver struct {
	driverOptions

	t     *testing.T
	world *sim.World
	dir   string
	wire  *memnet.Network
	nodes map[string]*node
}

type driverOptions struct {
	seed        uint64
	gossip      memnet.Path
	noProbes    bool
	staticVIPs  bool // the hosts have their VIPs without rhid
	forceReload bool
	unitOf      func(checks.Spec) string // the key of a check in sim.Host.Failed
}

// node is a host and the daemon on it, if one runs.
type node struct {
	*sim.Host

	file *file         // that the harness gave it last
	skew time.Duration // of its wall clock

	starts uint64 // of its daemon

	daemon    *daemon.Daemon
	checker   *checker
	speaker   *speaker
	probes    *probeSocket
	kernel    *fakeKernel
	forwarder *forwarder

	cancel context.CancelFunc
	stop   chan struct{}
	done   chan struct{}
}

func newDriver(t *testing.T, w *sim.World, opts driverOptions) *driver {
	global.Seed(int64(opts.seed)) //nolint:staticcheck // memberlist accepts no other source
	d := &driver{driverOptions: opts, t: t, world: w, dir: tempDir(t), wire: memnet.New(opts.seed, opts.gossip), nodes: map[string]*node{}}
	for _, h := range w.Hosts {
		d.nodes[h.Name] = &node{Host: h}
	}
	return d
}

// tempDir prefers a directory in memory, because daemons wait for what they write.
func tempDir(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "sim")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) }) //nolint:errcheck,gosec // of a test
	return dir
}

func (d *driver) must(err error) {
	if err != nil {
		d.t.Helper()
		var trace string
		d.world.Locked(func() { trace = d.world.Trace() })
		d.t.Fatalf("%s\n%v", trace, err)
	}
}

// writeConfig writes a node's configuration file, with the paths of its own, and returns the file's path.
func (d *driver) writeConfig(name, text string) string {
	dir := filepath.Join(d.dir, name)
	own := filepath.Join(d.dir, "${host}") // a variable, or the configurations would differ
	text = regexp.MustCompile(`\{name: (\w+), site: `).ReplaceAllString(text, "{name: $1, vars: {host: $1}, site: ")
	text = strings.Replace(text, "cluster: {", `cluster: {state_dir: "`+own+`", `, 1) + `control: {socket: "` + own + "/s\"}\n"
	path := filepath.Join(dir, "rhid.yaml")
	d.must(os.MkdirAll(dir, 0o700))
	d.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (d *driver) Start(h *sim.Host) {
	w := d.world
	n := d.nodes[h.Name]
	ctx, cancel := context.WithCancel(d.t.Context())
	w.Locked(func() {
		n.speaker, n.kernel, n.probes = newSpeaker(w, h), newFakeKernel(), &probeSocket{d, h, make(chan probeDatagram, 256)}
		n.forwarder = newForwarder()
	})
	n.checker = newChecker(ctx, func(check checks.Spec) (passes bool) {
		w.Locked(func() { passes = !h.Failed[d.unitOf(check)] })
		return passes
	})
	n.starts++
	phase := beat.PhaseOf(fmt.Sprint(h.Name, "/", d.seed))
	parts := &daemon.Parts{
		Kernel: n.kernel, Speaker: n.speaker, Checks: n.checker, Forwarder: n.forwarder, Transport: d.wire.Transport(h.Address, 7946),
		Phase: phase, Random: rand.NewPCG(uint64(phase), n.starts),
	}
	if !d.noProbes && w.SendsProbes(h) {
		parts.Probes = n.probes
	}
	done := make(chan struct{})
	n.cancel = cancel
	n.stop = make(chan struct{}, 2)
	n.done = done
	running, err := daemon.New(ctx, daemon.Options{
		File: d.writeConfig(h.Name, h.Config), Node: h.Name, Version: "sim", Log: slog.New(&logger{w, h.Name}), Stop: n.stop, Parts: parts,
		Wall: func() (now time.Time) {
			w.Locked(func() { now = time.Now().Add(n.skew) })
			return now
		},
	})
	d.must(err)
	w.Locked(func() { n.daemon = running })
	go func() {
		defer close(done)
		if err := running.Run(ctx); err != nil && ctx.Err() == nil {
			d.t.Errorf("%s: %v", h, err)
		}
	}()
}

func (d *driver) Kill(h *sim.Host) {
	n := d.nodes[h.Name]
	n.cancel()
	<-n.done
}

func (d *driver) Stop(h *sim.Host) {
	n := d.nodes[h.Name]
	n.stop <- struct{}{}
	exited := n.done
	cancel := n.cancel
	done := make(chan struct{})
	n.done = done // Kill must wait for the power-off, which would otherwise hit the next daemon
	go func() {
		defer close(done)
		<-exited
		cancel()
		d.world.PowerOff(h)
	}()
}

// close ends the daemons and the world, so that the bubble can end.
func (d *driver) close() {
	for _, h := range d.world.Hosts {
		d.world.Kill(h)
	}
	d.world.Close()
	time.Sleep(time.Minute) // memberlist's goroutines end late
}

func (d *driver) Reload(h *sim.Host) error {
	d.writeConfig(h.Name, h.Config)
	_, err := d.nodes[h.Name].daemon.ReloadWith(d.t.Context(), control.ReloadRequest{Force: d.forceReload})
	return err
}

// Override gives the command to the first node that runs.
func (d *driver) Override(o sim.Override) error {
	first := -1
	d.world.Locked(func() { first = slices.IndexFunc(d.world.Hosts, func(h *sim.Host) bool { return h.On && !h.Stopping }) })
	if first < 0 {
		return fmt.Errorf("no node can take %s of %s", o.Kind, o.Subject)
	}
	intent := control.Intent{Kind: o.Kind, Subject: o.Subject, Arg: o.Arg, Clear: o.Clear, Who: "operator", Why: "simulation"}
	return d.nodes[d.world.Hosts[first].Name].daemon.Intend(d.t.Context(), intent)
}

func (d *driver) ChecksChanged(h *sim.Host) { d.nodes[h.Name].checker.report() }

func (d *driver) Status(h *sim.Host, service string) sim.Status {
	snapshot, err := d.nodes[h.Name].daemon.Snapshot(d.t.Context())
	d.must(err)
	self := &snapshot.View.Nodes[slices.Index(d.world.Hosts, h)]
	for i := range snapshot.Services {
		if s := &snapshot.Services[i]; s.Model.Name == service && !s.Remote {
			return sim.NewStatus(h.Name, &s.Plan, s.State.Fitness, self.Service(service).Handover)
		}
	}
	return sim.Status{}
}

func (d *driver) Assess(h *sim.Host, service string) report.Assessment {
	snapshot, err := d.nodes[h.Name].daemon.Snapshot(d.t.Context())
	d.must(err)
	i := slices.IndexFunc(snapshot.Services, func(s report.Service) bool { return s.Model.Name == service })
	return snapshot.Assess(&snapshot.Services[i])
}

func (d *driver) Alarms(h *sim.Host) []control.Alarm {
	status, err := d.nodes[h.Name].daemon.Status(d.t.Context())
	d.must(err)
	return slices.DeleteFunc(status.Alarms, func(a control.Alarm) bool { return a.Code == "insecure" }) // as every simulated cluster is
}

func (d *driver) RoutesChanged(h *sim.Host, _ *sim.VIP) { d.nodes[h.Name].speaker.wake() }

func (d *driver) ServiceProbeArrived(h *sim.Host, packet pathprobe.ServicePacket) {
	if socket := d.nodes[h.Name].probes; socket != nil && len(socket.inbox) < cap(socket.inbox) {
		socket.inbox <- probeDatagram{service: packet}
	}
}

func (d *driver) TopologyChanged() {
	for _, from := range d.world.Hosts {
		d.nodes[from.Name].speaker.wake()
		for _, to := range d.world.Hosts {
			path := d.gossip
			if path.Cut = !d.world.GossipPasses(from, to); path.Cut != d.wire.Path(from.Address, to.Address).Cut {
				d.wire.Set(from.Address, to.Address, path)
			}
		}
	}
}

func (d *driver) HasVIP(h *sim.Host, vip *sim.VIP) bool {
	kernel := d.nodes[h.Name].kernel
	return d.staticVIPs || (kernel != nil && kernel.addresses.has(vip.Prefix))
}

// logger writes a daemon's service events and warnings into the trace.
type logger struct {
	world *sim.World
	node  string
}

func (l *logger) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }
func (l *logger) WithAttrs([]slog.Attr) slog.Handler               { return l }
func (l *logger) WithGroup(string) slog.Handler                    { return l }

func (l *logger) Handle(_ context.Context, r slog.Record) error {
	attrs := map[string]string{}
	r.Attrs(func(a slog.Attr) bool {
		attrs[a.Key] = a.Value.String()
		return true
	})
	l.world.Locked(func() {
		if r.Message == "event" && (attrs["kind"] == "service" || attrs["kind"] == "daemon") {
			level := ""
			if r.Level > slog.LevelInfo {
				level = r.Level.String() + ": "
			}
			l.world.Tracef("   %s: %s%s %s, %s: %s", l.node, level, attrs["what"], attrs["subject"], attrs["code"], attrs["detail"])
		} else if r.Level >= slog.LevelWarn {
			l.world.Tracef("   %s: %s %v", l.node, r.Message, attrs)
		}
	})
	return nil
}
