package services

import (
	"cmp"
	"fmt"
	"slices"
)

// verdict derives the local node's action from the election result.
func (d *decider) verdict(s Service, o overrides, groups [][]Candidate, out *Decision) {
	own := slices.IndexFunc(groups, func(g []Candidate) bool { return candidateIndex(g, d.in.Self) >= 0 })
	if own < 0 {
		out.Verdict = Withdraw
		out.Reason = Reason{Code: CodeNotInOrder, Evidence: fmt.Sprintf("the order of %s does not name %s", s.Name, d.in.Self)}
		return
	}
	group := groups[own]
	self := group[candidateIndex(group, d.in.Self)]
	out.Everywhere = bestFitness(out.Candidates) < Stuck // in any site
	drained := o.drainedEverywhere || self.Fitness == Drained
	out.Draining = drained && !self.Chosen && self.state.Fitness >= Stuck
	switch {
	case self.Chosen:
		d.decideTakeover(s, group, self, out)
	case self.Fitness == Unknown:
		out.Verdict = Undecided
		out.Reason = self.Reason
	case self.state.Announcing:
		d.decideHandover(s, o, group, self, out)
	case out.Everywhere && (self.state.Resumes || d.in.lastResort(&s, group) == self.Node):
		// No node can serve, and this one may have to start announcing as the last resort.
		d.decideHandover(s, o, group, self, out)
	default:
		out.Verdict = Withdraw
		out.Reason = self.Reason
	}
	if out.Verdict == Hold {
		out.Rank = len(s.Order)
	}
}

// candidateIndex returns the index of node in cands, or -1.
func candidateIndex(cands []Candidate, node string) int {
	return slices.IndexFunc(cands, func(c Candidate) bool { return c.Node == node })
}

// decideTakeover gives an elected node its verdict, deferring a takeover that risks split brain.
func (d *decider) decideTakeover(s Service, group []Candidate, self Candidate, out *Decision) {
	out.Verdict = Announce
	out.Rank = self.Rank
	out.Reason = Reason{Code: CodeChosen, Evidence: fmt.Sprintf("%s, rank %d; %s", self.Fitness.Describe(), self.Rank, self.Reason.Evidence)}
	if self.Reason.Code == CodePinned || self.takesBack {
		out.Reason.Code = self.Reason.Code
	}
	if self.state.Announcing || len(s.Order) == 1 {
		return
	}
	active := func(c Candidate) bool { return c.Holds && c.Fitness > Stuck }
	switch routed := d.in.Routed[s.Name]; {
	case d.in.Certainty == Settling:
		out.Verdict = Undecided
		out.Reason = Reason{Code: CodeSettling, Evidence: "waiting for the state of all nodes"}
	case d.in.LacksQuorum():
		why := fmt.Sprintf("%d of %d nodes are reachable; a takeover requires quorum", d.in.liveNodes(), len(d.in.Nodes))
		out.Verdict = Withdraw
		out.Reason = Reason{Code: CodeNoQuorum, Evidence: why}
	case d.in.Refused != "" && routed != "":
		out.Verdict = Withdraw
		out.Reason = Reason{Code: CodeRefused, Evidence: fmt.Sprintf("%s; and the routers show that %s announces", d.in.Refused, routed)}
	case d.in.Unsynced:
		out.Verdict = Withdraw
		out.Reason = Reason{Code: CodeRefused, Evidence: d.in.Refused}.and("other nodes may announce the service, or may have drained it")
	case self.state.Code == CodeRefused && slices.ContainsFunc(out.Candidates, active): // in another site
		out.Verdict = Withdraw
		out.Reason = Reason{Code: CodeRefused, Evidence: d.in.Refused}.and("announced by " + names(out.Candidates, active))
	default:
		if better := d.preferredStartingNode(s, group, self); better != "" {
			out.Verdict = Undecided
			out.Reason = Reason{Code: CodeSettling, Evidence: better + " has higher priority and is still starting"}
		}
	}
}

// preferredStartingNode returns a higher-priority node that started together with Self and is still
// starting, or "". Waiting for it, up to the settle timeout, avoids a handover straight after a cold start.
func (d *decider) preferredStartingNode(s Service, group []Candidate, self Candidate) string {
	if !d.in.Views[self.Node].Fresh {
		return ""
	}
	for _, c := range group {
		if c.starting() && c.Place < self.Place {
			return c.Node
		}
	}
	if g := s.Colocation(); g != nil {
		return d.sites[g.Name].startingBefore(g, self.Site)
	}
	return ""
}

// starting reports that the node has just started, and still waits for its health checks, its sessions or its peers' states.
func (c Candidate) starting() bool {
	awaitsChecks := c.Fitness == Unknown
	awaitsSessions := c.Fitness == Stuck && c.state.Connecting
	awaitsPeers := c.Fitness == Trial && c.state.Settling
	return c.Alive && c.restarted && (awaitsChecks || awaitsSessions || awaitsPeers)
}

