package daemon

import (
	"net/netip"

	"rhid/announce/bgp"
	"rhid/announce/gateways"
	"rhid/internal/monitoring/report"
)

// trackGateways passes the sessions on for bgp.track_gateways.
func (l *loop) trackGateways(neighbours []bgp.NeighbourStatus) {
	if l.d.gateways == nil {
		return
	}
	if !l.m.Config.BGP.TrackGateways {
		l.d.gateways.Set(nil)
		return
	}
	var sessions []gateways.Session
	for i := range neighbours {
		n := &neighbours[i]
		router, _ := netip.ParseAddr(n.Address) //nolint:errcheck // the speaker has printed it
		session := gateways.Session{Router: router}
		if n.State == report.Established {
			session.Established = n.Since
		}
		sessions = append(sessions, session)
	}
	l.d.gateways.Set(sessions)
}
