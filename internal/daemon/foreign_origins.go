package daemon

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/announce/kernel/readback"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover"
	"rhid/internal/monitoring/report"
	"rhid/internal/sys/async"
	"rhid/internal/sys/beat"
)

// This file asks the host's routing daemon who else advertises the VIPs in OSPF. A stranger that draws the clients also draws
// the path probes, so a VIP is looked up as soon as they are lost. That is why the scans of all VIPs can be rare.

const (
	originScanInterval = 10 * time.Second // between two scans of all VIPs
	originScanRatio    = 1000             // minimum ratio of that interval to the duration of such a scan
	originRetry        = time.Second      // between two lookups of a VIP that is in doubt
	originRetryRatio   = 10               // minimum ratio of the pause after any lookup to its duration
	originLossPeriod   = 5 * time.Second  // how long a loss of path probes keeps a VIP in doubt
	originTimeout      = 30 * time.Second
)

// originWatch is the event loop's state of the OSPF routes to the VIPs.
type originWatch struct {
	vips   map[netip.Prefix]*watchedVIP // as of the last lookup
	lostAt map[netip.Prefix]time.Time
	wake   chan struct{}
}

type watchedVIP struct {
	report.VIPOrigins

	service *model.Service
}

func newOriginWatch() originWatch {
	return originWatch{vips: map[netip.Prefix]*watchedVIP{}, lostAt: map[netip.Prefix]time.Time{}, wake: make(chan struct{}, 1)}
}

// observeProbes collects the prober's results, and has the origins of each lost VIP looked up.
func (l *loop) observeProbes() failover.ProbesChanged {
	results := l.d.prober.Collect()
	w := &l.foreignRoutes.ospf
	for target, result := range results {
		if result.Lost && w.vips[target.VIP] != nil {
			w.lostAt[target.VIP] = time.Now()
			announce.Signal(w.wake)
		}
	}
	return results
}

// watchOrigins looks up the VIPs until ctx ends.
func (d *Daemon) watchOrigins(ctx context.Context, settings readback.Settings) error {
	finder := readback.OriginFinder{Settings: settings}
	var nextScan time.Time
	var scanCost, lookupCost beat.Cost
	for ctx.Err() == nil {
		began := time.Now()
		scansAll := !began.Before(nextScan)
		took, inDoubt := d.lookUpOrigins(ctx, &finder, scansAll)
		if scansAll {
			scanCost.Record(took)
			nextScan = began.Add(min(max(originScanInterval, scanCost.Estimate()*originScanRatio), time.Minute))
		}
		next := nextScan
		if inDoubt {
			next = began.Add(originRetry)
		}
		lookupCost.Record(took)
		async.Sleep(ctx, lookupCost.Rest(originRetryRatio))
		select {
		case <-ctx.Done():
		case <-d.loop.foreignRoutes.ospf.wake:
		case <-time.After(time.Until(next)):
		}
	}
	return nil
}

// lookUpOrigins looks up all VIPs, or those that are in doubt. It returns how long that took, and whether any is still in doubt.
// Read-back reports a routing daemon that cannot be queried. Such a daemon shows no stranger, unless it is only slow.
func (d *Daemon) lookUpOrigins(ctx context.Context, finder *readback.OriginFinder, all bool) (took time.Duration, inDoubt bool) {
	var vips []netip.Prefix
	chooseVIPs := func(l *loop) error {
		vips = l.foreignRoutes.ospf.choose(l.m, all)
		return nil
	}
	if d.inLoop(ctx, chooseVIPs) != nil {
		return 0, false
	}
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, originTimeout)
	defer cancel()
	found, err := finder.Find(limited, vips)
	took = time.Since(began)
	if err != nil {
		d.log.Debug("looking for foreign OSPF routes failed", "error", err)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return took, true
	}
	ended := d.inLoop(ctx, func(l *loop) error { inDoubt = l.learnOrigins(vips, found); return nil })
	return took, inDoubt && ended == nil
}

// choose follows the model, and returns all of its VIPs that OSPF carries, or those of them that are in doubt.
func (w *originWatch) choose(m *model.Model, all bool) []netip.Prefix {
	previous := w.vips
	w.vips = make(map[netip.Prefix]*watchedVIP, len(previous))
	for _, service := range m.Services {
		if !service.Ordered() || !service.Conf.HasVia(config.ViaKernel) {
			continue
		}
		for _, vip := range service.Conf.VIPs {
			w.vips[vip] = previous[vip]
			if w.vips[vip] == nil {
				w.vips[vip] = new(watchedVIP)
			}
			w.vips[vip].service = service
		}
	}
	maps.DeleteFunc(w.lostAt, func(_ netip.Prefix, at time.Time) bool { return time.Since(at) > originLossPeriod })
	return slices.DeleteFunc(slices.Collect(maps.Keys(w.vips)), func(vip netip.Prefix) bool { return !all && !w.isInDoubt(vip) })
}

func (w *originWatch) isInDoubt(vip netip.Prefix) bool {
	return !w.lostAt[vip].IsZero() || w.vips[vip].IsUnsettled()
}

// learnOrigins judges the origins of some VIPs, and reports whether any VIP is in doubt.
func (l *loop) learnOrigins(vips []netip.Prefix, found readback.Origins) (inDoubt bool) {
	f := &l.foreignRoutes
	known := report.OriginContext{Now: time.Now(), Model: l.m}
	if l.d.cluster != nil {
		known.Nodes = l.d.cluster.SparseView().Nodes
	}
	for _, vip := range vips {
		watched := f.ospf.vips[vip]
		known.VIP = vip
		known.Service = watched.service
		watched.Update(&known, found[vip])
		inDoubt = inDoubt || f.ospf.isInDoubt(vip)
	}
	if inDoubt || len(f.alarms) > 0 || len(f.strangers) > 0 {
		f.hasChanged = true
		l.step()
	}
	return inDoubt
}
