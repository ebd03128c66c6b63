package proxy

import (
	"time"

	"rhid/cluster"
	"rhid/internal/api/control"
	"rhid/internal/failover/health"
	"rhid/internal/sys/prose"
)

// This file acts on a health check that is down for an indirect sign: too many errors in the clients' traffic, or a stall of the proxy.
//
// Capability: fitness.

// indirectFailure is a time in which this node's health checks are down only for such a sign. The zero value means that they are not.
type indirectFailure struct {
	cause      cluster.ProxyFailureCause
	detail     string
	since      time.Time
	hadService bool // This node announced when the failure began.
	stays      bool // This node keeps the service in spite of it.
}

// TrackIndirectFailure decides whether an announcer keeps the service although a health check is down.
//
// A limit on errors, a passive check and a stall of less than 3 s are indirect signs, so tried.MayMoveFor limits the moves for them.
// When the sign has followed the service and no place is left to try, the node counts as healthy, and reports that its clients fail.
//
// Without this rule, the service would go round the nodes for ever and page nobody, because a standby has no clients and always passes.
//
// Scripts: errors-follow-the-service, every-proxy-stalls.
func (s *Monitor) TrackIndirectFailure(result health.Result) bool {
	const longestDetail = 200
	f := &s.indirect
	if result.IndirectCause == "" {
		*f = indirectFailure{}
		return false
	}
	if f.cause != result.IndirectCause {
		*f = indirectFailure{
			cause: result.IndirectCause, detail: prose.Truncate(result.Reason.Evidence, longestDetail), since: s.view.Node.Now,
			hadService: s.last.Act.Announcing(), stays: true,
		}
	}
	f.stays = f.stays && s.last.Act.Announcing() && s.tried.HasRunOutOfPlaces(control.Sign(f.cause))
	return f.stays
}

// published returns what the peers need for their record of attempts. It is an outage only where the service stays.
func (f *indirectFailure) published() []cluster.ProxyFailure {
	if !f.hadService {
		return nil
	}
	failure := cluster.ProxyFailure{Cause: f.cause, Detail: f.detail, Partial: true}
	if f.stays {
		failure.Since = f.since.Round(0)
	}
	return []cluster.ProxyFailure{failure}
}
