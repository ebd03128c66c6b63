package downtime

import (
	"time"

	"rhid/internal/api/control"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// This file has the one sign that only suggests an outage.
//
// Capability: reporting.

// trackCutOff counts a brief silence of another site that has a route, while this site has one too. The branches that follow the other
// route fail or are reset meanwhile, and this site's probes of the VIP do not show that. But the routers may also have taken those branches
// here at once. So the silence counts towards the budget, and the availability report has it as unknown time.
func (s *Accountant) trackCutOff(v *view.Service, in *Facts) {
	var site string
	var isSilent bool
	for peer := range v.Node.Peers {
		if !v.Node.IsRemote(peer.Name) || !v.SameScope(peer) || !peer.Service(v.Name).IsExported() {
			continue
		}
		lostAt := in.Network.ProbesOf(peer.Name).UplinkLostAt
		site = peer.Site
		isSilent = isSilent || !lostAt.IsZero()
		isCutOff := !lostAt.IsZero() && !in.Network.Lines[site].SilentSince.IsZero()
		if isCutOff && s.cutOffSince.IsZero() && hasRouteInSite(v, in) {
			s.cutOffSince = lostAt.Add(-timing.LossNoticed)
		}
	}
	if isSilent || s.cutOffSince.IsZero() {
		return
	}
	silence := period{s.cutOffSince, v.Now}
	if length := silence.length(); !mayBeLineGap(silence, s.cutOffEndedAt) && length < briefLimit(v) && site != "" {
		s.account.suspect(silence)
		record(v, control.PossibleOutage, silence.from, "site "+site+" had a route, and did not answer")
	}
	s.cutOffSince = time.Time{}
	s.cutOffEndedAt = v.Now
}
