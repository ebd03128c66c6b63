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
// ends ProxyFailurePause (2.5 s) after the last report, in which the next node notices the same failure. A lack of source ports comes in
// bursts, so its alarm stays for SourcePortsPause (10 s).
//
// Without this rule, nobody would be paged while the probes pass and every client fails.
//
// Scripts: servers-fail-clients-in-both-sites, proxy-lacks-source-ports.
func (s *Service) TrackBehindProxy(v *view.Service) {
	current := &s.BehindProxy
	goesOn := false
	for _, node := range v.Model.Conf.Order {
		state := v.Reported(node)
		if _, goesOn = state.FailsBehindProxy(); goesOn {
			current.Node = node
			current.Failures = state.BehindProxy
			break
		}
	}
	v.TrackSince(&current.PausedAt, !goesOn && current.Lasts)
	pause := timing.ProxyFailurePause
	if slices.ContainsFunc(current.Failures, func(f cluster.ProxyFailure) bool { return f.Cause == cluster.ProxyLacksSourcePorts }) {
		pause = timing.SourcePortsPause
	}
	switch {
	case goesOn:
		current.Since = cmp.Or(current.Since, v.Now)
		current.Lasts = v.Elapsed(current.Since, timing.ProxyFailureLasts)
	case !v.Within(current.PausedAt, pause):
		*current = status.BehindProxy{}
	}
}
