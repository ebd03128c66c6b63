package route

import "rhid/services"

// This file lets a node give way whose route the routers keep losing.

const unsteadyRoute = "the routers keep losing its route"

// YieldsForUnsteadyRoute returns why this node gives way for a route that comes and goes, or the zero value; see evidence.RouteKeepsFailing.
func (s *Controller) YieldsForUnsteadyRoute() services.Reason {
	isSoleActive := s.isActive() && s.view.Model.Conf.AnnouncersN() == 1 && s.plan.Shift == nil && !s.plan.Degraded
	s.routeUnsteadySince = s.evidence.RouteKeepsFailing(isSoleActive)
	if s.routeUnsteadySince.IsZero() {
		return services.Reason{}
	}
	return services.Reason{Code: services.CodeDegraded, Evidence: unsteadyRoute}
}
