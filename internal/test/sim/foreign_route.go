package sim

import "rhid/internal/failover"

// showForeignRoute has some hosts see a route to every VIP from outside the cluster, or its end.
// It diverts no traffic, so a script adds a black hole if the routers prefer that route.
func (e *engines) showForeignRoute(hosts []*Host, on bool) {
	event := failover.ForeignRoutesObserved{}
	for _, vip := range e.w.VIPs {
		event[vip.Prefix] = ""
		if on {
			event[vip.Prefix] = "an old appliance"
		}
	}
	each(hosts, func(h *Host) { e.nodes[h].step(event) })
}
