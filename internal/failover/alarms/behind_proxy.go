package alarms

import (
	"cmp"
	"slices"

	"rhid/cluster"
	"rhid/internal/failover/status"
	"rhid/internal/failover/timing"
	"rhid/internal/failover/view"
)

// This file measures for how long clients have failed behind a proxy.
//
// Capability: reporting.

// TrackBehindProxy decides when clients that fail behind a proxy raise an alarm that pages the operator.
//
// The alarm is raised when some announcer has reported such clients for ProxyFailureLasts (2 s), whether or not the service may move. It
// ends ProxyFailurePause (2.5 s) after the last report, in which the next node notices the same failure. A lack of source ports and a
// stall come in bursts, so their alarm stays for BurstPause (10 s). Stalls are so brief that their alarm is raised at once.
//
// Without this rule, nobody would be paged while the probes pass and every client fails.
//
// Scripts: servers-fail-clients-in-both-sites, proxy-lacks-source-ports, every-proxy-stalls.
func (s *Recorder) TrackBehindProxy(v *view.Service) {
	current := &s.BehindProxy
	goesOn := false
	for _, node := range v.Model.Conf.Order {
		if outages := v.Reported(node).OutagesBehindProxy(); outages != nil {
			goesOn = true
			current.Node = node
			current.Failures = outages
			break
		}
	}
	v.TrackSince(&current.PausedAt, !goesOn && current.Lasts)
	hasCause := func(cause cluster.ProxyFailureCause) bool {
		return slices.ContainsFunc(current.Failures, func(f cluster.ProxyFailure) bool { return f.Cause == cause })
	}
	pause := timing.ProxyFailurePause
	if hasCause(cluster.ProxyLacksSourcePorts) || hasCause(cluster.ProxyStalls) {
		pause = timing.BurstPause
	}
	switch {
	case goesOn:
		current.Since = cmp.Or(current.Since, v.Now)
		current.Lasts = hasCause(cluster.ProxyStalls) || v.Elapsed(current.Since, timing.ProxyFailureLasts)
	case !v.Within(current.PausedAt, pause):
		*current = status.BehindProxy{}
	}
}

// TrackActiveServers times how long this announcer has served through backup servers while no node has had an active one. The last backup
// is often a page of apology, which passes every check and probe.
func (s *Recorder) TrackActiveServers(v *view.Service, servesThroughBackups bool) {
	v.TrackSince(&s.onBackupsSince, servesThroughBackups && !v.MayHaveActiveServers())
	v.TrackSince(&s.NoActiveServersSince, v.Elapsed(s.onBackupsSince, timing.NoActiveServers))
}
