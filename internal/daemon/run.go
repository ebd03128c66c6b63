package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"rhid/checks/host"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/daemon/shadow"
	"rhid/internal/monitoring/audit/notify"
	"rhid/internal/sys/beat"
	"rhid/internal/sys/conncount"
	"rhid/internal/sys/hostnet"
)

// Run loads the configuration and runs until a stop request or a fatal error. A stop withdraws all routes, within
// stop.timeout. When ctx ends, Run returns at once without withdrawing.
func Run(ctx context.Context, opts Options) error {
	d, err := New(ctx, opts)
	if err != nil {
		return err
	}
	return d.Run(ctx)
}

// New performs all initialisation that can fail. The caller must then call Run; nothing is announced before.
func New(ctx context.Context, opts Options) (*Daemon, error) {
	cfg := opts.Config
	if cfg == nil {
		var err error
		if cfg, err = config.Load(opts.File, opts.Node); err != nil {
			return nil, err
		}
	}
	extra := model.Extra{Lacking: true, FreeMoves: new(host.FreeMoves)}
	switch {
	case opts.Parts != nil:
		extra.LAN = opts.Parts.LAN
	case !opts.Shadow:
		extra.LAN = model.FindLAN(cfg, opts.Node)
	}
	m, err := model.New(cfg, opts.Node, extra)
	if err == nil && opts.Parts == nil {
		m, err = m.WithDiscoveredDaemons(ctx)
	}
	if err != nil {
		return nil, err
	}
	d := &Daemon{
		opts: opts, log: opts.Log, systemd: newSystemd(opts.Log, opts.Parts == nil), closers: &teardown{log: opts.Log},
		phase: beat.PhaseOf(m.Self.Name), stateDir: StateDir(cfg.Cluster.StateDir, opts.Shadow), counter: new(conncount.Counter),
		hostView: hostnet.NewView(m.VRF), freeMoves: extra.FreeMoves, countNow: make(chan struct{}, 1),
	}
	var reword func(control.Event) (control.Event, bool)
	switch {
	case opts.Parts != nil:
		d.network = opts.Parts
		d.system = simulatedSystem{opts.Parts.Checks}
		d.phase = opts.Parts.Phase
	case opts.Shadow:
		d.log = d.log.With("shadow", true)
		d.log.Warn("shadow mode: nothing is announced, and no notification is sent")
		d.network = newShadowWatch()
		d.system = &hostSystem{log: d.log, view: d.hostView, isShadow: true}
		reword = shadow.Hypothetical
		if m, err = shadow.PresumeRouters(m); err != nil {
			return nil, err
		}
	default:
		system := &hostSystem{log: d.log, view: d.hostView}
		d.network = hostNetwork{log: d.log, system: system, counter: d.counter, phase: d.phase}
		d.system = system
	}
	d.journal = newEvents(d.log, m.Self.Name, d.system.openJournal(m, d.stateDir, d.closers))
	d.journal.reword = reword
	d.closers.add("log", d.journal.flush)
	d.journal.add(control.Event{Kind: "daemon", Subject: m.Self.Name, What: control.Started, Detail: "version " + opts.Version})
	d.pulse = &pulse{progressed: d.newProgressCheck()}
	if err := d.start(ctx, m); err != nil {
		return nil, errors.Join(err, d.closers.run())
	}
	return d, nil
}

// Run runs the daemon and releases its resources; see the function Run.
func (d *Daemon) Run(ctx context.Context) error {
	err := d.serve(ctx, d.loop.m)
	return errors.Join(err, d.closers.run())
}

// serve runs every task. The first failure cancels the others.
func (d *Daemon) serve(ctx context.Context, m *model.Model) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	task := func(name string, f func(context.Context) error) {
		g.Go(func() error {
			if err := f(ctx); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		})
	}
	d.network.attach(d, m, task)
	if err := d.system.serveControl(d, m.Config.Control, task); err != nil {
		cancel()
		return errors.Join(err, g.Wait())
	}
	d.recordStartupConfig(m.Config, d.opts.FileError)
	d.startTasks(m, task)
	task("loop", func(ctx context.Context) error {
		defer cancel()
		defer d.leave(ctx)
		return d.loop.run(ctx, d.opts.Stop, d.opts.Reload)
	})
	d.log.Info("started", "node", m.Self.Name, "version", d.opts.Version, "config", d.opts.File, "services", len(m.Services))
	return g.Wait()
}

// startTasks starts every goroutine other than the event loop.
func (d *Daemon) startTasks(m *model.Model, task taskStarter) {
	for _, e := range d.endpoints {
		task(e.key, e.serve)
	}
	if d.journal.kept != nil {
		task("alarms", d.alarms.Run)
		task("journals of others", d.journals.Run)
		task("service states", d.states.Run)
	}
	if removal, ok := errors.AsType[*removalError](d.opts.FileError); ok {
		task("confirmation", func(ctx context.Context) error { d.awaitConfirmation(ctx, removal.refused); return nil })
	}
	task("orphaned overrides", d.watchOrphans)
	task("kernel", d.world.Run)
	task("lease", func(ctx context.Context) error { return d.keepLease(ctx, m.Kernel) })
	task("announcer", d.announcer.Run)
	task("forwarder", func(ctx context.Context) error { d.forwarder.Run(ctx); return nil })
	task("checks", d.runner.Run)
	if d.speaker != nil {
		task("bgp", d.speaker.Run)
	}
	if d.cluster != nil {
		task("cluster", d.cluster.Run)
	}
	if d.prober != nil {
		task("path probes", d.prober.Run)
	}
	if d.standby != nil {
		task("standby probes", d.standby.Run)
	}
	if d.addresses != nil {
		task("address probes", func(ctx context.Context) error { d.addresses.Run(ctx, d.phase); return nil })
	}
	if d.clients != nil {
		task("client watch", d.clients.Run)
	}
}

// leave tells the peers that this node has stopped. It does so only after a stop request.
func (d *Daemon) leave(ctx context.Context) {
	if d.cluster == nil || d.closers.deadline.IsZero() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := d.cluster.Leave(ctx, "stopped"); err != nil {
		d.log.Warn("other nodes may have missed the leave message", "error", err)
	}
}

// Preflight checks the files, keys and directories that a node's daemon needs in order to start. It changes nothing.
// With all set, missing files of health checks are errors too, as they are in a reload.
func Preflight(cfg *config.Config, node string, all bool) error {
	_, err := model.New(cfg, node, model.Extra{Lacking: !all})
	errs := []error{err}
	if file := cfg.Cluster.KeyFile; len(cfg.Nodes) > 1 && file != "" {
		if _, err := cluster.LoadKeys(file); err != nil {
			errs = append(errs, fmt.Errorf("cluster.key_file: %w", err))
		}
	}
	if all {
		_, err := cfg.DNS.LoadClients()
		errs = append(errs, err, notify.CheckTemplates(cfg, config.ReadFile))
	}
	if cfg.DNS != nil {
		if _, err := os.Stat(filepath.Dir(filepath.Dir(cfg.DNS.Socket))); err != nil {
			errs = append(errs, fmt.Errorf("dns.socket: %s cannot be made: %w", cfg.DNS.Socket, err))
		}
	}
	for _, socket := range []string{cfg.Control.Socket, cfg.Control.MonitorSocket} {
		if above := filepath.Dir(filepath.Dir(socket)); socket != "" {
			if _, err := os.Stat(above); err != nil {
				errs = append(errs, fmt.Errorf("control: %s cannot be made: %w", socket, err))
			}
		}
	}
	return errors.Join(errs...)
}
