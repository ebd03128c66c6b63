package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/audit/journal"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/shadow"
	"rhid/internal/sys/beat"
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
	m, err := model.New(cfg, opts.Node, model.Extra{Lacking: true})
	if err != nil {
		return nil, err
	}
	d := &Daemon{
		opts: opts, parts: opts.Parts, log: opts.Log, copy: make(chan struct{}, 1), notices: notices{model: make(chan *model.Model, 1)},
		notify: newNotifier(opts.Log, opts.Parts == nil), closers: &teardown{log: opts.Log}, phase: beat.PhaseOf(m.Self.Name),
	}
	if opts.Parts != nil {
		d.phase = opts.Parts.Phase
	}
	if opts.Shadow {
		if m, err = d.enterShadow(m); err != nil {
			return nil, err
		}
	}
	d.openJournal(m)
	d.pulse = &pulse{moved: d.alive()}
	if err := d.start(ctx, m, d.closers); err != nil {
		return nil, errors.Join(err, d.closers.run())
	}
	return d, nil
}

// Run runs the daemon and releases its resources; see the function Run.
func (d *Daemon) Run(ctx context.Context) error {
	err := d.serve(ctx, d.loop.m, d.closers)
	return errors.Join(err, d.closers.run())
}

// openJournal starts recording events. Without a state directory, as in a trial run, they are kept only in memory.
func (d *Daemon) openJournal(m *model.Model) {
	var kept *journal.Journal
	if c := m.Config; d.opts.Parts == nil {
		dir := ""
		_, err := os.Stat(c.Cluster.StateDir)
		if len(m.Nodes) > 1 || err == nil {
			err = os.MkdirAll(d.stateDir(m), 0o750) // the journal is its first user
		}
		if err == nil || len(m.Nodes) > 1 {
			dir = filepath.Join(d.stateDir(m), "journal")
		} else {
			d.log.Warn("the journal is kept in memory only", "error", err)
		}
		keep := journal.Keep{Age: c.Journal.MaxAge, Bytes: int64(c.Journal.MaxMegabytes) << 20}
		kept = journal.Open(dir, m.Self.Name, keep, d.log)
		d.closers.add("journal", kept.Close)
	}
	d.journal = newEvents(d.log, m.Self.Name, kept)
	if d.opts.Shadow {
		d.journal.reword = shadow.Hypothetical
	}
	d.closers.add("log", d.journal.flush)
	d.journal.add(control.Event{Kind: "daemon", Subject: m.Self.Name, What: control.Started, Detail: "version " + d.opts.Version})
}

// serve runs every task. The first failure cancels the others.
func (d *Daemon) serve(ctx context.Context, m *model.Model, closers *teardown) error {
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
	if d.opts.Parts == nil {
		c := m.Config.Control
		l, err := control.Listen(c.Socket, c.Group)
		if err != nil {
			return err
		}
		task("control", func(ctx context.Context) error { return control.Serve(ctx, l, d, d.log) })
		if c.MonitorSocket != "" {
			task("monitor", func(ctx context.Context) error {
				return control.ServeMonitor(ctx, c.MonitorSocket, c.MonitorGroup, d, d.log)
			})
		}
	}
	d.recordStartupConfig(m.Config)
	d.startTasks(m, task)
	task("loop", func(ctx context.Context) error {
		defer cancel()
		defer d.leave(ctx)
		return d.loop.run(ctx, d.opts.Stop, d.opts.Reload)
	})
	d.log.Info("started", "node", m.Self.Name, "version", d.opts.Version, "config", d.opts.File, "services", len(m.Services))
	err := g.Wait()
	closers.by = d.stopBy
	return err
}

// startTasks starts every goroutine other than the event loop.
func (d *Daemon) startTasks(m *model.Model, task func(name string, f func(context.Context) error)) {
	for _, e := range d.endpoints {
		task(e.key, e.serve)
	}
	if d.journal.kept != nil {
		task("alarms", d.watchAlarms)
		task("journals of others", d.copyJournals)
	}
	if d.parts == nil {
		task("notifications", d.notifyAll)
	}
	if d.parts == nil && d.speaker != nil {
		task("routers", func(ctx context.Context) error { return d.findRouters(ctx, m.Interfaces()) })
	}
	if d.shadow != nil {
		task("shadow", d.compareShadow)
	}
	task("kernel", d.world.Run)
	task("lease", func(ctx context.Context) error { return d.keepLease(ctx, m.Kernel) })
	task("announcer", d.announcer.Run)
	task("forwarder", func(ctx context.Context) error { d.forwarder.Run(ctx); return nil })
	task("checks", d.runner.Run)
	if d.speaker != nil {
		task("bgp", d.speaker.Run)
		task("carrier", d.watchCarrier)
	}
	if d.cluster != nil {
		task("cluster", d.cluster.Run)
	}
	if d.prober != nil {
		task("path probes", d.prober.Run)
	}
	if d.clients != nil {
		task("client watch", d.clients.Run)
	}
}

func (d *Daemon) leave(ctx context.Context) {
	if d.cluster == nil || d.stopBy.IsZero() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := d.cluster.Leave(ctx, "stopped"); err != nil {
		d.log.Warn("peers may have missed the leave message", "error", err)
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
		errs = append(errs, err)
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
