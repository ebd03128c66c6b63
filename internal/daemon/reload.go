package daemon

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"rhid/announce"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover"
	"rhid/services"
)

var errReload = errors.New("the new configuration was refused, the old one stays active")

// request is one reload request; done receives the outcome.
type request struct {
	control.ReloadRequest

	restore *config.Config        // for a rollback, in place of the file
	result  *control.ReloadResult // filled before done is sent
	done    chan<- error          // nil for a signal or a rollback
}

// reloadState outlives a single reload. Only the loop's goroutine touches it.
type reloadState struct {
	proposed  []failover.Regression // of the reload in progress
	unsettled []forecast            // of applied reloads whose failing checks may not have fallen yet
	rollback  *rollback             // nil unless a reload awaits confirmation
}

type reading struct {
	m     *model.Model
	err   error
	from  *model.Model    // the current model when the read began
	holds map[string]bool // services that this node announced then

	changes  []string // see config.Diff
	forecast forecast
}

// reload starts an atomic reload. Requests that arrive meanwhile are merged into one that follows it.
func (l *loop) reload(r request) {
	l.requests = append(l.requests, r)
	if l.reading == nil {
		l.d.notify.reloading()
		l.startReload()
	}
}

// Reload applies the current contents of the configuration file.
func (d *Daemon) Reload(ctx context.Context, force bool) error {
	_, err := d.ReloadWith(ctx, control.ReloadRequest{Force: force})
	return err
}

var _ control.Reloader = (*Daemon)(nil)

// ReloadWith is Reload with all options and the result.
func (d *Daemon) ReloadWith(ctx context.Context, r control.ReloadRequest) (control.ReloadResult, error) {
	done := make(chan error, 1)
	q := request{ReloadRequest: r, result: new(control.ReloadResult), done: done}
	if err := d.inLoop(ctx, func(l *loop) error { l.reload(q); return nil }); err != nil {
		return control.ReloadResult{}, err
	}
	select {
	case err := <-done:
		d.lastGood.flush()
		return *q.result, err
	case <-d.loop.stopped:
		return control.ReloadResult{}, errEnded
	case <-ctx.Done():
		return control.ReloadResult{}, ctx.Err()
	}
}

// Preview predicts the effects of a reload, without applying it.
func (d *Daemon) Preview(ctx context.Context, configuration string) (services.Outlook, error) {
	var from *model.Model
	var holds map[string]bool
	if err := d.inLoop(ctx, func(l *loop) error { from, holds = l.m, l.engine.Announced(); return nil }); err != nil {
		return services.Outlook{}, err
	}
	m, err := d.newModel(configuration, from, holds)
	if err != nil {
		return services.Outlook{}, err
	}
	var before services.Inputs
	var refusal error
	if err := d.inLoop(ctx, func(l *loop) error { before, refusal = l.engine.Inputs(), l.checkReload(m, false); return nil }); err != nil {
		return services.Outlook{}, err
	}
	after := before
	after.Nodes, after.Services = m.Nodes, m.Deciding(nil)
	out := services.Compare([]string{}, services.SteadyState(before), services.SteadyState(after))
	out.Changes = append(config.Diff(from.Config, m.Config), from.Changes(m)...)
	if refusal != nil || configuration != "" { // probing a client's text would run its exec checks with the daemon's rights
		return out, refusal
	}
	expected, err := d.forecastReload(ctx, from, m, true)
	out.Changes = append(out.Changes, expected.describeRegressions()...)
	return out, errors.Join(err, expected.outage)
}

// newModel builds the next model from configuration, or from the file if that is empty.
func (d *Daemon) newModel(configuration string, from *model.Model, holds map[string]bool) (*model.Model, error) {
	cfg, err := config.Load(d.opts.File, d.opts.Node)
	if configuration != "" {
		cfg, err = config.Parse("configuration", []byte(configuration), config.ReadFile)
	} else if err == nil {
		_, err = cfg.DNS.LoadClients()
	}
	if err != nil {
		return nil, err
	}
	return model.New(cfg, d.opts.Node, from.Next(holds))
}

