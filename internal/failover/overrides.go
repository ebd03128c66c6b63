package failover

import (
	"slices"

	"rhid/cluster"
	"rhid/services"
)

func sameOverride(a, b cluster.Intent) bool {
	sameSubject := a.Kind == b.Kind && a.Subject == b.Subject
	return sameSubject && a.Clock == b.Clock && a.Set.Equal(b.Set)
}

// Overrides returns the operator overrides that the elections go by.
func (e *Engine) Overrides() []cluster.Intent {
	if e.node.Clustered() {
		return presentDrill(e.withoutEndedShifts(e.node.Cluster.Intents))
	}
	expired := func(i cluster.Intent) bool { return !i.Until.IsZero() && !i.Until.After(e.node.Now) }
	return slices.DeleteFunc(slices.Clone(e.node.Cluster.Intents), expired)
}

func (e *Engine) refreshOverrides() {
	if e.node.Overrides = expandOverrides(e.node.Model, e.Overrides()); e.node.Clustered() {
		return
	}
	for i := range e.node.Cluster.Intents { // a cluster expires overrides itself
		e.node.WakeAt(e.node.Cluster.Intents[i].Until)
	}
	// A single node has no successor, so any drain withdraws the service.
	var drains []services.Intent
	for _, override := range e.node.Overrides {
		for _, s := range e.local {
			if e.drainsThisNode(s, override) {
				drains = append(drains, services.Intent{Service: s.name, Clock: 1})
			}
		}
	}
	e.node.Overrides = drains
}

func (s *service) affectedBy(override services.Intent) bool {
	return override.Service == "" || override.Service == s.name
}

func (e *Engine) drainsThisNode(s *service, override services.Intent) bool {
	ofNode := override.Node == "" || override.Node == e.node.Self()
	ofSite := override.Site == "" || override.Site == e.node.Model.Self.Site
	return override.Kind == services.Drain && s.affectedBy(override) && ofNode && ofSite
}

// applyOverrides acts once on each new override: a fail-back ends the hold-down as soon as
// this node is healthy, and a pin gives its node another attempt to export. Asking
// for a move again allows another guarded withdrawal.
func (e *Engine) applyOverrides(s *service) {
	for _, override := range e.node.Overrides {
		if override.Clock > s.appliedRetry && e.asksForMove(s, override) {
			s.appliedRetry = override.Clock
			h := &s.handover
			h.retryRequested = h.state == cluster.HandoverBlocked || h.state == cluster.HandoverBackup && override.Kind != services.Pin
		}
		switch {
		case !s.affectedBy(override):
		case override.Kind == services.Failback && override.Clock > s.appliedFailback && s.tracker.Trust():
			s.appliedFailback, s.Refusal.Reason = override.Clock, ""
			s.resetExportTimer(e.node.Self())
		case override.Kind == services.Pin && override.Clock > s.appliedPin:
			s.appliedPin = override.Clock
			e.retryPinnedNodes(s, override)
		}
	}
}

func (e *Engine) retryPinnedNodes(s *service, pin services.Intent) {
	for _, n := range e.node.Model.Nodes {
		if n.Name == pin.Node || n.Site == pin.Site && pin.Site != "" {
			s.resetExportTimer(n.Name)
			if n.Name == e.node.Self() {
				s.Refusal.Reason = ""
			}
		}
	}
}

func (e *Engine) asksForMove(s *service, override services.Intent) bool {
	if override.Kind == services.Drain {
		return e.drainsThisNode(s, override)
	}
	return override.Kind != services.Freeze && s.affectedBy(override)
}
