package daemons

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rhid/checks"
	"rhid/cluster/memnet"
	"rhid/internal/api/control"
	"rhid/internal/daemon"
)

// world is one cluster with its routers.
type world struct {
	t     *testing.T
	shape Shape
	dir   string
	net   *network
	wire  *memnet.Network
	hosts map[string]*host
	names []string
	file  *file // the newest configuration
	began time.Time
	law   *law
	words []word // of operators, the first said first
	diary []string
}

// host is one load-balancer host and the daemon on it, if one runs.
type host struct {
	name     string
	file     *file // that its daemon was given last
	on       bool
	stopping bool
	sick     map[string]bool // what it cannot serve, by its own fault or all servers'; and its uplink
	skew     time.Duration   // of its wall clock
	daemon   *daemon.Daemon
	prober   *prober
	probes   *probeSocket
	kernel   *ground

	forwarder *forwarder

	end  context.CancelFunc
	stop chan struct{}
	done chan struct{}
}

// uplink is the link that a host depends on: while it is down, others come first.
const uplink = "uplink"

func uplinkOf(check string) string {
	if check == "link:"+uplink {
		return uplink
	}
	return ""
}

func newWorld(t *testing.T, s Shape, seed uint64) *world {
	w := &world{t: t, shape: s, dir: dirOf(t), hosts: map[string]*host{}, began: time.Now(), file: newFile(s)}
	var routers []string
	for i := range routersCount {
		routers = append(routers, routerAddr(i))
	}
	w.net = newNetwork(routers...)
	w.net.reflect = !s.Blind
	w.wire = memnet.New(seed, memnet.Path{Delay: s.Delay, Loss: s.Loss})
	w.law = newLaw(w)
	w.net.gone, w.net.came = w.law.left, w.law.entered
	for i := range s.Nodes {
		n := nodeName(i)
		w.names = append(w.names, n)
		w.hosts[n] = &host{name: n, sick: map[string]bool{}, file: w.file}
	}
	return w
}

// dirOf makes a directory in memory where there is one: what daemons write to
// disk, they wait for.
func dirOf(t *testing.T) string {
	dir, err := os.MkdirTemp("/dev/shm", "sim")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) }) //nolint:errcheck,gosec // of a test
	return dir
}

// say writes a line into the diary.
func (w *world) say(format string, args ...any) {
	w.net.mu.Lock()
	defer w.net.mu.Unlock()
	w.note(format, args...)
}

// note is say for who holds the lock.
func (w *world) note(format string, args ...any) {
	w.diary = append(w.diary, fmt.Sprintf("%8.3f  ", time.Since(w.began).Seconds())+fmt.Sprintf(format, args...))
}

// start switches a host on; wiped says that its state directory is lost.
func (w *world) start(name string, wiped bool) {
	h := w.hosts[name]
	if on, _ := w.power(name); on {
		return
	}
	dir := filepath.Join(w.dir, name)
	if wiped {
		w.must(os.RemoveAll(dir))
	}
	w.must(os.MkdirAll(dir, 0o700))
	w.write(h)
	ctx, cancel := context.WithCancel(w.t.Context())
	spk, kernel := newSpeaker(w.net, name), newGround()
	h.prober = newProber(ctx, func(check checks.Spec) bool {
		unit := serviceOf(check.Name)
		if vip, _, _ := strings.Cut(check.Target, ":"); w.shape.Apart {
			unit += "-" + vip
		}
		w.net.mu.Lock()
		defer w.net.mu.Unlock()
		return !h.sick[cmp.Or(uplinkOf(check.Name), unit)]
	})
	h.end, h.stop, h.done = cancel, make(chan struct{}, 2), make(chan struct{})
	opts := daemon.Options{
		File: filepath.Join(dir, "rhid.yaml"), Node: name, Version: "sim", Log: slog.New(&logger{w: w, node: name}), Stop: h.stop,
		Wall: func() time.Time {
			w.net.mu.Lock()
			defer w.net.mu.Unlock()
			return time.Now().Add(h.skew)
		},
		Parts: &daemon.Parts{Kernel: kernel, Speaker: spk, Checks: h.prober, Transport: w.wire.Transport(nodeAddr(name), 7946)},
	}
	opts.Parts.Probes = w.openProbeSocket(h)
	h.forwarder = newForwarder(opts.Parts.Kernel.Addresses())
	opts.Parts.Forwarder = h.forwarder
	w.net.join(spk)
	d, err := daemon.New(ctx, opts)
	w.must(err)
	w.change(func() { h.daemon, h.kernel, h.on, h.stopping = d, kernel, true, false })
	done := h.done
	go func() {
		defer close(done)
		err := d.Run(ctx)
		if err != nil && ctx.Err() == nil {
			w.t.Errorf("%s: %v", name, err)
		}
	}()
}

