package daemon

import (
	"context"
	"net/netip"

	"rhid/internal/config/model"
	"rhid/internal/failover"
	"rhid/internal/observe/clientwatch"
	"rhid/internal/observe/pathprobe"
)

// pathsFile stores failover.Effects.OpenPaths.
const pathsFile = "paths.json"

// Clients reports what becomes of the clients' packets at the watched VIPs; see clientwatch.Watcher.
type Clients interface {
	Test() string
	Watch(map[netip.Prefix]clientwatch.Request)
	Changed() <-chan struct{}
	Collect() clientwatch.Reports
	Run(context.Context) error
}

// testClientWatch tries the client watch once, so that a missing permission is found at the start and not in the
// first outage.
func (l *loop) testClientWatch() failover.ClientWatchTested {
	if l.d.clients == nil {
		return ""
	}
	return failover.ClientWatchTested(l.d.clients.Test())
}

// openProber sets up path probes. Without them the node works on the routers' hints alone, so a failure is not fatal.
func (d *Daemon) openProber(m *model.Model, closers *teardown) {
	conf := m.Config.Cluster
	if !conf.PathProbes || m.Self.Address.IsLoopback() { // a cluster on loopback has no routed paths
		return
	}
	var network pathprobe.Network
	network, d.clients = d.network.openProbes(m, closers)
	if d.clients != nil {
		d.clients = excusedClients{Clients: d.clients, firewallReloading: d.system.firewallReloading}
	}
	if network != nil {
		d.prober = pathprobe.New(pathprobe.Options{
			Cluster: conf.Name, Self: m.Self.Name, Keys: d.cluster.GossipKeys, Network: network, Log: d.log, Align: d.phase.Next,
		})
	}
	if host, isReal := network.(*pathprobe.Host); isReal {
		d.openStandbyProber(m, host)
		d.openAddressProber(host, closers)
	}
}

func (l *loop) applyProbeEffects(effects *failover.Effects) {
	if effects.ProbeRates != nil {
		l.d.prober.SetRates(effects.ProbeRates)
	}
	if effects.Surveys != nil {
		l.d.prober.SetSurveys(effects.Surveys)
	}
	if effects.ReverseProbes != nil {
		l.d.prober.SetReverse(effects.ReverseProbes)
	}
	if effects.Unheard != nil {
		l.d.prober.SetUnheard(*effects.Unheard)
	}
	if effects.WatchClients != nil && l.d.clients != nil {
		l.d.clients.Watch(effects.WatchClients)
	}
	if effects.RetestStandby && l.d.standby != nil {
		l.d.standby.Retest()
	}
	if effects.TestStandbyNow != nil && l.d.standby != nil {
		l.d.standby.TestNow(effects.TestStandbyNow)
	}
	if effects.DNSAddresses != nil {
		l.d.state.PutJSON(addressesFile, effects.DNSAddresses)
	}
	if effects.OpenPaths != nil {
		l.d.state.PutJSON(pathsFile, effects.OpenPaths)
	}
}

// RetestStandby implements control.Source.
func (d *Daemon) RetestStandby(context.Context) error {
	if d.standby != nil {
		d.standby.Retest()
	}
	return nil
}
