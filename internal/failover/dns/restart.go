package dns

import (
	"maps"
	"slices"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
	"rhid/services"
)

// A hold-down waits for proof that a failure is over. A graceful restart is not a failure, but the restarted node cannot tell it from a
// crash or a long absence. So for timing.Restart, the peers that saw the node stop confirm that the stop was graceful. The code calls
// this vouching.

// stoppedPeer is a peer that is stopping, or has stopped gracefully.
type stoppedPeer struct {
	at       time.Time      // when the peer stopped; zero while it is still stopping
	excepted []string       // the services for which DNS was not sending clients to the peer when it stopped
	state    *cluster.State // the peer's gossip from which the field `excepted` was calculated
}

// trackRestarts returns the peers that are stopping, or have just stopped gracefully. For each peer it lists the services for which DNS was
// not sending clients there. The result is gossiped as cluster.DNSState.Restarting.
func (s *Steering) trackRestarts() (restarting map[string][]string) {
	for peer := range s.node.Peers {
		stopped, known := s.stopped[peer.Name]
		stopping := reportOf(peer).Stopping
		stillRunning := stopping && peer.Liveness == cluster.Alive
		switch {
		case peer.Liveness == cluster.Dead, !stopping && !known:
			delete(s.stopped, peer.Name)
			continue
		case stillRunning:
			stopped.at = time.Time{}
		case !known: // The peer's last report came only as it left. peer.Since is zero if this node never saw the peer.
			stopped.at = peer.Since
		case stopped.at.IsZero():
			stopped.at = s.clock.Now
		}
		if !stillRunning && !s.clock.Within(stopped.at, timing.Restart) {
			delete(s.stopped, peer.Name)
			continue
		}
		if stopping && peer.State != stopped.state {
			stopped.state = peer.State
			stopped.excepted = s.servicesWithoutClients(peer)
		}
		if restarting == nil {
			restarting = map[string][]string{}
		}
		s.stopped[peer.Name] = stopped
		restarting[peer.Name] = stopped.excepted
	}
	return restarting
}

func (s *Steering) servicesWithoutClients(peer *cluster.NodeView) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(s.roles)) {
		if state := peer.Service(name); state.Code != "" && !state.KeepsClients {
			names = append(names, name)
		}
	}
	return names
}

// vouchedFor reports whether a peer saw this node stop gracefully a moment ago, while this node was taking a service's clients. Every
// live peer must have a `dns` section, so that all nodes give the same DNS answers during the hold-down.
func (s *Steering) vouchedFor(service string) bool {
	for peer := range s.node.LivePeers {
		if excepted, seen := reportOf(peer).Restarting[s.node.Self()]; seen && !slices.Contains(excepted, service) {
			return s.node.LivePeersHave(cluster.CapabilityDNSRestart)
		}
	}
	return false
}

// Restart lets DNS send a service's clients to this node again right after a graceful restart of the daemon, without a hold-down.
type Restart struct {
	phase restartPhase
	// readySince is since when the node has had the fitness Ready in the phase `resuming`, and its traffic has not been ramping up.
	readySince time.Time
	hasClients bool // the node had clients when its stop began, and nothing has failed since
}

type restartPhase uint8

const (
	starting  restartPhase = iota // no peer has confirmed yet that the node's stop was graceful
	vouched                       // a peer has confirmed that, and the node waits for its router session
	resuming                      // DNS sends clients to the node, even during its hold-down or the ramp-up of its traffic
	concluded                     // the restart is over or does not qualify, so the usual hold-down applies
)

// Resumes reports whether DNS may send clients to this node during the hold-down that follows a restart. The argument neverFailed means
// that the service has not failed since the start, and the argument `routed` means that the service's VIPs can be announced.
func (r *Restart) Resumes(s *Steering, v *view.Service, neverFailed, routed bool) bool {
	if r.phase == concluded {
		return false
	}
	if r.phase == starting && s.Lists(v.Name) && s.vouchedFor(v.Name) {
		r.phase = vouched
	}
	switch {
	case !neverFailed || isDrained(v):
		r.phase = concluded
	case r.phase != resuming && !v.Node.JustStarted(): // The start was too long ago to skip the hold-down now.
		r.phase = concluded
	case r.phase == vouched && routed && v.Node.Settled():
		r.phase = resuming
	}
	return r.phase == resuming
}

// isDrained reports whether an operator has moved this node's clients. The clients return as the fail-back policy says.
func isDrained(v *view.Service) bool {
	self := &v.Node.Model.Self
	return slices.ContainsFunc(v.Node.Overrides, func(i services.Intent) bool {
		here := i.Node == self.Name || (i.Site != "" && i.Site == self.Site)
		return i.Kind == services.Drain && here && (i.Service == "" || i.Service == v.Name)
	})
}

// KeepsClients reports whether only a graceful restart interrupts the service on this node, so that DNS need not keep the clients away
// afterwards. The result is gossiped as services.State.KeepsClients. The argument `state` is this node's state before a shutdown has
// lowered its fitness.
func (r *Restart) KeepsClients(s *Steering, v *view.Service, state *services.State, ramping bool) bool {
	resumed := r.phase == resuming
	excusedHoldDown := resumed && state.Code == services.CodeFailback
	fit := state.Fitness == services.Ready || state.Code == services.CodeOverloaded || excusedHoldDown
	// A ramp, which raises the node's traffic in steps, begins a moment after the node is ready. So the phase ends only after a wait.
	v.TrackSince(&r.readySince, resumed && state.Fitness == services.Ready && !ramping)
	impaired := !fit && state.Fitness != services.Unknown
	if (resumed && impaired) || v.Elapsed(r.readySince, timing.Rejoin) {
		r.phase = concluded
	}
	if !v.Node.Stopping {
		r.hasClients = fit && (resumed || !ramping)
		return r.phase == resuming
	}
	r.hasClients = r.hasClients && fit
	return r.hasClients && s.Lists(v.Name)
}
