package dns

import (
	"maps"
	"net/netip"
	"time"

	"rhid/cluster"
	"rhid/internal/dns/steering"
	"rhid/internal/failover/timing"
	"rhid/services"
)

// This file keeps the DNS answers steady while a peer is away for a moment.

// MayBeInGap reports whether a peer of another site has been silent for less than about twice `loss_time`, and no node of its own site
// has reported it missing. The line between the sites may only have a gap, or a gateway may be failing over, so DNS steering still
// counts the peer as it last was. If the site's addresses answer, gossip gets timing.Rejoin more to find the peer again.
func (s *Steering) MayBeInGap(peer *cluster.NodeView, clock *timing.Clock) bool {
	isSilent := peer.Liveness == cluster.Dead && peer.State != nil && peer.Site != s.node.Model.Self.Site
	if !isSilent || s.node.Config().DNS == nil || s.Outdated(peer) {
		return false
	}
	gap := s.node.Config().Cluster.SiteGap()
	return clock.Within(peer.Since, gap) || (clock.Within(peer.Since, gap+timing.Rejoin) && s.addresses.reaches(peer.Site))
}

// AwaitsGap reports whether some peer may be in a gap.
func (s *Steering) AwaitsGap() bool {
	for peer := range s.node.Peers {
		if s.MayBeInGap(peer, &s.node.Clock) {
			return true
		}
	}
	return false
}

// bridgeGaps returns the views of an election in which the peers that may be in a gap are alive.
func (s *Steering) bridgeGaps(views map[string]services.View) map[string]services.View {
	if !s.AwaitsGap() {
		return views
	}
	views = maps.Clone(views)
	for peer := range s.node.Peers {
		if view := views[peer.Name]; s.MayBeInGap(peer, &s.node.Clock) {
			view.Alive = true
			view.Lost = false
			views[peer.Name] = view
		}
	}
	return views
}

// heardAddresses is a peer's last report on the other sites' addresses.
type heardAddresses struct {
	states map[netip.AddrPort]cluster.AddressState
	goneAt time.Time // zero while the peer reports
}

// gatherReports returns this node's report and those of its peers. Of a peer that has gone, the addresses that it has left out still
// count for timing.Restart. Otherwise a restart of the only probing node would send clients to a dead address.
func (s *Steering) gatherReports(own *cluster.DNSState) steering.Reports {
	reports := steering.Reports{s.node.Self(): *own}
	for peer := range s.node.Peers {
		isHeard := peer.Liveness == cluster.Alive || s.MayBeInGap(peer, &s.clock)
		if isHeard && peer.State != nil && peer.State.DNS != nil {
			reports[peer.Name] = *peer.State.DNS
			s.heard[peer.Name] = heardAddresses{states: peer.State.DNS.Addresses}
			continue
		}
		last, isKnown := s.heard[peer.Name]
		if isKnown && last.goneAt.IsZero() {
			last = heardAddresses{states: maps.Clone(last.states), goneAt: s.clock.Now}
			maps.DeleteFunc(last.states, func(_ netip.AddrPort, state cluster.AddressState) bool {
				return state != cluster.AddressDown && state != cluster.AddressHoldDown
			})
			s.heard[peer.Name] = last
		}
		if len(last.states) > 0 && s.clock.Within(last.goneAt, timing.Restart) {
			reports[peer.Name] = cluster.DNSState{Addresses: last.states}
		}
	}
	return reports
}
