package observed

import (
	"time"

	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// This file records when all nodes of another site go silent together, which is what a gap of the line to that site looks like.
//
// Capability: probes.

// Line is the latest series of silences of another site. Each has come less than GapMemory after the one before.
type Line struct {
	FirstAt     time.Time // when the series began
	SilentSince time.Time // zero while the site is heard
	ReturnedAt  time.Time // when the last silence ended
	Gaps        int       // how many silences have ended before loss_time had passed twice
}

// WasSilentAfter reports whether the site has been silent at some moment after a time.
func (l Line) WasSilentAfter(t time.Time) bool {
	return !l.SilentSince.IsZero() || !l.ReturnedAt.Before(t)
}

// trackLines updates the field Lines.
func (n *Network) trackLines() {
	for _, site := range n.node.Config().Sites {
		line := n.Lines[site.Name]
		isSilent := site.Name != n.node.Model.Self.Site && n.isSiteSilent(site.Name)
		if isSilent == !line.SilentSince.IsZero() {
			continue
		}
		now := n.node.Now
		switch {
		case isSilent && now.Sub(line.ReturnedAt) >= timing.GapMemory:
			line = Line{FirstAt: now}
		case !isSilent && now.Sub(line.SilentSince) < 2*n.node.Config().Cluster.LossTime && n.hasOwnSideWorked(line.SilentSince):
			line.Gaps++
		}
		if !isSilent {
			line.ReturnedAt = now
		}
		n.node.TrackSince(&line.SilentSince, isSilent)
		if n.Lines == nil {
			n.Lines = map[string]Line{}
		}
		n.Lines[site.Name] = line
	}
}

// isSiteSilent reports whether each node of a site has lost its heartbeat or the probes of its uplink, while this node's own link works. If
// the site has a single node, its router must be silent too.
func (n *Network) isSiteSilent(site string) bool {
	silent := 0
	routerAnswers := false
	for peer := range n.node.Peers {
		if peer.Site != site || peer.Liveness == cluster.Left || peer.Liveness == cluster.Unknown {
			continue
		}
		probes := n.ProbesOf(peer.Name)
		if peer.Liveness == cluster.Alive && probes.UplinkLostAt.IsZero() {
			return false
		}
		silent++
		routerAnswers = routerAnswers || probes.RouterAnswers()
	}
	return n.LinkFailedAt.IsZero() && (silent > 1 || (silent == 1 && !routerAnswers))
}

// hasOwnSideWorked reports whether this node's link has worked since a time, and no site peer has gone silent or returned since about then.
// Otherwise the fault may be this node's.
func (n *Network) hasOwnSideWorked(since time.Time) bool {
	if !n.LinkFailedAt.IsZero() || !n.ProbesOf(n.node.Self()).UplinkRecoveredAt.Before(since) {
		return false
	}
	for peer := range n.node.Peers {
		if !n.node.IsRemote(peer.Name) && since.Sub(peer.Since) < timing.LossNoticed {
			return false
		}
	}
	return true
}
