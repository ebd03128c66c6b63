package cluster

import "slices"

// SameServiceState reports whether two states are the same in every field. An empty list equals a nil one.
func SameServiceState(s, o ServiceState) bool {
	sameExport := s.Places == o.Places && s.Of == o.Of && s.Sent == o.Sent && s.Left == o.Left &&
		s.Refused == o.Refused && s.Undelivered == o.Undelivered && s.ContinuesLSAs == o.ContinuesLSAs
	sameHandover := s.Handover == o.Handover && s.Backup == o.Backup &&
		s.HandoverDetail == o.HandoverDetail && s.HandoverSince.Equal(o.HandoverSince)
	return sameFitness(&s, &o) && sameExport && sameEvidence(&s, &o) && sameClients(&s, &o) && sameHandover &&
		sameForwarding(s.Forwarding, o.Forwarding) && sameLongLived(s.LongLived, o.LongLived)
}

func sameFitness(s, o *ServiceState) bool {
	return s.State == o.State && s.Maintenance == o.Maintenance && s.NeverFailed == o.NeverFailed && s.ProxyDown == o.ProxyDown &&
		s.Rising == o.Rising &&
		s.UnsteadyServers == o.UnsteadyServers && sameAttempt(s.LastAttempt(), o.LastAttempt()) && slices.Equal(s.FailedPorts, o.FailedPorts)
}

func sameEvidence(s, o *ServiceState) bool {
	return slices.Equal(s.Misses, o.Misses) && slices.EqualFunc(s.Paths, o.Paths, samePath) && s.Unprobed == o.Unprobed &&
		s.LANFault == o.LANFault && s.ConntrackFull == o.ConntrackFull && s.LastOutage == o.LastOutage && s.Owner == o.Owner
}

func sameClients(s, o *ServiceState) bool {
	sameListeners := slices.Equal(s.NoListener, o.NoListener) && s.Listens == o.Listens && sameReadiness(s.Readiness, o.Readiness)
	return s.Serving == o.Serving && slices.Equal(s.Clients, o.Clients) && slices.Equal(s.SpotChecks, o.SpotChecks) && sameListeners &&
		slices.EqualFunc(s.BehindProxy, o.BehindProxy, sameProxyFailure)
}

func samePath(a, b Path) bool {
	sameRoute := a.Reflected == b.Reflected && a.SiteReached == b.SiteReached && a.PassedInSite == b.PassedInSite &&
		slices.Equal(a.Nodes, b.Nodes) && slices.Equal(a.Routers, b.Routers) && slices.Equal(a.RoutedFrom, b.RoutedFrom)
	samePorts := a.Port == b.Port && slices.Equal(a.LostPorts, b.LostPorts) && a.Closed == b.Closed && a.Proxied == b.Proxied &&
		a.PortsPassed == b.PortsPassed && slices.Equal(a.Unanswered, b.Unanswered) && a.Survey == b.Survey
	return a.VIP == b.VIP && sameRoute && a.Service == b.Service && samePorts && sameVerdicts(&a, &b)
}

func sameVerdicts(a, b *Path) bool {
	return a.Suspect == b.Suspect && a.Unreachable == b.Unreachable && a.Filtered == b.Filtered && a.Confirmed == b.Confirmed &&
		a.SoleObserver == b.SoleObserver && a.Recurs == b.Recurs
}

func sameForwarding(a, b Forwarding) bool {
	sameCount := a.Connections == b.Connections && a.Incomplete == b.Incomplete
	sameFaults := a.CannotForward == b.CannotForward && a.DropsForwarded == b.DropsForwarded
	return a.Role == b.Role && sameCount && sameFaults && slices.Equal(a.To, b.To) && slices.Equal(a.Failing, b.Failing)
}

func sameLongLived(a, b LongLived) bool {
	return a.Count == b.Count && slices.Equal(a.KeptBy, b.KeptBy)
}
