package failover

import "net/netip"

// ForeignRoutesObserved describes, for some VIPs, the routes that come from outside the cluster.
// The text changes when those routes do, and is empty if the last of them has gone.
type ForeignRoutesObserved map[netip.Prefix]string

func (ev ForeignRoutesObserved) apply(e *Engine) {
	for vip, routes := range ev {
		if s := e.byVIP[vip]; s != nil && s.evidence.ApplyForeignRoutes(vip, routes) {
			e.markVIP(vip)
		}
	}
}
