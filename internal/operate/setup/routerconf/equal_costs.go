package routerconf

import (
	"cmp"
	"fmt"

	"rhid/internal/config"
)

// CheckRanksHaveCosts refuses a text for hosts whose FRR would give every rank the same OSPF cost. A drained or failed node
// would then keep a share of the clients.
func CheckRanksHaveCosts(cfg *config.Config, o Options) error {
	version := cmp.Or(o.FRRVersion, cfg.Kernel.OSPF.FRRVersion)
	printsFRRHosts := o.Via == config.ViaKernel && o.Side != SideRouter && !o.Removals && cmp.Or(o.For, hostDaemon(cfg)) == FRR
	if !printsFRRHosts || cfg.Kernel.NextHop == "tier" || !config.IsFRRBefore(version, 9, 0) {
		return nil
	}
	for i := range cfg.Services {
		s := &cfg.Services[i]
		if s.HasVia(config.ViaKernel) && !s.DNSOnly() && len(s.Order) > 1 && s.Metric.Step > 0 {
			return fmt.Errorf("kernel.next_hop is %s: FRR %s would give every node's route to service %s the same cost; "+
				"set kernel.next_hop: tier, or metric.step: 0 if equal costs are meant, or use FRR 9.0 or later",
				cfg.Kernel.NextHop, version, s.Name)
		}
	}
	return nil
}
