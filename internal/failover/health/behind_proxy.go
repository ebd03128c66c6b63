package health

import (
	"slices"
	"time"

	"rhid/checks"
	"rhid/cluster"
	"rhid/internal/failover/timing"
)

// FailuresBehindProxy returns how the service's clients fail behind this node's proxy. The argument announcingSince is zero on a standby.
// Clients that failed before that time do not count, because the servers may have been repaired while this node had no clients.
func (s *Service) FailuresBehindProxy(announcingSince time.Time) (failures []cluster.ProxyFailure) {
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
			isCurrent := !announcingSince.IsZero() && f.LastAt.After(announcingSince)
			if !isCurrent && f.Cause != checks.PortLacksServers {
				continue
			}
			ports := s.portsOf(&f)
			isOneOfSeveral := f.Ports == nil && len(ports) > 1 && len(ports) < len(s.view.Model.Ports())
			failures = append(failures, cluster.ProxyFailure{
				Cause: publishedCause(f.Cause), Ports: ports, Servers: f.Servers,
				Partial: f.Partial || isOneOfSeveral || slices.ContainsFunc(members, hasWorkingProxy),
				Since:   timing.Latest(timing.Latest(f.Since, s.checks.byID[id].clientsFailSince), announcingSince).Round(0),
			})
		}
	}
	return failures[:min(len(failures), cluster.MaxProxyFailures)]
}

// portsOf returns the ports of the service that a failure may be about.
func (s *Service) portsOf(f *checks.ClientFailure) []uint16 {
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

// noteClientFailures takes what an event says about the clients behind the proxy, and reports whether that has changed.
func (c *check) noteClientFailures(event *checks.Event) (changed bool) {
	if event.ClientFailures != nil && c.clientFailures == nil {
		c.clientsFailSince = event.ClientFailures.List[0].Since
		if c.clientsFailSince.IsZero() {
			c.clientsFailSince = event.At
		}
	}
	changed = c.clientFailures != event.ClientFailures
	c.clientFailures = event.ClientFailures
	return changed
}
