package daemon

import (
	"context"
	"slices"
	"time"

	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/dns/feed"
	"rhid/internal/dns/latency"
	"rhid/internal/dns/policy"
)

// askLatency is the subject of the requests of latency.Coordinator.
const askLatency = "dns-latency"

// latencyTask is the loop's handle on the exchange of measurements. It is zero unless a name prefers latency.
type latencyTask struct {
	settings *latency.Settings
	cancel   context.CancelFunc
}

// configureLatency starts, updates or stops the exchange. m is nil when the daemon stops.
func (l *loop) configureLatency(m *model.Model) {
	task := &l.latency
	task.settings = nil
	if m != nil && l.dns.publisher != nil {
		task.settings = latencySettings(m.Config, &m.Self)
	}
	on := task.settings != nil
	running := task.cancel != nil
	switch {
	case on && running:
		l.d.latency.Load().Wake()
	case on:
		var ctx context.Context
		ctx, task.cancel = context.WithCancel(context.Background())
		coordinator := latency.NewCoordinator(m.Self.Name, func(ctx context.Context, node, request string) ([]byte, error) {
			return l.d.cluster.Ask(ctx, node, askLatency, request)
		})
		l.d.latency.Store(coordinator)
		go l.d.exchangeLatency(ctx, coordinator)
	case running:
		task.cancel()
		task.cancel = nil
		l.d.latency.Store(nil)
		if l.dns.publisher != nil {
			l.dns.publisher.PublishLatency(nil)
		}
	}
}

// latencySettings returns nil unless a name prefers latency.
func latencySettings(cfg *config.Config, self *config.Node) *latency.Settings {
	paths := cfg.DNS.LatencyPaths()
	if len(paths) == 0 {
		return nil
	}
	conf := &cfg.DNS.Latency
	s := &latency.Settings{
		Paths: paths, Allow: conf.Allow, Deny: conf.Deny, MaxResolvers: conf.MaxResolvers,
		Interval: conf.Interval, Rounds: conf.Rounds, Margin: float64(conf.Margin) / 100, MinMargin: conf.MinMargin,
	}
	for _, path := range paths {
		source, _ := conf.Source(path)
		if path.Site == self.Site {
			s.Sources = append(s.Sources, latency.Source{Path: path, Addresses: source.Addresses})
		}
	}
	// Each node that sends probes gets a fixed share of the rate. The total then stays within the rate, even in a partition.
	probers := 0
	for i := range cfg.Nodes {
		if slices.ContainsFunc(paths, func(p policy.Path) bool { return p.Site == cfg.Nodes[i].Site }) {
			probers++
		}
	}
	s.Gap = time.Duration(probers) * time.Second / time.Duration(conf.Rate)
	return s
}

// withNonceSecret adds the secret that all nodes derive from the gossip key.
func (d *Daemon) withNonceSecret(s latency.Settings) *latency.Settings {
	if d.cluster != nil {
		if keys := d.cluster.GossipKeys(); len(keys) > 0 {
			s.NonceSecret = latency.SharedSecret(keys[0])
		}
	}
	return &s
}

// exchangeLatency exchanges measurements with the peers, and publishes the resulting plan, until ctx ends. It runs
// outside the loop, because it waits for other nodes and encodes large tables.
func (d *Daemon) exchangeLatency(ctx context.Context, coordinator *latency.Coordinator) {
	publish := func(plan *latency.Plan) {
		_ = d.inLoop(ctx, func(l *loop) error { // fails only when the exchange ends
			if ctx.Err() == nil {
				l.dns.publisher.PublishLatency(plan)
			}
			return nil
		})
	}
	for {
		var settings *latency.Settings
		var publisher *feed.Publisher
		err := d.inLoop(ctx, func(l *loop) error {
			if l.dns.Table != nil { // before the first table, this node may not know its peers, and would choose alone
				settings = l.latency.settings
				publisher = l.dns.publisher
			}
			return nil
		})
		if err == nil && settings != nil {
			coordinator.Exchange(ctx, d.withNonceSecret(*settings), d.peers.Live(), publisher.Status().Latency, publish)
		}
		if !coordinator.Wait(ctx) {
			return
		}
	}
}
