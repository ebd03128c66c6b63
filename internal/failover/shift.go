package failover

import (
	"maps"
	"net/netip"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/shift"
	"rhid/services"
)

// EndedShift is a shift override that must be cleared on all nodes.
type EndedShift struct {
	Override cluster.Intent
	Reason   string
}

// CheckShift refuses a shift that cannot work now, and shift settings on any other command.
func (e *Engine) CheckShift(i control.Intent) error { return shift.Check(&e.node, i, e.Inputs) }

// advanceShift returns the shift that goes on after an election. A cancelled one stops applying
// at once, without waiting for the cluster to clear its override.
func (e *Engine) advanceShift(s *service, d *services.Decision) *services.TrafficShift {
	out := s.shift.Advance(&s.view, shift.Input{
		Decision: d, Previous: &s.Plan, Announcing: s.Act.Announcing(), Exported: s.Exported.All, PathProbes: e.opts.PathProbes,
	})
	if out.Cancel != nil {
		for _, stored := range e.overrides.EndShift(&e.node, out.Cancel.Override) {
			e.effects.EndedShifts = append(e.effects.EndedShifts, EndedShift{stored, s.name + ": " + out.Cancel.Ended})
			e.refreshOverrides()
		}
	}
	if e.effects.Sampling == nil && len(out.Sampling) > 0 {
		e.effects.Sampling = map[netip.Prefix]int{}
	}
	maps.Copy(e.effects.Sampling, out.Sampling)
	return out.Current
}
