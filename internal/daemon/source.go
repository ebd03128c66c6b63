package daemon

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"rhid/announce"
	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/api/report"
	"rhid/internal/config"
	"rhid/internal/config/model"
)

// Status returns the report for `rhid status`.
func (d *Daemon) Status(ctx context.Context) (control.Status, error) {
	snap, err := d.Snapshot(ctx)
	if err != nil {
		return control.Status{}, err
	}
	return report.Status(snap), nil
}

// Explain returns the report for `rhid explain`.
func (d *Daemon) Explain(ctx context.Context, name string) (control.Explanation, error) {
	snap, err := d.Snapshot(ctx)
	if err != nil {
		return control.Explanation{}, err
	}
	return report.Explain(snap, name)
}

// Snapshot collects the state of the event loop, the checks and the backends.
func (d *Daemon) Snapshot(ctx context.Context) (*report.Snapshot, error) {
	s, err := d.alarmSnapshot(ctx, d.announcer.Status, nil)
	if err != nil {
		return nil, err
	}
	for _, st := range d.runner.Status() {
		s.Runs[st.ID] = st
	}
	if d.speaker != nil {
		s.Exportable = d.speaker.Exportable()
	}
	return s, nil
}

// alarmSnapshot returns only the fields that alarms need, because it is called continually. The snapshot's Services
// overwrite buffer, which may be nil.
func (d *Daemon) alarmSnapshot(ctx context.Context, vips func() []announce.VIPStatus, buffer []report.Service) (*report.Snapshot, error) {
	s := &report.Snapshot{Version: d.opts.Version, File: d.opts.File, Runs: map[string]checks.Status{}, Services: buffer}
	var overrides []cluster.Intent // those that the engine applies
	if err := d.inLoop(ctx, func(l *loop) error { l.fill(s); overrides = l.engine.Overrides(); return nil }); err != nil {
		return nil, err
	}
	s.VIPs = vips()
	for i := range s.VIPs {
		if corrected, ok := s.Overruled[s.VIPs[i].Prefix]; ok {
			s.VIPs[i] = corrected
		}
	}
	if d.cluster != nil {
		v := d.cluster.SparseView()
		v.Intents = overrides
		s.View, s.PeerAlarms = &v, d.notices.exchange.ofLivePeers(&v)
	}
	if d.shadow != nil { // its sessions are only presumed
		s.Shadow = d.shadow.status()
	} else if d.speaker != nil {
		s.Neighbours = d.speaker.Neighbours()
	}
	if d.bfd != nil {
		s.BFD = d.bfd.Sessions()
	}
	if d.opts.Parts == nil { // a simulation does not use the real host
		d.addHostAlarms(s)
		s.Unread, s.Alone = s.Model.Backends.Unread(), d.world.Alone()
	}
	s.Alarms = slices.Concat(s.Alarms, d.diskAlarms(s.View), d.checkWarnings(s.Model))
	for _, e := range d.endpoints {
		s.Alarms = append(s.Alarms, e.alarms(s.Now)...)
	}
	if d.journal.kept != nil {
		s.Alarms = slices.Concat(s.Alarms, d.journal.kept.Alarms(s.Now), d.notices.alarms())
	}
	return s, nil
}

// fill copies the state that only the loop may read.
func (l *loop) fill(s *report.Snapshot) {
	s.SetEngine(l.engine.Status(s.Services))
	s.Forwarding, s.DNS = l.forwarding.report, l.dns.observe(time.Now())
	s.Now, s.Loaded, s.Refused, s.Pace, s.Strangers = time.Now(), l.loaded, l.lastErr, l.pace, l.foreignRoutes.alarms
	s.RefusedAt, s.Latency = l.failedAt, l.d.latency.Load().Status()
	if pending := l.d.reloads.rollback; pending != nil {
		s.RollbackAt = pending.at
	}
}

// Events returns the events after since, and waits if there are none.
func (d *Daemon) Events(ctx context.Context, since uint64) ([]control.Event, error) {
	return d.journal.after(ctx, since), nil
}

// Report feeds application results to the report checks. It bypasses the event loop, which only needs the resulting state changes.
func (d *Daemon) Report(_ context.Context, rs []control.Report) error {
	at := time.Now()
	known := *d.reported.Load()
	for _, r := range rs {
		switch ids, here := known[r.Service]; {
		case !here:
			return fmt.Errorf("service %q on this node: %w", r.Service, control.ErrNotFound)
		case len(ids) == 0:
			return fmt.Errorf("%w: service %q has no check of type report, so the results would be ignored", control.ErrRefused, r.Service)
		}
	}
	for _, r := range rs {
		c := checks.Counts{OK: r.OK, Fail: r.Fail, Latency: checks.Millis(r.Latency()), Detail: r.Detail}
		for _, id := range known[r.Service] {
			d.runner.Feed(id, c, at)
		}
	}
	return nil
}

// TestCheck runs a check once, now.
func (d *Daemon) TestCheck(ctx context.Context, name string) ([]control.CheckTest, error) {
	var m *model.Model
	if err := d.inLoop(ctx, func(l *loop) error { m = l.m; return nil }); err != nil {
		return nil, err
	}
	return test(ctx, m, name)
}

// TestCheck runs a check of a configuration once, as the daemon of a node would.
func TestCheck(ctx context.Context, file, node, name string) ([]control.CheckTest, error) {
	cfg, err := config.Load(file, node)
	if err != nil {
		return nil, err
	}
	return TestCheckOf(ctx, cfg, node, name)
}

// TestCheckOf is TestCheck for a configuration that has been loaded.
func TestCheckOf(ctx context.Context, cfg *config.Config, node, name string) ([]control.CheckTest, error) {
	if name, ok := cfg.NodeForHost(node); ok {
		node = name
	}
	m, err := model.New(cfg, node, model.Extra{})
	if err != nil {
		return nil, err
	}
	return test(ctx, m, name)
}

// maxTests limits how many targets of a check are tested concurrently.
const maxTests = 64

// test runs a check once, for all its targets or, if name is an ID, for one. It creates new probers, because the
// scheduled ones must not run concurrently.
func test(ctx context.Context, m *model.Model, name string) ([]control.CheckTest, error) {
	specs, err := m.NewSpecs(name)
	if err != nil {
		return nil, err
	}
	if len(specs) == 0 {
		return nil, fmt.Errorf("check %q on node %s: %w", name, m.Self.Name, control.ErrNotFound)
	}
	out := make([]control.CheckTest, len(specs))
	var wg sync.WaitGroup
	slots := make(chan struct{}, maxTests)
	for i, s := range specs {
		out[i] = control.CheckTest{
			ID: s.ID, Name: s.Name, Type: s.Type, Target: s.Target, Timeout: checks.Millis(s.Timing.Timeout), Fed: s.Prober == nil,
		}
		if s.Prober == nil {
			continue
		}
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			out[i].Result = checks.ProbeOnce(ctx, s.Prober, s.Timing.Timeout)
		})
	}
	wg.Wait()
	return out, nil
}
