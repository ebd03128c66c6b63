package evidence

import (
	"net/netip"
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// A router outside the cluster may announce a VIP too, and attract the VIP's clients. Such a foreign route raises an alarm that pages an
// operator. The lost probes that it causes count against no node.
//
// Capability: probes.

// foreignVerdict is what this node concludes about the routes to one VIP that come from outside the cluster.
type foreignVerdict struct {
	routes string    // a description of the foreign routes, as text; empty if there are none
	goneAt time.Time // when the last foreign route disappeared

	passingSince time.Time // since when the path probes are answered in spite of the foreign routes
	isOutranked  bool      // The probes have passed for LSAInterval, so the routers prefer the cluster's route.
	drawsProbes  bool      // No node answers the path probes, and a foreign route may be attracting them.
	returnedAt   time.Time // when drawsProbes last ended
	isDiverted   bool      // A foreign route explains the lost probes; see the method isDiverted.
}

// ApplyForeignRoutes records the routes to a VIP that come from outside the cluster, and reports whether they have changed.
func (s *Analyser) ApplyForeignRoutes(vip netip.Prefix, routes string) (changed bool) {
	verdict := s.lossVerdicts[vip]
	if verdict == nil || verdict.foreign.routes == routes {
		return false
	}
	f := &verdict.foreign
	f.routes = routes
	if routes == "" {
		f.goneAt = s.view.Node.Now
	} else {
		f.passingSince = time.Time{}
		f.isOutranked = false
	}
	return true
}

// isDiverted decides whether a route from outside the cluster explains the loss of a VIP's probes.
//
// The foreign route explains the loss while no node answers the path probes. Some routers may be slow to remove the route, so it still
// explains the loss for LSAInterval (7 s) after this node has seen it go, and for loss_time after the path probes return. An explained
// loss, here or at a peer, counts neither against a node nor as a filter against probes. If the path probes have once passed for
// LSAInterval while the foreign route existed, the routers prefer the cluster's route, so the foreign route explains no later loss.
//
// Without this rule, an old appliance that still announces the VIP would attract the probes. Every node would step down in turn for that
// loss, or a firewall would be blamed for it.
//
// Script: foreign-route.
func (s *Analyser) isDiverted(vip netip.Prefix) bool {
	f := &s.lossVerdicts[vip].foreign
	answered := len(s.path(vip).Nodes) > 0
	s.view.TrackSince(&f.passingSince, f.routes != "" && answered)
	f.isOutranked = f.isOutranked || s.view.Elapsed(f.passingSince, timing.LSAInterval)

	mayBeInUse := f.routes != "" || s.view.Within(f.goneAt, timing.LSAInterval)
	drawsProbes := mayBeInUse && !answered && !f.isOutranked
	if f.drawsProbes && answered {
		f.returnedAt = s.view.Now
	}
	f.drawsProbes = drawsProbes
	return drawsProbes || s.view.Within(f.returnedAt, s.lossTime())
}

// IsDiverted reports whether a route from outside the cluster explains this node's lost probes of a VIP.
func (s *Analyser) IsDiverted(vip netip.Prefix) bool {
	verdict := s.lossVerdicts[vip]
	return verdict != nil && verdict.foreign.isDiverted
}

// isDivertedToo reports whether a peer's lost path probes are explained by a route from outside the cluster that attracts this node's
// probes too. The peer itself may not know of that route.
func (s *Analyser) isDivertedToo(report *cluster.Path) bool {
	return len(report.Nodes) == 0 && s.IsDiverted(report.VIP)
}
