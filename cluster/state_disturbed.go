package cluster

import (
	"iter"
	"maps"
	"slices"
	"sync"

	"rhid/services"
)

// IsDisturbed reports whether the sender shows a handover, a failed move or failing probes for the service.
func (s ServiceState) IsDisturbed() bool {
	troubled := func(p Path) bool {
		return p.Unreachable || p.Filtered || p.Service == ServiceRefused || p.Survey.IsLossy()
	}
	moving := s.Handover != HandoverNone || s.Code == services.CodeSteppedDown || s.TakesBackFrom != "" || s.Attempt != nil
	hasClientVerdict := len(s.Clients) > 0 || slices.ContainsFunc(s.SpotChecks, SpotCheck.IsFailure)
	return moving || hasClientVerdict || s.Readiness.IsBlocked() || slices.ContainsFunc(s.Paths, troubled)
}

// disturbedIndex caches which of an immutable set of services are disturbed.
type disturbedIndex struct {
	once  sync.Once
	names []string
}

func (x *disturbedIndex) of(services iter.Seq2[string, ServiceState]) []string {
	x.once.Do(func() {
		for name, s := range services {
			if s.IsDisturbed() {
				x.names = append(x.names, name)
			}
		}
	})
	return x.names
}

// DisturbedServices returns the services for which any node reports a handover, a failed move or failing
// probes. In a sparse view it scans only what has changed since the last call. A nil View has none.
func (v *View) DisturbedServices() map[string]bool {
	if v == nil {
		return nil
	}
	disturbed := map[string]bool{}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		for _, name := range n.maybeDisturbed() {
			if n.Service(name).IsDisturbed() {
				disturbed[name] = true
			}
		}
	}
	return disturbed
}

// maybeDisturbed returns the services that are disturbed on the node. It may also return services that were disturbed in
// the last whole state and have recovered since.
func (n *NodeView) maybeDisturbed() []string {
	if n.sparse == nil {
		return new(disturbedIndex).of(n.Services)
	}
	base := n.sparse.base()
	names := slices.Clone(base.disturbed.of(maps.All(base.Services)))
	for i := range uint32(overlayShards) {
		if shard := n.sparse.shard(i); shard != nil {
			names = append(names, shard.disturbed.of(shard.states)...)
		}
	}
	return names
}
