package services

import (
	"cmp"
	"slices"
)

// These rules choose among the standbys, so that a service does not have to move a second time. None moves a service by itself.

// IsBlocked reports that the node is a standby which is known not to accept the service's clients.
func (c Candidate) IsBlocked() bool { return c.state.Blocked && !c.state.Announcing }

// Precedes reports that c wins against another candidate when both are healthy standbys with spare capacity.
func (c Candidate) Precedes(other Candidate) bool {
	return cmp.Or(cmp.Compare(other.preference, c.preference), cmp.Compare(c.Place, other.Place)) < 0
}

// demoteIfBlocked puts a blocked standby behind every other node that is at least Trial. It stays ahead of a node that
// has stepped down, because an allow list may drop standby probes and still admit the clients.
func (c *Candidate) demoteIfBlocked() {
	if !c.IsBlocked() || c.Fitness < Trial {
		return
	}
	c.comesLast = true
	c.Fitness = Trial
	const why = "its last standby probe showed that it would not accept clients, so the other standbys come first"
	c.Reason = Reason{Code: CodeBlocked, Evidence: why}
}

// passOverBlockedStandbys keeps a blocked standby from being elected while another node is fit, even one of another site's election.
// The standby's route would take clients from that node, and fail them. An operator's pin or traffic shift elects it all the same.
func passOverBlockedStandbys(all []Candidate) {
	isFit := func(c Candidate) bool { return c.Fitness >= Trial && !c.comesLast && c.isEligible() }
	if !slices.ContainsFunc(all, isFit) {
		return
	}
	for i := range all {
		all[i].isUnneeded = all[i].comesLast
	}
}

// passOverNodesOnBackups keeps a node that has only backup servers from being elected while a node with active servers is fit,
// even one of another site's election. An operator's pin or traffic shift elects it all the same.
func passOverNodesOnBackups(all []Candidate) {
	hasServers := func(c Candidate) bool { return c.Fitness >= Trial && !c.comesLast && !c.onBackups() && c.isEligible() }
	if !slices.ContainsFunc(all, hasServers) {
		return
	}
	for i := range all {
		all[i].isUnneeded = all[i].isUnneeded || all[i].onBackups()
	}
}

// onBackups reports whether the node could serve, but only through backup servers.
func (c *Candidate) onBackups() bool { return c.state.OnBackups && c.Fitness == Trial }

// isPassedOver reports whether the node is not needed, and no operator has asked for it.
func (c *Candidate) isPassedOver() bool { return c.isUnneeded && c.overrideClock == 0 && c.Share == 0 }

// preferRestartedNodes ends the hold-down of a node that has only restarted, if the active node is drained, stops, or loses its proxy.
// The service has to move anyway, and a later standby would keep it only until that hold-down ends.
// Without this, a rolling upgrade would take the service through every node.
func preferRestartedNodes(s *Service, group []Candidate) {
	isAskedToLeave := slices.ContainsFunc(group, Candidate.isLeaving)
	hasToMove := isAskedToLeave || slices.ContainsFunc(group, Candidate.hasLostProxy)
	if s.Announcers != 1 || !hasToMove {
		return
	}
	hasOnlyRestarted := func(c Candidate) bool {
		return (c.state.BrieflyAway || (c.state.Restarted && isAskedToLeave)) && c.Fitness == Trial && !c.comesLast
	}
	hasSuccessor := slices.ContainsFunc(group, func(c Candidate) bool {
		return c.Holds && c.Fitness >= Trial && !hasOnlyRestarted(c)
	})
	if hasSuccessor {
		return
	}
	for i := range group {
		c := &group[i]
		isLaterStandby := func(other Candidate) bool { return other.Fitness == Ready && c.Precedes(other) }
		if hasOnlyRestarted(*c) && slices.ContainsFunc(group, isLaterStandby) {
			c.Fitness = Ready
			c.Reason = Reason{Code: CodeHealthy, Evidence: "it has only restarted, and the service has to move anyway"}
		}
	}
}

// isLeaving reports that the node announces the service, and is giving it up on an operator's request.
func (c Candidate) isLeaving() bool {
	return c.Holds && c.Fitness == Drained && (c.drained || c.stopping)
}

// hasLostProxy reports that the node announces the service, although its proxy has exited or no longer listens.
func (c Candidate) hasLostProxy() bool {
	return c.Holds && c.Fitness <= Stuck && c.state.Code == CodeNoListener
}
