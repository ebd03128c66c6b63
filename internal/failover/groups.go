package failover

import (
	"maps"
	"slices"

	"rhid/checks"
	"rhid/internal/config/model"
	"rhid/internal/failover/status"
	"rhid/services"
)

// markColocatedMembers extends the marked services to whole colocated groups, which are elected together.
func (e *Engine) markColocatedMembers() {
	if len(e.node.Config().Groups) == 0 {
		return
	}
	groups := map[string]bool{}
	for name := range e.dirty {
		groups[e.node.Model.ColocatedGroup(name)] = true
	}
	for group := range groups {
		for _, member := range e.node.Model.GroupMembers(group) {
			e.dirty[member] = true
		}
	}
}

// isUnproven reports that this node failed to advertise a colocated service, and has not succeeded since.
func (e *Engine) isUnproven(s *service, overdue bool) bool {
	return s.Plan.Placement != nil && (overdue || s.State.Unproven && !e.routeAccepted(s))
}

// replaceGroupChecks rebuilds the compositions of the service's groups for its current model.
func (s *service) replaceGroupChecks() {
	old := s.groupChecks
	s.groupChecks = nil
	for _, check := range s.Model.GroupChecks {
		composition := checks.NewComposition(check.Term, checks.Pool{})
		if previous := old[check.Conf.Name]; previous != nil {
			composition.Inherit(previous)
		}
		if s.groupChecks == nil {
			s.groupChecks = map[string]*checks.Composition{}
		}
		s.groupChecks[check.Conf.Name] = composition
	}
}

// groupHealth is the most that the checks of a service's groups allow.
type groupHealth struct {
	health services.Health
	reason services.Reason
	blame  checks.Dependency
}

// updateGroupChecks evaluates the checks of a service's groups. Their recovery starts a hold-down, like any other.
func (e *Engine) updateGroupChecks(s *service) groupHealth {
	worst, old := groupHealth{health: services.HealthUp}, s.GroupFaults
	s.GroupFaults = nil
	for _, check := range s.Model.GroupChecks {
		name := check.Conf.Name
		current := e.judgeGroupCheck(check, s.groupChecks[name], e.checkState)
		if current.health == services.HealthUp {
			continue
		}
		fault := status.GroupFault{Group: name, Detail: current.reason.Evidence, Since: e.node.Now}
		if i := slices.IndexFunc(old, func(f status.GroupFault) bool { return f.Group == name }); i >= 0 {
			fault.Since = old[i].Since
		}
		s.GroupFaults = append(s.GroupFaults, fault)
		if current.health < worst.health {
			worst = current
		}
	}
	if old != nil && s.GroupFaults == nil {
		s.tracker.Distrust(e.node.Now)
	}
	return worst
}

// judgeGroupCheck counts a check without a result as up, so that a passive one needs no traffic first.
func (e *Engine) judgeGroupCheck(check model.GroupCheck, c *checks.Composition, stateOf func(id string) checks.Member) groupHealth {
	outcome := c.Judge(func(name string, _ int) checks.Member { return stateOf(check.IDs[name]) }, e.node.Now)
	health, detail := services.HealthLimited, outcome.Detail
	switch slow := degradedCheck(check, stateOf); {
	case outcome.State == checks.Down && !outcome.Maintenance && check.Conf.Effect == model.EffectDown:
		health = services.HealthDown
	case outcome.State == checks.Down:
	case slow != "":
		detail = slow
	default:
		return groupHealth{health: services.HealthUp}
	}
	reason := services.Reason{Code: services.CodeGroupCheck, Evidence: "group " + check.Conf.Name + ": " + detail}
	return groupHealth{health, reason, outcome.Blame}
}

// degradedCheck describes a degraded check of a group, or returns "". A composition would not count a passive one.
func degradedCheck(check model.GroupCheck, stateOf func(id string) checks.Member) string {
	for _, id := range slices.Sorted(maps.Values(check.IDs)) {
		if state := stateOf(id); state.Degraded && state.State != checks.Down {
			return "check " + id + " is degraded: " + state.Why
		}
	}
	return ""
}
