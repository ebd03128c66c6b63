package model

import (
	"context"
	"slices"

	"rhid/announce/kernel/readback"
)

// This file chooses the routing daemons for read-back if kernel.readback.from is not written. They are searched for once, when
// rhid starts, because read-back cannot change at run time.

// WithDiscoveredDaemons returns the model with read-back from the host's routing daemons, as far as rhid can use them.
func (m *Model) WithDiscoveredDaemons(ctx context.Context) (*Model, error) {
	if !m.discoversDaemons() {
		return m, nil
	}
	extra := m.extra
	extra.RoutingDaemons = m.Kernel.Readback.Discover(ctx, m.Kernel.Routed)
	if slices.ContainsFunc(m.Services, func(s *Service) bool { return s.Conf.HidesRouteFromFRR() }) {
		extra.RoutingDaemons.Usable = slices.DeleteFunc(extra.RoutingDaemons.Usable, func(name string) bool { return name == readback.FRR })
	}
	if len(extra.RoutingDaemons.Present) == 0 {
		return m, nil
	}
	return New(m.Config, m.Self.Name, extra)
}

func (m *Model) discoversDaemons() bool { return m.ViaKernel() && m.Config.Kernel.Readback.From == nil }

// readbackSources returns the routing daemons that the file names, or else those that were discovered.
func (m *Model) readbackSources() []string {
	if named := m.Config.Kernel.Readback.From; named != nil {
		return named
	}
	return m.extra.RoutingDaemons.Usable
}

// Unread returns the routing daemons that read-back lacks only because they have started later than rhid.
func (m *Model) Unread() []string {
	settings := &m.Kernel.Readback
	if !m.discoversDaemons() || len(settings.From) > 0 {
		return nil
	}
	return slices.DeleteFunc(settings.DetectDaemons(), func(daemon string) bool {
		return slices.Contains(m.extra.RoutingDaemons.Present, daemon) || !settings.MayQuery(daemon)
	})
}
