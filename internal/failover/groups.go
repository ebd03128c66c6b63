package failover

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
