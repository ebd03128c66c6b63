package config

import (
	"time"

	"rhid/internal/config/strict"
	"rhid/services"
)

// minRamp is the shortest fail-back ramp. It gives the routers a second for each step.
const minRamp = 10 * time.Second

// ShiftObstacle explains why the service's traffic cannot be divided by percent, or returns "".
func (s *Service) ShiftObstacle() string {
	switch {
	case s.HasVia(ViaKernel) && !s.DNSOnly():
		return "it needs via: [bgp], because kernel routes (OSPF) carry no weights"
	case s.AnnouncersN() != 1 || s.Scope == "site":
		return "it needs announcers: 1 and scope: cluster; use link_bandwidth to weight several active nodes"
	default:
		return ""
	}
}

func (v *validator) ramp(at strict.Path, s *Service) {
	ramp := s.Failback.Ramp
	if ramp == 0 {
		return
	}
	switch {
	case ramp < minRamp:
		v.fail(at, "%s is too short for the routers to follow; use at least %s, or 0 for no ramp", ramp, minRamp)
	case s.Failback.Mode == services.FailbackNever:
		v.fail(at, "has no effect with mode: never; remove one of them")
	case s.ShiftObstacle() != "":
		v.fail(at, "%s", s.ShiftObstacle())
	}
}
