package failover

import (
	"rhid/cluster"
	"rhid/services"
)

// resetPublished starts this node's gossip state for a new model. The election that follows adds the services.
func (e *Engine) resetPublished() {
	m := e.node.Model
	e.node.Published = cluster.State{
		Site: m.Self.Site, Version: e.opts.Version, Digest: m.Digest, Keys: m.Config.Written.Shared,
		Capacity: m.Self.Capacity, Capabilities: cluster.Capabilities(), Services: make(map[string]cluster.ServiceState, len(m.Services)),
	}
	if e.opts.PathProbes {
		e.node.Published.Capabilities = append(e.node.Published.Capabilities, cluster.CapabilityPathProbes)
	}
	e.publishProbeState()
}

// ownState is this node's input to the election of a service.
func (s *service) ownState() services.State {
	state := s.State
	state.Announcing, state.Rank = s.Act.Announcing(), s.Act.Rank
	state.Share = s.Plan.Share
	state.Keeps = s.Plan.Verdict == services.Announce && s.Plan.Everywhere && s.Plan.Degraded
	return state
}

func (e *Engine) publishService(s *service) {
	state := e.serviceState(s)
	old, known := e.node.Published.Services[s.name]
	if known && cluster.SameServiceState(old, state) {
		return
	}
	if s.Model.Conf.Order[0] != e.node.Self() { // a node's main service does not count against its capacity
		if old.Announcing {
			e.node.Published.Load--
		}
		if state.Announcing {
			e.node.Published.Load++
		}
	}
	if old.Rank != state.Rank || old.Keeps != state.Keeps || old.Handover != state.Handover {
		e.markDirty(s)
	}
	e.node.Published.Services[s.name] = state
	e.effects.State, e.effects.ChangedServices = &e.node.Published, append(e.effects.ChangedServices, s.name)
}

func (e *Engine) serviceState(s *service) cluster.ServiceState {
	state := cluster.ServiceState{State: s.ownState(), Of: s.Exported.Of, Misses: e.missingRoutes(s)}
	state.Announcing = state.Announcing && e.shutdown.phase < Withdrawing
	state.Defers, state.Maintenance = s.Plan.Defers(), s.health.UnderMaintenance
	state.Paths, state.Backup = e.publishedPaths(s), s.handover.fromBackup
	var counting bool
	state.Forwarding, counting = s.retention.Published()
	if state.Handover = s.handover.state; state.Handover != cluster.HandoverNone {
		state.HandoverDetail, state.HandoverSince = s.Plan.Reason.Evidence, s.handover.since.Round(0)
	}
	switch {
	case state.Handover == cluster.HandoverGuarded: // `drain --wait` of every release waits while Left is set
		state.Left = "waiting for path probes to confirm the withdrawal"
	case !state.Announcing && s.Exported.Left == "" && counting:
		state.Left = "counting its connections"
	case !state.Announcing:
		state.Left = s.Exported.Left
	case s.Exported.All:
		state.Places = s.Exported.Places
	default:
		state.Sent = s.Exported.Sent
	}
	return state
}