// startReload loads the configuration for the queued requests in a goroutine.
func (l *loop) startReload() {
	l.reading, l.requests = l.requests, nil
	l.prepareModel()
}

// prepareModel builds and probes the model for l.reading. Without a request, it
// rebuilds the one in force to drop the services that have been handed over.
func (l *loop) prepareModel() {
	r := &reading{from: l.m, holds: l.engine.Announced()}
	restore, requested := l.rollbackTarget(), len(l.reading) > 0
	go func() {
		ctx := context.Background()
		switch {
		case restore != nil:
			r.m, r.err = model.New(restore, r.from.Self.Name, r.from.Next(r.holds))
		case requested:
			r.m, r.err = l.d.newModel("", r.from, r.holds)
		default:
			r.m, r.err = r.from.Holding(r.holds)
		}
		if r.err == nil && requested {
			r.changes = config.Diff(r.from.Config, r.m.Config)
			r.forecast, r.err = l.d.forecastReload(ctx, r.from, r.m, false)
		}
		_ = l.d.inLoop(ctx, func(l *loop) error { l.finishRead(r, time.Now()); return nil }) // fails only when the daemon stops
	}()
}

func (l *loop) finishRead(r *reading, now time.Time) {
	if r.err == nil && (r.from != l.m || !maps.Equal(r.holds, l.engine.Announced())) {
		l.prepareModel() // the model or the announced services changed meanwhile
		return
	}
	err := r.err
	if err == nil {
		err = l.tryReload(r, now)
	}
	l.d.reloads.proposed = nil
	if l.rollbackTarget() != nil {
		l.finishRollback(r, err)
		l.failedAt = now
	} else if len(l.reading) > 0 || err != nil {
		l.finishReload(r, err)
		l.failedAt = now
	}
	l.d.notify.ready()
	if l.reading = nil; len(l.requests) > 0 {
		l.startReload()
	}
}

func (l *loop) reloadForced() bool {
	return slices.ContainsFunc(l.reading, func(q request) bool { return q.Force })
}

func (l *loop) tryReload(r *reading, now time.Time) error {
	force := l.reloadForced()
	if err := l.checkReload(r.m, force); err != nil {
		return err
	}
	if r.forecast.outage != nil && !force {
		return r.forecast.outage
	}
	if err := l.applyModel(r.m, r.forecast.covered...); err != nil {
		return err
	}
	l.loaded = now
	if len(r.forecast.regressions) > 0 {
		l.dropSettledForecasts()
		r.forecast.applied = time.Now()
		l.d.reloads.unsettled = append(l.d.reloads.unsettled, r.forecast)
	}
	for _, e := range l.d.endpoints {
		e.setFault(e.read())
	}
	return nil
}

func (l *loop) checkReload(m *model.Model, force bool) error {
	if l.engine.Phase() != failover.Running {
		return errors.New("the daemon is being stopped")
	}
	if err := l.m.NeedsRestart(m); err != nil || force {
		return err
	}
	return l.engine.CheckReload(m)
}

// pruneRemovedVIPs takes VIPs that are no longer configured off the backends once they are withdrawn,
// and drops the services that this node has handed over after the takeover order stopped naming it.
func (l *loop) pruneRemovedVIPs() {
	if l.wide {
		removed := func(v announce.VIPStatus) bool {
			s := l.engine.Service(v.Service)
			return s == nil || !slices.Contains(s.Model.Conf.VIPs, v.Prefix)
		}
		if slices.ContainsFunc(l.d.announcer.Status(), removed) {
			return
		}
		if err := l.d.configure(l.m.Backends); err != nil {
			l.d.log.Error("removed VIPs are still in the export filter", "error", err)
			return
		}
		l.backends, l.wide = l.m.Backends, false
		l.retiring = slices.ContainsFunc(l.m.Services, func(s *model.Service) bool { return !s.Ordered() })
	}
	canReload := l.reading == nil && l.engine.Phase() == failover.Running
	if l.retiring && canReload && l.engine.HasRetiredService() {
		l.reading = []request{}
		l.prepareModel()
	}
}
