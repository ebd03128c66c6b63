package failover

import (
	"net/netip"
	"slices"

	"rhid/internal/failover/retention"
)

// ForwardingObserved carries the state of connection forwarding on this host.
type ForwardingObserved retention.Observation

func (ev ForwardingObserved) apply(e *Engine) {
	for _, name := range e.forwarding.Observe(retention.Observation(ev), e.node.Now) {
		e.dirty[name] = true
	}
}

// NeedsForwarding reports whether connections depend on the tunnel and rules of this host.
func (e *Engine) NeedsForwarding() bool { return e.forwarding.Needed() }

// vipsBound reports whether the host has a VIP of the service, and whether that has been read back.
func (e *Engine) vipsBound(s *service) (bound, known bool) {
	known = true
	for _, vip := range s.Model.Conf.VIPs {
		readBack, reported := e.vips[vip]
		if readBack.Local.Here || !s.Model.Binds() {
			return true, true
		}
		known = known && reported && readBack.Local.Released()
	}
	return false, known
}

// hasRoute reports whether a backend has a route of the service, possibly from the previous run.
func (e *Engine) hasRoute(s *service) bool {
	return slices.ContainsFunc(s.Model.Conf.VIPs, func(vip netip.Prefix) bool {
		return slices.ContainsFunc(s.Model.Conf.Via, func(backend string) bool { return e.vips[vip].Routes[backend].Here })
	})
}
