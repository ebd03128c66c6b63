package daemon

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"rhid/announce"
	"rhid/announce/bgp/ra"
	"rhid/internal/api/control"
	"rhid/internal/config/model"
	"rhid/internal/failover"
)

// applyModel switches all backends and the engine to m, and rolls back if one fails.
// The backends keep the VIPs of the old model until these are withdrawn.
func (l *loop) applyModel(m *model.Model, handOver ...failover.Regression) error {
	publisher, err := l.openDNSSocket(m)
	if err != nil {
		return err
	}
	defer l.closeUnusedDNSSocket(publisher)
	old := l.backends
	combined := m.Backends.Besides(old)
	err = l.d.configure(combined)
	if err == nil && l.d.cluster != nil {
		if err = l.d.cluster.SetNodes(clusterNodes(m.Config)); err != nil {
			err = fmt.Errorf("changing the nodes: %w", err)
		}
	}
	if err == nil {
		if err = l.d.reloader.runner.Update(m.Specs); err != nil {
			err = fmt.Errorf("changing the checks: %w", err)
		}
	}
	if err != nil {
		if l.d.cluster != nil {
			err = errors.Join(err, l.d.cluster.SetNodes(clusterNodes(l.m.Config)))
		}
		return errors.Join(err, l.d.configure(old))
	}
	l.setModel(m)
	l.configureDNS(m.Config.DNS, publisher)
	l.configureLatency(m)
	l.backends = combined
	l.hasOldVIPs = true
	l.step(failover.Reloaded{Model: m}, failover.RegressionsApplied(handOver), l.observeReceivedRoutes(), l.configureLANWatch())
	return nil
}

func (d *Daemon) configure(b model.Backends) error {
	d.world.Configure(b.Kernel)
	if d.speaker == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := d.speaker.Configure(ctx, *b.BGP); err != nil {
		return fmt.Errorf("changing the BGP speaker: %w", err)
	}
	if d.bfd != nil {
		d.bfd.Configure(b.Peers)
	}
	return nil
}

func (l *loop) setModel(m *model.Model) {
	l.m = m
	reported := m.Reported()
	l.d.reported.Store(&reported)
	l.d.notifications.adopt(m)
	if l.d.prober != nil {
		l.d.prober.Configure(m.ProbeSettings())
	}
	if l.d.addresses != nil {
		l.d.addresses.Configure(addressProbeTargets(m), m.Config.Cluster.LossTime)
	}
	if l.d.standby != nil {
		l.d.standby.Configure(standbyProbeSettings(m))
	}
}

// pruneRemovedVIPs takes VIPs that are no longer configured off the backends once they are withdrawn,
// and drops the services that this node has handed over after the takeover order stopped naming it.
func (l *loop) pruneRemovedVIPs() {
	if l.hasOldVIPs {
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
		l.backends = l.m.Backends
		l.hasOldVIPs = false
		l.retiring = slices.ContainsFunc(l.m.Services, func(s *model.Service) bool { return !s.Ordered() })
	}
	if l.retiring {
		l.d.dropRetiredServices()
	}
}

func (d *Daemon) findRouters(ctx context.Context, interfaces []string) error {
	var wg sync.WaitGroup
	for _, name := range interfaces {
		wg.Go(func() {
			ra.Watch(ctx, name, d.log, func(a netip.Addr) {
				_ = d.inLoop(ctx, func(l *loop) error { // fails only when the daemon stops
					l.addRouter(model.Found{Interface: name, Address: a}, time.Now())
					return nil
				})
			})
		})
	}
	wg.Wait()
	return nil
}

// addRouter makes a discovered router a neighbour, replacing the previous one on its interface.
func (l *loop) addRouter(h model.Found, now time.Time) {
	ev := control.Event{Time: now, Kind: "neighbour", Subject: h.Interface, What: "found"}
	ev.Detail = "router advertisement from " + h.Address.String()
	m, err := l.m.WithRouter(h, l.engine.Announced())
	if err == nil {
		err = l.applyModel(m)
	}
	if err == nil {
		if _, why := m.RouterAt(h.Interface); why != "" {
			err = errors.New(why)
		}
	}
	if err != nil {
		ev.What = "found and refused"
		ev.Code = "config"
		ev.Detail = fmt.Sprintf("%s: %v", ev.Detail, err)
	}
	l.journal.add(ev)
}
