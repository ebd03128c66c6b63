package daemon

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"rhid/checks"
	"rhid/internal/api/control"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/dns/steering"
	"rhid/internal/monitoring/audit/journal"
	"rhid/internal/monitoring/audit/replication"
	"rhid/internal/monitoring/peers"
	"rhid/internal/monitoring/report"
	"rhid/internal/operate/doctor"
	"rhid/internal/sys/conncount"
	"rhid/services"
)

// queries has the control API's handlers that change no decision. It also answers the peers' queries.
type queries struct {
	peers    peers.Client
	inLoop   loopCaller
	snapshot func(context.Context) (*report.Snapshot, error)
	recount  func(context.Context) error // brings the connections of the next snapshot up to date
	runner   Checks
	journal  *events
	journals *replication.Exchange
	system   system
	counter  *conncount.Counter
	file     string
	reported atomic.Pointer[map[string][]string] // model.Reported of the current model
}

// Status returns the report for `rhid status`.
func (q *queries) Status(ctx context.Context) (control.Status, error) {
	if err := q.recount(ctx); err != nil {
		return control.Status{}, err
	}
	snap, err := q.snapshot(ctx)
	if err != nil {
		return control.Status{}, err
	}
	return report.Status(snap), nil
}

// Explain returns the report for `rhid explain`.
func (q *queries) Explain(ctx context.Context, name string) (control.Explanation, error) {
	snap, err := q.snapshot(ctx)
	if err != nil {
		return control.Explanation{}, err
	}
	return report.Explain(snap, name)
}

// ExplainName implements control.Source.
func (q *queries) ExplainName(ctx context.Context, name string, client netip.Addr) (control.NameExplanation, error) {
	snap, err := q.snapshot(ctx)
	if err != nil {
		return control.NameExplanation{}, err
	}
	return report.ExplainName(snap, name, client)
}

// Foresee predicts the effect of failures. It computes outside the loop, because a large cluster takes seconds.
func (q *queries) Foresee(ctx context.Context, failures []string) (services.Outlook, error) {
	var (
		in      services.Inputs
		cfg     *config.Config
		reports steering.Reports
	)
	err := q.inLoop(ctx, func(l *loop) error {
		in = l.engine.Inputs()
		cfg = l.m.Config
		reports = l.engine.DNSReports()
		return nil
	})
	if err != nil {
		return services.Outlook{}, err
	}
	parsed := make([]services.Failure, len(failures))
	for i, text := range failures {
		if parsed[i], err = services.ParseFailure(text, in); err != nil {
			return services.Outlook{}, fmt.Errorf("%w: %w", control.ErrRefused, err)
		}
	}
	before := services.SteadyState(in)
	after := services.Simulate(in, parsed...)
	out := services.Compare(failures, before, after)
	status, err := q.Status(ctx)
	if err != nil {
		return services.Outlook{}, err
	}
	status.AddBlockedStandbys(&out)
	q.addShortages(ctx, cfg, &out)
	q.addResets(ctx, &out)
	cfg.AddOutageEstimates(&out, doctor.WithoutPathProbes(&status))
	q.gatherUnwatched(ctx, cfg).CorrectEstimates(&out)
	out.Names, err = steering.Forecast(cfg, before, after, reports)
	return out, err
}

// heldFetchWait is how long Held waits for the peers' journals. A peer that has just died must not delay the status page.
const heldFetchWait = 300 * time.Millisecond

// Held returns the history of each service's active nodes. It fetches the peers' journals first: without the record of
// a recent takeover, the new node would appear to have always been active.
func (q *queries) Held(ctx context.Context, since time.Time) ([]control.Held, error) {
	snap, err := q.snapshot(ctx)
	if err != nil || q.journal.kept == nil {
		return []control.Held{}, err
	}
	var present []control.Held
	dnsOnly := map[string]bool{} // DNS-only services have no routes, and so no history of routes
	for _, s := range snap.Model.Config.Services {
		dnsOnly[s.Name] = s.DNSOnly()
	}
	for _, s := range report.Status(snap).Services {
		for _, h := range s.Holders {
			if h.Exported > 0 && !dnsOnly[s.Name] {
				present = append(present, control.Held{Service: s.Name, Node: h.Node, Rank: h.Rank})
			}
		}
	}
	fetch, cancel := context.WithTimeout(ctx, heldFetchWait)
	defer cancel()
	q.journals.Fetch(fetch)
	return journal.Holders(q.journal.kept.Recent(), since, present), nil
}

// Summary returns the outages and handovers after since. It uses only the records in memory.
func (q *queries) Summary(since time.Time) journal.Summary {
	if q.journal.kept == nil {
		return journal.Summary{}
	}
	return journal.Summarise(q.journal.kept.Recent(), since, time.Now())
}

// Events returns the events after since, and waits if there are none.
func (q *queries) Events(ctx context.Context, since uint64) ([]control.Event, error) {
	return q.journal.after(ctx, since), nil
}

// Report feeds application results to the report checks. It bypasses the event loop, which only needs the resulting state changes.
func (q *queries) Report(_ context.Context, rs []control.Report) error {
	at := time.Now()
	known := *q.reported.Load()
	for _, r := range rs {
		ids, isLocal := known[r.Service]
		switch {
		case !isLocal:
			return fmt.Errorf("service %q on this node: %w", r.Service, control.ErrNotFound)
		case len(ids) == 0:
			return fmt.Errorf("%w: service %q has no check of type report, so the results would be ignored", control.ErrRefused, r.Service)
		}
	}
	for _, r := range rs {
		c := checks.Counts{OK: r.OK, Fail: r.Fail, Latency: checks.Millis(r.Latency()), Detail: r.Detail}
		for _, id := range known[r.Service] {
			q.runner.Feed(id, c, at)
		}
	}
	return nil
}

// TestCheck runs a check once, now.
func (q *queries) TestCheck(ctx context.Context, name string) ([]control.CheckTest, error) {
	var m *model.Model
	if err := q.inLoop(ctx, func(l *loop) error { m = l.m; return nil }); err != nil {
		return nil, err
	}
	return testCheck(ctx, m, name)
}

// TestCheckOf runs a check of a configuration once, as the daemon of a node would.
func TestCheckOf(ctx context.Context, cfg *config.Config, node, name string) ([]control.CheckTest, error) {
	if name, err := cfg.FindNode(node); err == nil {
		node = name
	}
	m, err := model.New(cfg, node, model.Extra{})
	if err != nil {
		return nil, err
	}
	return testCheck(ctx, m, name)
}

// maxTests limits how many targets of a check are tested concurrently.
const maxTests = 64

// testCheck runs a check once, for all its targets or, if name is an ID, for one target. It creates new probers,
// because the scheduled ones must not run concurrently.
func testCheck(ctx context.Context, m *model.Model, name string) ([]control.CheckTest, error) {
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
