package latency

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rhid/internal/dns/policy"
	"rhid/internal/sys/async"
)

// prober probes each target over each of the node's paths, round after round.
type prober struct {
	probe ProbeFunc
	plan  func() *Plan // nil while nothing may be probed

	mu       sync.Mutex
	windows  map[route]*window
	counters Counters
	failure  string // why a probe of the current round could not be sent
}

type route struct {
	target netip.Addr
	path   policy.Path
}

// window holds a route's latest round trips. A single loss changes nothing.
type window struct {
	samples []time.Duration
	losses  int // consecutive
}

func (w *window) add(rtt time.Duration, answered bool, rounds int) {
	if answered {
		w.samples = append(w.samples, rtt)
		w.losses = 0
		w.samples = w.samples[max(len(w.samples)-rounds, 0):]
		return
	}
	w.losses++
	if w.losses >= rounds {
		w.samples = nil
	}
}

func (w *window) measurement(rounds int) Measurement {
	if len(w.samples) < rounds {
		return Measurement{Silent: w.losses >= rounds}
	}
	sorted := slices.Sorted(slices.Values(w.samples))
	at := func(i int) Microseconds { return Microseconds(max(sorted[i].Microseconds(), 1)) }
	return Measurement{Min: at(0), Median: at(len(sorted) / 2), Max: at(len(sorted) - 1)}
}

func (p *prober) run(ctx context.Context) {
	for {
		pause := time.Second
		started := time.Now()
		if plan := p.plan(); plan != nil && len(plan.Targets) > 0 {
			p.round(ctx, plan)
			pause = plan.Settings.Interval - time.Since(started)
		} else {
			p.startRound(nil)
		}
		if !async.Sleep(ctx, pause) {
			return
		}
	}
}

// round probes each target once over each path. It pauses after every probe, so that no backlog can turn into a
// burst. A round therefore takes longer with more targets.
func (p *prober) round(ctx context.Context, plan *Plan) {
	p.startRound(plan.Targets)
	var pending sync.WaitGroup
	defer pending.Wait()
	for _, target := range plan.Targets {
		for _, source := range plan.Settings.Sources {
			latest := p.plan() // a new deny list or rate does not wait for the next round
			if latest == nil || !latest.Settings.Permits(target.Address) {
				continue
			}
			pending.Go(func() {
				rtt, err := p.probe(ctx, source.Addresses, netip.AddrPortFrom(target.Address, dnsPort))
				p.record(route{target.Address, source.Path}, rtt, err, plan.Settings.Rounds)
			})
			if !async.Sleep(ctx, latest.Settings.Gap) {
				return
			}
		}
	}
}

// startRound forgets the addresses that are no longer targets.
func (p *prober) startRound(targets []Target) {
	wanted := make(map[netip.Addr]bool, len(targets))
	for _, target := range targets {
		wanted[target.Address] = true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.windows, func(r route, _ *window) bool { return !wanted[r.target] })
	p.counters.Error = p.failure
	p.failure = ""
}

func (p *prober) record(r route, rtt time.Duration, err error, rounds int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err == nil:
		p.counters.Answered++
	case errors.Is(err, ErrNoReply):
		p.counters.Lost++
	default: // says nothing about the resolver
		p.counters.Unsent++
		p.failure = r.path.String() + ": " + err.Error()
		delete(p.windows, r)
		return
	}
	if p.windows[r] == nil {
		p.windows[r] = &window{}
	}
	p.windows[r].add(rtt, err == nil, rounds)
}

func (p *prober) report(plan *Plan) *Report {
	p.mu.Lock()
	defer p.mu.Unlock()
	report := &Report{Counters: p.counters}
	for _, source := range plan.Settings.Sources {
		results := PathResults{Path: source.Path, Results: map[netip.Addr]Measurement{}}
		for _, target := range plan.Targets {
			if w := p.windows[route{target.Address, source.Path}]; w != nil {
				results.Results[target.Address] = w.measurement(plan.Settings.Rounds)
			}
		}
		report.Paths = append(report.Paths, results)
	}
	return report
}
