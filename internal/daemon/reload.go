package daemon

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover"
	"rhid/internal/monitoring/audit/notify"
	"rhid/internal/monitoring/report"
)

var errReload = errors.New("the new configuration was refused, the old one stays active")

// request is one reload request; done receives the outcome.
type request struct {
	control.ReloadRequest

	restore *config.Config        // for a rollback, in place of the file
	result  *control.ReloadResult // filled before done is sent
	done    chan<- error          // nil for a signal or a rollback
}

// reloader changes the configuration. Only the loop's goroutine touches its state.
type reloader struct {
	file, node string
	inLoop     func(context.Context, func() error) error
	stopped    <-chan struct{} // closed when the loop has ended
	engine     *failover.Engine
	model      func() *model.Model // returns the model in force
	applyModel func(m *model.Model, handOver ...failover.Regression) error
	endpoints  []*endpoint
	system     system
	runner     Checks
	cluster    *cluster.Cluster
	journal    *events
	log        *slog.Logger
	systemd    *systemd
	lastGood   *lastGoodStore

	overrides     func() []cluster.Intent
	changeIsFinal func(context.Context) // is called outside the loop when a change may have become final

	reading   []request // the requests that wait for the file being read; nil if no read is in progress
	requests  []request // the requests that have arrived during that read
	loaded    time.Time
	lastErr   string                // why the last reload was refused
	failedAt  time.Time             // when lastErr was last set
	proposed  []failover.Regression // the regressions that the reload in progress would cause
	unsettled []forecast            // forecasts of applied reloads whose failing checks may not be down yet
	rollback  *rollback             // nil unless a reload awaits confirmation

	awaited       string           // the digest of the file that the start has refused for its removals, until a reload succeeds
	undoableUntil time.Time        // until when the rollout that has started this daemon may roll it back
	orphaned      []cluster.Intent // the overrides whose subject or target this node has removed
}

func (x *reloader) describe(s *report.Snapshot) {
	s.Loaded = x.loaded
	s.Refused = x.lastErr
	s.RefusedAt = x.failedAt
	if x.rollback != nil {
		s.RollbackAt = x.rollback.at
	}
}

// dropRetiredServices rebuilds the model without the services that this node has handed over.
func (x *reloader) dropRetiredServices() {
	if x.reading == nil && x.engine.Phase() == failover.Running && x.engine.HasRetiredService() {
		x.reading = []request{}
		x.prepareModel()
	}
}

// preparedReload is the result of the part of a reload that runs outside the event loop.
type preparedReload struct {
	m         *model.Model
	err       error
	from      *model.Model    // the current model when the read began
	announced map[string]bool // the services that this node announced when the read began

	changes  []string // see config.Diff
	warnings []string // about the routers' prefix limits
	forecast forecast
}

// reload starts an atomic reload. Requests that arrive meanwhile are merged into one that follows it.
func (x *reloader) reload(r request) {
	x.requests = append(x.requests, r)
	if x.reading == nil {
		x.systemd.reloading()
		x.startReload()
	}
}

// ReloadWith applies the current contents of the configuration file.
func (x *reloader) ReloadWith(ctx context.Context, r control.ReloadRequest) (control.ReloadResult, error) {
	done := make(chan error, 1)
	q := request{ReloadRequest: r, result: new(control.ReloadResult), done: done}
	if err := x.inLoop(ctx, func() error { x.reload(q); return nil }); err != nil {
		return control.ReloadResult{}, err
	}
	select {
	case err := <-done:
		x.lastGood.flush()
		x.changeIsFinal(ctx)
		return *q.result, err
	case <-x.stopped:
		return control.ReloadResult{}, errEnded
	case <-ctx.Done():
		return control.ReloadResult{}, ctx.Err()
	}
}

// newModel builds the next model from configuration, or from the file if that is empty.
func (x *reloader) newModel(configuration string, extra model.Extra) (*model.Model, error) {
	cfg, err := x.load(configuration, extra.AwaitsSecrets)
	if err != nil {
		return nil, err
	}
	m, err := model.New(cfg, x.node, extra)
	if err != nil {
		return nil, err
	}
	return m, rehearse(m)
}