// power says whether a host is on, and whether its daemon is being stopped.
func (w *world) power(name string) (on, stopping bool) {
	w.change(func() { on, stopping = w.hosts[name].on, w.hosts[name].stopping })
	return on, stopping
}

// change changes what is true of the world.
func (w *world) change(f func()) {
	w.net.mu.Lock()
	defer w.net.mu.Unlock()
	f()
}

func (w *world) write(h *host) {
	dir := filepath.Join(w.dir, h.name)
	w.must(os.WriteFile(filepath.Join(dir, "rhid.yaml"), []byte(h.file.text(dir)), 0o600))
}

func (w *world) must(err error) {
	if err != nil {
		w.t.Helper()
		w.t.Fatalf("%s\n%v", strings.Join(w.diary, "\n"), err)
	}
}

// kill ends a host's daemon, or the whole host, without a word.
func (w *world) kill(name string) {
	h := w.hosts[name]
	if on, _ := w.power(name); !on {
		return
	}
	w.change(func() { h.on, w.law.lost = false, time.Now() })
	w.net.lose(name)
	h.end()
	<-h.done
}

// shut stops a host's daemon in order.
func (w *world) shut(name string) {
	h := w.hosts[name]
	if on, stopping := w.power(name); !on || stopping {
		return
	}
	w.change(func() { h.stopping = true })
	h.stop <- struct{}{}
	ended, done := h.done, make(chan struct{})
	h.done = done // so that kill waits for all of it, and what follows does not end the next daemon
	go func() {
		defer close(done)
		<-ended
		w.net.lose(name)
		h.end()
		w.change(func() { h.on = false })
	}()
}

// sicken makes servers of a service work, or not, on some hosts.
func (w *world) sicken(service string, sick bool, names ...string) {
	for _, n := range names {
		h := w.hosts[n]
		w.change(func() { h.sick[service] = sick })
		if on, _ := w.power(n); on {
			h.prober.look()
		}
	}
}

// link changes the session of a host with all routers or one.
func (w *world) link(name string, up, refuses bool, routers ...int) {
	for _, r := range routers {
		w.net.set(name, routerAddr(r), up, refuses)
	}
}

// cut sets the paths between two groups of hosts.
func (w *world) cut(from, to []string, both, is bool) {
	if is {
		w.change(func() { w.law.lost = time.Now() })
	}
	for _, a := range from {
		for _, b := range to {
			if a == b {
				continue
			}
			p := memnet.Path{Cut: is, Delay: w.shape.Delay, Loss: w.shape.Loss}
			w.wire.Set(nodeAddr(a), nodeAddr(b), p)
			if both {
				w.wire.Set(nodeAddr(b), nodeAddr(a), p)
			}
		}
	}
}

// intend says a word of an operator on a host, which may refuse it.
func (w *world) intend(name string, i control.Intent) (taken bool) {
	i.Who, i.Why = "operator", "the world's"
	err := w.hosts[name].daemon.Intend(w.t.Context(), i)
	if err != nil {
		w.say("%s refuses: %v", name, err)
	}
	return err == nil
}

// reload gives a host the newest configuration.
func (w *world) reload(name string) {
	h := w.hosts[name]
	old := h.file
	w.change(func() { h.file = w.file })
	if on, stopping := w.power(name); !on || stopping {
		return
	}
	w.write(h)
	if err := h.daemon.Reload(w.t.Context(), true); err != nil {
		w.say("%s refuses the reload: %v", name, err)
		w.change(func() { h.file = old })
	}
}

// end ends the world.
func (w *world) end() {
	for _, n := range w.names {
		w.kill(n)
	}
	w.law.stop()
	time.Sleep(time.Minute) // memberlist's goroutines end late
}

// unfit says whether a host cannot serve a service, by its checks or by its uplink.
func (w *world) unfit(h *host, service string) bool {
	return h.sick[service] || w.shape.Uplink == "effect: down" && h.sick[uplink] || w.shape.Group == "effect: down" && h.sick[groupCheck]
}

// able says whether a host can serve a service and get its route out, as a
// daemon that runs and is not being stopped. The caller holds the lock.
func (w *world) able(name, service string) bool {
	h := w.hosts[name]
	return h.on && !h.stopping && !w.unfit(h, service) && slices.Contains(h.file.orders[serviceOf(service)], name) && w.net.exports(name)
}
