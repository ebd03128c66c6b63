package daemon

import (
	"context"
	"sync"

	"rhid/cluster"
	"rhid/internal/config"
	"rhid/internal/config/model"
	"rhid/internal/failover/readiness"
	"rhid/internal/observe/pathprobe"
	"rhid/internal/observe/standbyprobe"
)

// askStandbyProbes is the subject of a request for standby probes.
const askStandbyProbes = "standby-probes"

// openStandbyProber touches nothing in the kernel unless cluster.standby_probes is set, or was in the previous run.
func (d *Daemon) openStandbyProber(m *model.Model, host *pathprobe.Host) {
	d.standby = standbyprobe.New(standbyprobe.Options{
		VRF: m.VRF, View: d.hostView, Log: d.log, Gateways: d.prober.Gateways, Send: host.SendStandbyProbes,
		Peers: func() []string { return standbyProbeSenders(d.cluster.SparseView().Nodes, &m.Self) },
		Ask: func(ctx context.Context, node, argument string) ([]byte, error) {
			return d.cluster.Ask(ctx, node, askStandbyProbes, argument)
		},
	})
}

// standbyProbeSenders returns the peers that can send standby probes, those of this node's site first.
func standbyProbeSenders(nodes []cluster.NodeView, self *config.Node) []string {
	var near, far []string
	for i := range nodes {
		switch n := &nodes[i]; {
		case n.Name == self.Name, n.Liveness != cluster.Alive, !n.State.Has(cluster.CapabilityStandbyProbes):
		case n.Site == self.Site:
			near = append(near, n.Name)
		default:
			far = append(far, n.Name)
		}
	}
	return append(near, far...)
}

func standbyProbeSettings(m *model.Model) (settings standbyprobe.Settings) {
	configured := sync.OnceValue(func() map[cluster.ServicePort]bool {
		ports := map[cluster.ServicePort]bool{}
		for i := range m.Config.Services {
			for _, port := range readiness.PortsOf(&m.Config.Services[i]) {
				ports[port] = true
			}
		}
		return ports
	})
	settings.IsConfigured = func(port cluster.ServicePort) bool { return configured()[port] }
	for _, s := range m.Services {
		if !m.Config.ProbesStandbysOf(s.Conf) {
			continue
		}
		for _, port := range readiness.PortsOf(s.Conf) {
			target := standbyprobe.Target{ServicePort: port, AlwaysLocal: s.Conf.VIP.Bind == "always", NeverLocal: !s.Binds()}
			settings.Targets = append(settings.Targets, target)
		}
	}
	return settings
}
