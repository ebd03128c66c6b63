package health

import (
	"slices"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/sys/times"
)

// FailuresBehindProxy returns the backends to which this node's proxy cannot connect clients. The argument announcingSince is zero on a
// standby. Clients that failed before that time make no outage.
func (s *Evaluator) FailuresBehindProxy(announcingSince time.Time) (failures []cluster.ProxyFailure) {
	members := s.view.Model.Members
	hasWorkingProxy := func(id string) bool {
		return s.checks.byID[id].watchesClients && s.checks.byID[id].clientFailures == nil
	}
	for _, id := range members {
		found := s.checks.byID[id].clientFailures
		if found == nil {
			continue
		}
		for _, f := range found.List {
			ports := s.portsOf(&f)
			isOneOfSeveral := f.Ports == nil && len(ports) > 1 && len(ports) < len(s.view.Model.Ports())
			failure := cluster.ProxyFailure{
				Cause: publishedCause(f.Cause), Backend: f.Backend, Unused: f.Unused, Provisional: f.Provisional, Ports: ports, Servers: f.Servers,
				Partial: f.Partial || isOneOfSeveral || slices.ContainsFunc(members, hasWorkingProxy),
			}
			isCurrent := !announcingSince.IsZero() && (f.LastAt.IsZero() || f.LastAt.After(announcingSince))
			if isCurrent && !f.Since.IsZero() {
				failure.Since = times.Max(f.Since, announcingSince).Round(0)
			}
			failures = append(failures, failure)
		}
	}
	return failures
}

// ProxyChecks returns the IDs of the service's health checks that read a proxy's counters.
func (s *Evaluator) ProxyChecks() []string {
	return slices.DeleteFunc(slices.Clone(s.view.Model.Members), func(id string) bool { return !s.checks.byID[id].watchesClients })
}

// indirectCause returns why the health checks are down, if each of those that are down has only an indirect sign. Otherwise it returns "".
func (s *Evaluator) indirectCause() (cause cluster.ProxyFailureCause) {
	for _, id := range s.view.Model.Members {
		switch c := s.checks.byID[id]; {
		case c.State != checks.Down:
		case !c.Indirect:
			return ""
		case c.ProgramIsGone:
			cause = cluster.ProxyStalls
		default:
			cause = cluster.ProxyHasErrors
		}
	}
	return cause
}

// portsOf returns the ports of the service that a failure may be about.
func (s *Evaluator) portsOf(f *checks.ClientFailure) []uint16 {
	if f.Ports != nil {
		return f.Ports
	}
	all := s.view.Model.Ports()
	if rest := slices.DeleteFunc(slices.Clone(all), func(port uint16) bool { return slices.Contains(f.OtherPorts, port) }); len(rest) > 0 {
		return rest
	}
	return all
}

func publishedCause(cause checks.ClientFailureCause) cluster.ProxyFailureCause {
	switch cause {
	case checks.PortLacksServers:
		return cluster.ProxyLacksServers
	case checks.NoSourcePorts:
		return cluster.ProxyLacksSourcePorts
	default:
		return cluster.ProxyCannotConnect
	}
}
