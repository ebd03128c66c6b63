package latency

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"rhid/internal/dns/policy"
	"rhid/internal/sys/async"
)

// Plan is what the daemon tells its DNS process.
type Plan struct {
	Settings Settings `json:"settings"`
	Targets  []Target `json:"targets"`
}

// Target is a proven address to probe, with the choice for its network.
type Target struct {
	Address netip.Addr       `json:"address"`
	Faster  []policy.PathSet `json:"faster,omitempty"` // for each path, those that are clearly faster; nil without a choice
}

// Monitor is the DNS process's part. It is safe for concurrent use.
type Monitor struct {
	plan    atomic.Pointer[indexedPlan]
	tracker *tracker
	prober  prober
	cancel  context.CancelFunc
	running sync.WaitGroup
}

type indexedPlan struct {
	*Plan
	rankings map[networkKey]*policy.Ranking
}

// StartMonitor starts a Monitor, which runs until Stop. It probes only while fresh reports true, because without
// the daemon the targets would never expire.
func StartMonitor(plan *Plan, probe ProbeFunc, fresh func() bool) *Monitor {
	ctx, cancel := context.WithCancel(context.Background())
	m := &Monitor{tracker: newTracker(time.Now()), cancel: cancel}
	m.prober = prober{probe: probe, windows: map[route]*window{}, plan: func() *Plan {
		if !fresh() {
			return nil
		}
		return m.plan.Load().Plan
	}}
	m.SetPlan(plan)
	m.running.Go(func() { m.prober.run(ctx) })
	m.running.Go(func() {
		for async.Sleep(ctx, time.Second) {
			m.tracker.maintain(&m.plan.Load().Settings, time.Now())
		}
	})
	return m
}

// SetPlan replaces the plan, which must not be modified afterwards.
func (m *Monitor) SetPlan(plan *Plan) {
	indexed := &indexedPlan{Plan: plan, rankings: map[networkKey]*policy.Ranking{}}
	for _, target := range plan.Targets {
		if target.Faster != nil {
			indexed.rankings[keyOf(target.Address)] = policy.NewRanking(plan.Settings.Paths, target.Faster)
		}
	}
	m.plan.Store(indexed)
}

// Observe counts a query whose answer may depend on latency, without allocating. It returns the resolver's ranking
// or nil, and whether to challenge the resolver to prove its address. mayChallenge says that this response can carry a challenge.
func (m *Monitor) Observe(source netip.Addr, proven, mayChallenge bool) (ranking *policy.Ranking, challenge bool) {
	plan := m.plan.Load()
	key := keyOf(source)
	return plan.rankings[key], m.tracker.observe(&plan.Settings, key, source, proven, mayChallenge && plan.Settings.Challenges)
}

// NonceSecret returns Settings.NonceSecret.
func (m *Monitor) NonceSecret() *CookieSecret { return m.plan.Load().Settings.NonceSecret }

// Report returns the proven resolvers and the latest measurements.
func (m *Monitor) Report() *Report {
	report := m.prober.report(m.plan.Load().Plan)
	report.Resolvers = busiestFirst(*m.tracker.proven.Load())
	report.Counters.Challenges = m.tracker.challenges.Load()
	return report
}

// Stop returns when the last probe has ended.
func (m *Monitor) Stop() {
	m.cancel()
	m.running.Wait()
}
