// Package haproxy has the check types haproxy and haproxy-rate, which read HAProxy's statistics from its runtime socket or
// from its statistics page. It also lists HAProxy's servers and limits for the rest of rhid.
package haproxy

import "rhid/checks"

// Types returns the check types that read HAProxy's statistics, in the order of the manual.
func Types() []checks.Type {
	return []checks.Type{
		{Name: "haproxy", Target: checks.TargetPort, New: func() checks.Options { return new(options) },
			Doc: "checks an HAProxy backend or one of its servers: state, weight, sessions, queue, errors"},
		{Name: "haproxy-rate", Target: checks.TargetPort, Passive: true, New: func() checks.Options { return new(rateOptions) },
			Doc: "passively monitors the counters of an HAProxy backend or server: 5xx responses and connection errors"},
	}
}
