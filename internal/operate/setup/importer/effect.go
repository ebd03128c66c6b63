package importer

import "slices"

// findIneffectiveChecks records a TODO for a service that would stay on a node whose application has failed.
// The original may have moved it by means that its files do not show, such as a script that ends keepalived.
func (s *service) findIneffectiveChecks() {
	first := s.instances[0]
	isNamed := func(c *check) bool { return !c.isImplicit }
	testsApplication := func(c *check) bool { return isNamed(c) && c.fields.get("type") != "interface" }
	switch {
	case len(first.weighted) == 0:
		if !slices.ContainsFunc(first.checks, isNamed) {
			first.at.todof("no check of service %s can change the active node, because none tests the application; add one to its check", s.name)
		}
	case !s.movesWithout(first.weighted...) && !slices.ContainsFunc(first.checks, testsApplication):
		first.at.todof("no check of service %s can change the active node, because %s; move the application's check "+
			"from penalties to check, and make sure that it exits with status 1 on a failure", s.name, s.whyWeightsFail())
	default:
		s.findIneffectiveScripts()
	}
}

// findIneffectiveScripts records a TODO for each script whose weight is too small to move the service, although other
// checks can. Small weights that together move the service are taken to be intended.
func (s *service) findIneffectiveScripts() {
	small := slices.DeleteFunc(slices.Clone(s.instances[0].weighted), func(c *check) bool { return s.movesWithout(c) })
	if s.movesWithout(small...) {
		return
	}
	for _, c := range small {
		if c.mayStopKeepalived {
			c.at.todof("its failure does not move service %s, because %s; if the script stops keepalived, "+
				"make it exit with status 1 instead, and move it from penalties to check", s.name, s.whyWeightsFail())
		}
	}
}

// movesWithout reports whether the second node takes over when these weighted checks fail on the first.
// On a tie the active node stays.
func (s *service) movesWithout(failed ...*check) bool {
	if len(s.order) == 1 || s.neverPreempts() {
		return false
	}
	priority := s.priorityOf(0)
	for _, c := range failed {
		priority -= c.weight
	}
	return max(1, priority) < min(s.priorityOf(1), highestWithWeights)
}

func (s *service) neverPreempts() bool { return s.instances[0].failback.get("mode") == "never" }

func (s *service) whyWeightsFail() string {
	switch {
	case len(s.order) == 1:
		return "it has only one node"
	case s.neverPreempts():
		return "nopreempt keeps it on a node with a lower priority"
	default:
		return "the weight is too small to bring the first node's priority below the second's"
	}
}