// decideHandover gives the verdict of an active node that lost the election. A healthy one announces
// until its successors have taken over, with no timeout.
func (d *decider) decideHandover(s Service, o overrides, group []Candidate, self Candidate, out *Decision) {
	depends := self.state.Depends
	failed := self.Fitness <= Out && !o.drainedEverywhere
	sharedFault := depends == DependsShared || (out.Everywhere && depends != DependsLocal)
	out.Counts = failed && sharedFault
	missing := pendingSuccessors(group, out.Candidates)
	switch {
	case o.drainedEverywhere && out.Draining && !self.state.Waited:
		out.Verdict = Hold
		out.Reason = self.Reason
	case o.drainedEverywhere:
		out.Verdict = Withdraw
		out.Reason = self.Reason
	case out.Everywhere:
		d.decideAllDown(s, group, self, out)
	case self.Fitness <= Out:
		d.decideAfterLocalFailure(s, self, missing, out)
	case missing != "":
		out.Verdict = Hold
		out.Reason = Reason{Code: CodeHandover, Evidence: "keeps its route until it is replaced by " + missing}.replacing(self.Reason)
	case out.Draining && !self.state.Waited:
		out.Verdict = Hold
		out.Reason = self.Reason
	default:
		out.Verdict = Withdraw
		out.Reason = self.Reason
	}
}

// pendingSuccessors lists the elected nodes that a handover still waits for, because their routes have not converged. It
// looks at this node's group, or at all groups if no node of this one can advertise. Stuck nodes count only if there are
// no others.
func pendingSuccessors(group, all []Candidate) string {
	chosen := func(c Candidate) bool { return c.Chosen }
	if slices.ContainsFunc(group, func(c Candidate) bool { return c.Chosen && c.Fitness > Stuck }) {
		all = group
	}
	converged := func(c Candidate) bool { return c.Chosen && c.state.Announcing && c.state.Converged }
	missing := names(all, func(c Candidate) bool { return c.Chosen && c.Fitness > Stuck && !converged(c) })
	if missing == "" && !slices.ContainsFunc(all, converged) {
		return cmp.Or(names(all, chosen), "another node")
	}
	return missing
}

// decideAfterLocalFailure gives the verdict of an active node that is Out while others can serve.
func (d *decider) decideAfterLocalFailure(s Service, self Candidate, missing string, out *Decision) {
	rateLimited := d.in.Budget >= 0 && self.state.Depends != DependsLocal
	switch {
	case out.Counts && d.in.Budget == 0:
		// Peers may be about to detect the same fault, which would leave no active node.
		out.Verdict = Hold
		out.Degraded = true
		out.Reason = Reason{Code: CodeBrake, Evidence: "a shared dependency failed, and max_withdrawals is reached"}.replacing(self.Reason)
	case (s.KeepDown || rateLimited) && missing != "":
		// The same fault may hit the successor a moment later, so the last active node must not withdraw yet.
		out.Verdict = Hold
		out.Degraded = true
		why := "unhealthy, but keeps its route until it is replaced by " + missing
		out.Reason = Reason{Code: CodeHandover, Evidence: why}.replacing(self.Reason)
	case s.KeepDown && !self.state.Waited:
		// It may also hit nodes that already announce: all would withdraw at once, each relying on the others.
		out.Verdict = Hold
		out.Degraded = true
		why := "unhealthy, but keeps its route for a moment (drain_time), in case the other nodes fail too"
		out.Reason = Reason{Code: CodeHandover, Evidence: why}.replacing(self.Reason)
	default:
		out.Verdict = Withdraw
		out.Reason = self.Reason
		d.countWithdrawal(out)
	}
}

func (d *decider) countWithdrawal(out *Decision) {
	if out.Counts {
		d.in.Budget--
	}
}