// load parses configuration or, if that is empty, the file. The file is accepted only if every node can run it. A
// text from an API client has this node's variables filled in, so it cannot be validated for the other nodes.
func (x *reloader) load(configuration string, awaitsFiles bool) (*config.Config, error) {
	switch {
	case configuration != "" && awaitsFiles:
		return config.Parse("configuration", []byte(configuration), nil)
	case configuration != "":
		return config.Parse("configuration", []byte(configuration), config.ReadFile)
	}
	cfg, err := config.Load(x.file, x.node)
	if err != nil {
		return nil, err
	}
	if _, err := cfg.DNS.LoadClients(); err != nil {
		return nil, err
	}
	if err := notify.CheckTemplates(cfg, config.ReadFile); err != nil {
		return nil, err
	}
	return cfg, model.Validate(x.file, cfg)
}

// startReload loads the configuration for the queued requests in a goroutine.
func (x *reloader) startReload() {
	x.reading = x.requests
	x.requests = nil
	x.prepareModel()
}

// prepareModel builds and probes the model for x.reading, in a goroutine. Without a request, it rebuilds the current
// model to drop the services that have been handed over.
func (x *reloader) prepareModel() {
	r := &preparedReload{from: x.model(), announced: x.engine.Announced()}
	restore := x.rollbackTarget()
	requested := len(x.reading) > 0
	go func() {
		ctx := context.Background()
		r.err = Contain(func() error { return x.read(ctx, r, restore, requested) })
		_ = x.inLoop(ctx, func() error { x.finishRead(r, time.Now()); return nil }) // fails only when the daemon stops
	}()
}

// read fills in r, outside the loop. It does all the work on the new configuration that needs no running part.
func (x *reloader) read(ctx context.Context, r *preparedReload, restore *config.Config, requested bool) (err error) {
	switch {
	case restore != nil:
		r.m, err = model.New(restore, r.from.Self.Name, r.from.Next(r.announced))
	case requested:
		r.m, err = x.newModel("", r.from.Next(r.announced))
	default:
		r.m, err = r.from.Holding(r.announced)
	}
	if err != nil || !requested {
		return err
	}
	r.changes = config.Diff(r.from.Config, r.m.Config)
	r.warnings = r.m.Config.PrefixLimitWarnings(r.from.Config, r.m.Self.Name)
	r.forecast, err = x.forecastReload(ctx, r.from, r.m, false)
	return err
}

func (x *reloader) finishRead(r *preparedReload, now time.Time) {
	if r.err == nil && (r.from != x.model() || !maps.Equal(r.announced, x.engine.Announced())) {
		x.prepareModel() // the model or the announced services changed meanwhile
		return
	}
	defer x.endRead() // also after a panic, or no reload would ever start again
	err := r.err
	if err == nil {
		err = Contain(func() error { return x.tryReload(r, now) })
	}
	logPanic(x.log, err)
	x.proposed = nil
	if x.rollbackTarget() != nil {
		x.finishRollback(r, err)
		x.failedAt = now
	} else if len(x.reading) > 0 || err != nil {
		x.finishReload(r, err)
		x.failedAt = now
	}
}

// endRead starts the reload for the requests that have arrived meanwhile.
func (x *reloader) endRead() {
	x.systemd.ready()
	x.reading = nil
	if len(x.requests) > 0 {
		x.startReload()
	}
}

func (x *reloader) reloadForced() bool {
	return slices.ContainsFunc(x.reading, func(q request) bool { return q.Force })
}

func (x *reloader) tryReload(r *preparedReload, now time.Time) error {
	force := x.reloadForced()
	if err := x.checkReload(r.m, force); err != nil {
		return err
	}
	if r.forecast.outage != nil && !force {
		return r.forecast.outage
	}
	if err := x.applyModel(r.m, r.forecast.covered...); err != nil {
		return err
	}
	x.loaded = now
	x.awaited = ""
	x.noteOrphans(r.from)
	if len(r.forecast.regressions) > 0 {
		x.dropSettledForecasts()
		r.forecast.applied = time.Now()
		x.unsettled = append(x.unsettled, r.forecast)
	}
	for _, e := range x.endpoints {
		e.setFault(Contain(e.read)) // the new model stays in force, even if this read fails or panics
	}
	return nil
}

func (x *reloader) checkReload(m *model.Model, force bool) error {
	if x.engine.Phase() != failover.Running {
		return errors.New("the daemon is being stopped")
	}
	if err := x.model().NeedsRestart(m); err != nil || force {
		return control.WithCode(err, control.CodeNeedsRestart)
	}
	return x.engine.CheckReload(m)
}
