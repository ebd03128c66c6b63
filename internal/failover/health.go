package failover

import "rhid/checks"

func (e *Engine) applyCheckEvents(events []checks.Event) {
	for _, event := range events {
		for _, name := range e.checks.Apply(event) {
			e.dirty[name] = true
		}
	}
	e.updateLinks()
	for name := range e.dirty {
		if s := e.services[name]; s.isLocal() {
			s.updateHealth()
		}
	}
}

// updateLinks evaluates the tracked links and the overload check. Their recovery starts a hold-down, like any other.
func (e *Engine) updateLinks() {
	e.checks.UpdateLinks(func(name string, holdDown bool) {
		if e.dirty[name] = true; holdDown {
			e.services[name].tracker.Distrust(e.node.Now)
		}
	})
	if !e.checks.UpdateOverload() {
		return
	}
	for _, s := range e.local {
		if e.markDirty(s); e.checks.Overload().State != checks.Down && !s.Act.Announcing() {
			s.tracker.Distrust(e.node.Now)
		}
	}
}

func (s *service) updateHealth() {
	result := s.health.Update()
	if result.GroupRecovered {
		s.tracker.Distrust(s.view.Node.Now)
	}
	s.tracker.Observe(result.Health, result.Reason, s.view.Node.Now)
}
