package downtime

import (
	"rhid/internal/failover/observed"
	"rhid/internal/failover/view"
)

// This file has the sign of an announcer that has lost its routers, and that no peer replaces.
//
// Capability: reporting.

// isStranded decides whether the clients fail because this announcer has no session.
//
// They do if every other candidate is heard or has stopped, none of them announces, and no router still returns this node's probes, as
// it would in a graceful restart. A node that misses a candidate cannot tell, because that one has probably taken over.
//
// Without this rule, a node that has no usable peer would never count the time without its sessions.
//
// Script: lone-node-keeps-losing-sessions.
func isStranded(v *view.Service, in *Facts) bool {
	if !in.Disconnected || in.Observed.AnnouncingSince.IsZero() || v.HasUnheardNode() {
		return false
	}
	for peer := range v.Node.LivePeers {
		if peer.Service(v.Name).Announcing {
			return false
		}
	}
	return in.Observed.AllPaths(func(p *observed.Path) bool { return len(p.Nodes) == 0 && !p.Service.Returned && !p.Responds() })
}
