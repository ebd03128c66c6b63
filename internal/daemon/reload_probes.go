package daemon

import (
	"context"
	"sync"
	"time"

	"rhid/checks"
	"rhid/internal/config/model"
)

const (
	reloadProbeTimeout  = 20 * time.Second // for all probes of a reload; well below the control socket's write timeout
	reloadProbeAttempts = 3                // so that one lost packet does not refuse a reload
	reloadProbeWorkers  = 256
)

// probeChangedChecks runs the checks that next adds or changes, and returns their states by ID.
func (*hostSystem) probeChangedChecks(ctx context.Context, from, next *model.Model) map[string]checks.Member {
	ctx, cancel := context.WithTimeout(ctx, reloadProbeTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	probed := map[string]checks.Member{}
	slots := make(chan struct{}, reloadProbeWorkers)
	for _, spec := range from.ChangedChecks(next) {
		if spec.Passive || spec.Type == "bfd" { // these checks need traffic or a session, which exist only after the reload
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			member := probeCheck(ctx, next, &spec)
			<-slots
			mu.Lock()
			defer mu.Unlock()
			probed[spec.ID] = member
		})
	}
	wg.Wait()
	return probed
}

// probeCheck runs a check up to reloadProbeAttempts times. The check counts as down unless an attempt succeeds.
func probeCheck(ctx context.Context, m *model.Model, spec *checks.Spec) checks.Member {
	member := checks.Member{ID: spec.ID, State: checks.Down, Why: "no result within " + reloadProbeTimeout.String()}
	for attempt := 0; attempt < reloadProbeAttempts && ctx.Err() == nil; attempt++ {
		var prober checks.Prober
		err := Contain(func() (err error) { // nothing else would catch a panic in this goroutine
			prober, err = m.NewProber(spec.ID)
			return err
		})
		if err != nil {
			member.Why = err.Error()
			break
		}
		result := checks.ProbeOnce(ctx, prober, spec.Timing.Timeout)
		member.Why = result.Detail
		member.Degraded = result.Degraded
		member.OnlyFull = result.Full && !result.OnBackups
		member.Maintenance = result.Maintenance
		if result.OK {
			member.State = checks.Up
			break
		}
	}
	return member
}
