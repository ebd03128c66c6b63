package importer

import (
	"cmp"
	"slices"
	"strconv"
)

// rank derives the order: by priority as VRRP elects, or as a router selects a route.
func (c *cluster) rank(s *service) {
	slices.SortStableFunc(s.instances, func(a, b *instance) int {
		if c.format != Keepalived {
			return a.up.compare(b.up)
		}
		return cmp.Or(cmp.Compare(b.priority, a.priority), compareMaster(a, b), b.host.address.Compare(a.host.address))
	})
	for _, in := range s.instances {
		s.order = append(s.order, in.host)
	}
	if slices.Contains(s.order, c.hosts[0]) {
		s.order = append(s.order, slices.DeleteFunc(slices.Clone(c.hosts), func(h *host) bool { return h.source != nil })...)
	}
	if c.format == Keepalived {
		s.rankByPriority()
	} else {
		s.rankByRoute()
	}
}

// compareMaster sorts an instance with the state MASTER first.
func compareMaster(a, b *instance) int {
	switch {
	case a.master == b.master:
		return 0
	case a.master:
		return -1
	default:
		return 1
	}
}

func (s *service) hasWeights() bool {
	return slices.ContainsFunc(s.instances, func(in *instance) bool { return len(in.weighted) > 0 })
}

// mayPreempt reports whether an instance can ever have a higher priority than another.
func (s *service) mayPreempt(in *instance) bool {
	return s.hasWeights() || in.priority > s.instances[len(s.instances)-1].priority
}

// highestWithWeights is the highest priority that an instance can have after its weights are applied.
const highestWithWeights = 254

// rankByPriority sets the service's preferences if a fixed order cannot express keepalived's election: weights can
// change the order, or two nodes have the same priority, in which case the active node stays.
func (s *service) rankByPriority() {
	first := s.instances[0]
	if len(s.instances) == 1 {
		first.at.actionf("is in only one of the files, so the order may be incomplete or wrong; give the files of all nodes")
	}
	levels := slices.CompactFunc(slices.Clone(s.instances), func(a, b *instance) bool { return a.priority == b.priority })
	if len(levels) == len(s.instances) && !s.hasWeights() {
		return
	}
	tiesWithOwner := len(s.instances) > 1 && s.instances[1].priority >= highestWithWeights
	if first.priority == ownerPriority && len(first.weighted) == 0 && tiesWithOwner {
		first.at.todof("255 counts as 254 in rhid; lower the preference of the other nodes")
	}
	s.setPreferences(s.priorityOf)
}

// priorityOf returns the priority of a node in the order, with all its checks passing.
func (s *service) priorityOf(rank int) int {
	if rank >= len(s.instances) { // a node without a file
		return max(1, s.instances[len(s.instances)-1].priority-1)
	}
	return s.instances[rank].priority
}

func (s *service) setPreferences(of func(rank int) int) {
	for rank, h := range s.order {
		s.preferences.set(scalar(h.name), strconv.Itoa(of(rank)))
	}
}

// rankByRoute gives each node a worse MED than the one before, or all the same. If only some share the
// traffic, preferences keep the others from announcing.
func (s *service) rankByRoute() {
	const usualStep = 100 // between the MEDs of two ranks
	const best = 200      // the preference of the first nodes
	first := s.instances[0]
	levels := slices.CompactFunc(slices.Clone(s.instances), func(a, b *instance) bool { return a.up.compare(b.up) == 0 })
	step := 0
	switch {
	case len(levels) == 1: // all nodes share the traffic
	case len(levels) < len(s.instances):
		s.setPreferences(func(rank int) int {
			in := s.instances[min(rank, len(s.instances)-1)]
			return best - slices.IndexFunc(levels, func(level *instance) bool { return level.up.compare(in.up) == 0 })
		})
	case s.instances[1].up.med > max(first.up.med, 0):
		step = s.instances[1].up.med - max(first.up.med, 0)
	default:
		step = usualStep
	}
	if first.up.med >= 0 {
		s.metric.set("base", strconv.Itoa(first.up.med))
	}
	s.metric.set("step", strconv.Itoa(step))
	if first.up.prepends > 0 {
		first.at.todof("rhid does not lengthen the first node's AS path; if that ranks it behind hosts outside these files, import them too")
	}
	for _, in := range s.instances {
		outranks := func(o *instance) bool { return o != in && in.down.compare(o.up) <= 0 }
		if in.down != nil && slices.ContainsFunc(s.instances, outranks) {
			in.at.todof("keeps its clients when its check fails, as its route is still preferred; check that rhid may move them")
		}
	}
}
