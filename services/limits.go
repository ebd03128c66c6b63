package services

import "slices"

// These limits depend on the other nodes. The failover engine applies them to its own fitness, and a plan
// applies the same rules to every node again, because a simulated failure changes their outcome.

// IsMajority reports whether alive out of nodes is a quorum.
func IsMajority(alive, nodes int) bool { return 2*alive > nodes }

// NoQuorumReason is why a standby in a minority is Stuck.
func NoQuorumReason() Reason {
	return Reason{Code: CodeNoQuorum, Evidence: "no majority of nodes is reachable; a takeover requires quorum"}
}

// Unimpaired reports that an active node knows of no fault of its own. Only then is a standby that cannot reach it cut off.
func (s *State) Unimpaired() bool { return s.Fitness == Ready || s.Code == CodeStopping }

// LacksQuorum reports that partition: quorum applies and the live nodes are no majority.
func (in Inputs) LacksQuorum() bool { return in.Quorum && !IsMajority(in.liveNodes(), len(in.Nodes)) }

func (in Inputs) liveNodes() (alive int) {
	for _, n := range in.Nodes {
		if in.Views[n.Name].Alive {
			alive++
		}
	}
	return alive
}

// barredByQuorum reports that a candidate may not start to announce. A service's only node needs no quorum.
func (in Inputs) barredByQuorum(s *Service, c *Candidate) bool {
	return !c.state.Announcing && len(s.Order) > 1 && in.LacksQuorum()
}

// demoteMinorityStandbys keeps the standbys of a minority from displacing a node that announces.
func (in Inputs) demoteMinorityStandbys() {
	if !in.LacksQuorum() {
		return
	}
	for _, view := range in.Views {
		for name, state := range view.Services {
			if !state.Announcing {
				state.Limit(Stuck, NoQuorumReason())
				view.Services[name] = state
			}
		}
	}
}

// decideWithinQuorum decides without the candidates that are barred, and names the services that lose an announcer by that.
func (in Inputs) decideWithinQuorum() (decisions []Decision, denied map[string]bool) {
	decisions = Decide(in).Decisions
	denied = map[string]bool{}
	for i := range decisions {
		s := &in.Services[i]
		decisions[i].Candidates = slices.DeleteFunc(decisions[i].Candidates, func(c Candidate) bool {
			barred := in.barredByQuorum(s, &c)
			if barred && c.Chosen {
				denied[s.Name] = true
			}
			return barred
		})
	}
	return decisions, denied
}

// endCutOffs restores the nodes that were cut off from an active node that has now failed.
func (in Inputs) endCutOffs() {
	for i := range in.Services {
		name := in.Services[i].Name
		if in.hasUnimpairedActive(name) {
			continue
		}
		for _, view := range in.Views {
			state := view.Services[name]
			if state.Code != CodeCutOff {
				continue
			}
			state.Fitness = Ready
			state.Reason = Reason{Code: CodeHealthy, Evidence: "no longer cut off"}
			if state.Soon { // the cut-off was hiding a hold-down
				state.Fitness = Trial
				state.Code = CodeFailback
			}
			view.Services[name] = state
		}
	}
}

func (in Inputs) hasUnimpairedActive(service string) bool {
	for _, view := range in.Views {
		state := view.Services[service]
		if view.Alive && state.Announcing && state.Unimpaired() {
			return true
		}
	}
	return false
}

// keepsBackupRoute reports that a candidate announces for the clients that are cut off with it.
func (c Candidate) keepsBackupRoute() bool {
	return !c.Chosen && c.Holds && c.Usable() && c.state.Code == CodeCutOff
}
