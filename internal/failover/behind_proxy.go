package failover

import (
	"cmp"
	"time"

	"rhid/services"
)

// clientsBehindProxy is what this node keeps about the clients that fail behind its proxy.
type clientsBehindProxy struct {
	announcingSince time.Time // zero on a standby
	yieldsFor       string    // the failure for which this node gives way; empty if it does not
	yieldsSince     time.Time
}

// yieldsForFailingClients returns why this node gives way for failures behind the proxies, or the zero value.
func (s *service) yieldsForFailingClients() services.Reason {
	behind := &s.behindProxy
	behind.yieldsFor = cmp.Or(s.evidence.PortLacksServers(), s.evidence.ServersFailClients())
	s.view.TrackSince(&behind.yieldsSince, behind.yieldsFor != "")
	if behind.yieldsFor == "" {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeDegraded, Evidence: behind.yieldsFor}
}
