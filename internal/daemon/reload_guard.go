package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/config/model"
	"rhid/internal/failover"
	"rhid/services"
)

// askServable asks a peer which VIPs and DNS-only services it can continue to serve. Gossip is not enough: a peer
// that has just loaded the same typo looks healthy until its checks go down.
const (
	askServable        = "servable"
	askServableTimeout = 3 * time.Second
)

// forecast is the expected effect of a reload on this node's health.
type forecast struct {
	probed      map[string]checks.Member
	regressions []failover.Regression
	covered     []failover.Regression // the regressions whose services a peer can take over
	outage      error                 // the regressions that no peer covers
	applied     time.Time             // zero until the reload is applied
}

func (f *forecast) describeRegressions() []string {
	var lines []string
	for _, r := range f.regressions {
		lines = append(lines, fmt.Sprintf("service %s fails on this node with the new configuration: %s", r.Service.Name, r.Reason))
	}
	return lines
}

// settled reports whether the running checks have confirmed or refuted each failed probe.
func (f *forecast) settled(running []checks.Status) bool {
	return !slices.ContainsFunc(running, func(s checks.Status) bool {
		passed := s.Last.OK && s.Last.Start.After(f.applied)
		return f.probed[s.ID].State == checks.Down && s.State != checks.Down && !passed
	})
}

// forecastReload runs the changed checks of next, and looks for peers that can take over the services that would fail.
//
// Unless it is a dry run, it does two more things. It refuses removals that nobody has confirmed. And this node stops
// offering the failing VIPs before it asks its peers, so that nodes which reload at the same time cannot rely on each
// other.
func (x *reloader) forecastReload(ctx context.Context, from, next *model.Model, dryRun bool) (forecast, error) {
	if !dryRun {
		if err := x.guardRemovals(ctx, from, next); err != nil {
			return forecast{}, err
		}
	}
	f := forecast{probed: x.system.probeChangedChecks(ctx, from, next)}
	servable := map[string]map[string]bool{}
	err := x.inLoop(ctx, func() error {
		f.regressions = x.engine.ForecastRegressions(next, f.probed)
		if !dryRun {
			x.proposed = f.regressions
		}
		for _, node := range from.Nodes {
			if len(f.regressions) > 0 && node.Name != from.Self.Name {
				servable[node.Name] = x.engine.ServableKeys(node.Name, services.Drained)
			}
		}
		return nil
	})
	var wg sync.WaitGroup
	for node, keys := range servable {
		if len(keys) > 0 {
			wg.Go(func() { x.verifyServable(ctx, node, keys) })
		}
	}
	wg.Wait()
	f.covered, f.outage = findCover(f.regressions, servable)
	return f, err
}

func findCover(regressions []failover.Regression, peers map[string]map[string]bool) (covered []failover.Regression, outage error) {
	var outages []error
	for _, r := range regressions {
		uncovered := func(key string) bool {
			return !slices.ContainsFunc(r.Service.Conf.Order, func(node string) bool { return peers[node][key] })
		}
		if slices.ContainsFunc(r.Service.Keys(), uncovered) {
			outages = append(outages, fmt.Errorf("service %s would fail on the last node able to serve it: %s; "+
				"correct the check, or use rhid reload --force", r.Service.Name, r.Reason))
		} else {
			covered = append(covered, r)
		}
	}
	return covered, errors.Join(outages...)
}

// verifyServable removes from keys those that the peer itself does not offer.
func (x *reloader) verifyServable(ctx context.Context, node string, keys map[string]bool) {
	ctx, cancel := context.WithTimeout(ctx, askServableTimeout)
	defer cancel()
	answer, err := x.cluster.Ask(ctx, node, askServable, "")
	if err != nil && ctx.Err() == nil && !errors.Is(err, cluster.ErrUnanswered) {
		return // The peer has refused the request, for example because it is busy, so rely on its gossip.
	}
	var offered map[string]bool
	if err != nil || json.Unmarshal(answer, &offered) != nil {
		offered = nil
	}
	maps.DeleteFunc(keys, func(key string, _ bool) bool { return !offered[key] })
}

func (x *reloader) answerServable(ctx context.Context, _, _ string) ([]byte, error) {
	var keys map[string]bool
	_ = x.inLoop(ctx, func() error { keys = x.offeredKeys(); return nil }) // a stopping daemon offers none
	return json.Marshal(keys)
}

func (x *reloader) offeredKeys() map[string]bool {
	if x.engine.Phase() != failover.Running {
		return nil
	}
	x.dropSettledForecasts()
	failing := slices.Clone(x.proposed)
	for _, f := range x.unsettled {
		failing = append(failing, f.regressions...)
	}
	keys := x.engine.ServableKeys(x.model().Self.Name, services.Drained)
	for _, r := range failing {
		for _, key := range r.Service.Keys() {
			delete(keys, key)
		}
	}
	return keys
}

func (x *reloader) dropSettledForecasts() {
	running := x.runner.Status()
	x.unsettled = slices.DeleteFunc(x.unsettled, func(f forecast) bool { return f.settled(running) })
}