// decideAllDown gives the verdict for a service that no node can serve.
func (d *decider) decideAllDown(s Service, group []Candidate, self Candidate, out *Decision) {
	local := self.state.Depends == DependsLocal
	last := d.in.lastResort(&s, group)
	peerIsLast := last != "" && last != self.Node
	rateLimited := d.in.Budget >= 0 && !local // max_withdrawals applies
	relief := findRelief(self, last, out.Candidates)
	switch {
	case s.KeepDown && relief != "":
		out.Verdict = Withdraw
		out.Reason = self.Reason.and("no node can serve, and " + relief + " keeps announcing because its proxy runs")
	case s.KeepDown && last == self.Node:
		out.Verdict = Announce
		out.Degraded = true
		out.Reason = Reason{Code: CodeKeptDown, Evidence: "no node can serve, the last active node keeps announcing"}.replacing(self.Reason)
	case peerIsLast && s.KeepDown && self.state.Announcing && !announcesAsLastResort(group[candidateIndex(group, last)]):
		// Until their views converge, two nodes might each treat the other as the last active node.
		out.Verdict = Hold
		out.Degraded = true
		why := "no node can serve; announcing until " + last + " takes over and routing converges"
		out.Reason = Reason{Code: CodeKeptDown, Evidence: why}.replacing(self.Reason)
	case peerIsLast && (s.KeepDown || rateLimited):
		out.Verdict = Withdraw
		out.Reason = Reason{Code: CodeBetterNode, Evidence: "no node can serve, and " + last + " keeps announcing as the last active node"}
	case d.in.Budget == 0 && !local:
		out.Verdict = Announce
		out.Degraded = true
		why := "it fails on every node at once, and max_withdrawals is reached"
		out.Reason = Reason{Code: CodeBrake, Evidence: why}.replacing(self.Reason)
	default:
		out.Verdict = Withdraw
		out.Reason = self.Reason
		d.countWithdrawal(out)
	}
}

// findRelief returns the node whose route lets a node without a proxy withdraw, or "". No connection is left to wait for, so the route
// need not have converged. It is that of last, the last resort of the same election. If that is self, it may be another site's.
func findRelief(self Candidate, last string, all []Candidate) string {
	if !self.state.LacksProxy {
		return ""
	}
	for _, c := range all {
		isRelief := c.Node == last || (last == self.Node && c.Site != self.Site)
		if isRelief && c.Alive && c.state.OffersProxy && c.state.Keeps && c.state.Exported {
			return c.Node
		}
	}
	return ""
}

// announcesAsLastResort reports whether c has a converged route for a service that is down everywhere.
func announcesAsLastResort(c Candidate) bool { return c.state.Keeps && c.state.Converged }

// lastResort returns the node that announces a service that is down everywhere, or "". With all_down keep, a node whose proxy
// runs replaces one without a proxy: preferably one that announces already, and otherwise the first in the takeover order.
func (in Inputs) lastResort(s *Service, group []Candidate) string {
	node := in.defaultLastResort(s, group)
	if node == "" || !s.KeepDown || !group[candidateIndex(group, node)].state.LacksProxy {
		return node
	}
	withProxy := slices.DeleteFunc(slices.Clone(group), func(c Candidate) bool {
		return !c.Alive || !c.state.OffersProxy || c.drained || in.barredByQuorum(s, &c)
	})
	if len(withProxy) == 0 {
		return node
	}
	first := slices.MinFunc(withProxy, func(a, b Candidate) int { return cmp.Compare(a.Place, b.Place) })
	return cmp.Or(lastResortNode(withProxy, true), first.Node)
}

// defaultLastResort returns the last active node, or "". With all_down announce, the first node whose checks have failed
// starts to announce, if all others have reported that they cannot serve either.
func (in Inputs) defaultLastResort(s *Service, group []Candidate) string {
	if node := lastResortNode(group, s.KeepDown); node != "" || !s.Always {
		return node
	}
	unknown := func(c Candidate) bool { return c.Alive && c.Fitness == Unknown }
	if in.Certainty == Settling || in.Refused != "" || slices.ContainsFunc(group, unknown) {
		return ""
	}
	for i := range group {
		c := &group[i]
		failed := c.state.Code == CodeCheckDown || c.state.Code == CodePoolDown
		if c.Alive && failed && !c.drained && !in.barredByQuorum(s, c) {
			return c.Node
		}
	}
	return ""
}

// lastResortNode selects the node that announces a service that is down everywhere: preferably one
// with an exported route, then one that announces, then the last active before a restart. A node with
// a local fault qualifies only with all_down keep.
func lastResortNode(group []Candidate, kept bool) string {
	var holders []Candidate
	for _, c := range group {
		wasActive := c.state.Announcing || (kept && c.state.Resumes)
		qualifies := kept || c.state.Depends != DependsLocal
		if c.Alive && wasActive && qualifies {
			holders = append(holders, c)
		}
	}
	if len(holders) == 0 {
		return ""
	}
	return slices.MinFunc(holders, func(a, b Candidate) int {
		laterTerm := 0
		if !a.state.Announcing { // only matters if b is not announcing either
			laterTerm = cmp.Compare(b.state.Term, a.state.Term)
		}
		return cmp.Or(
			trueFirst(a.state.Exported, b.state.Exported),
			trueFirst(a.state.Keeps, b.state.Keeps),
			trueFirst(a.state.Announcing, b.state.Announcing),
			laterTerm,
			cmp.Compare(a.state.Rank, b.state.Rank),
			cmp.Compare(a.Place, b.Place),
		)
	}).Node
}
