package recording

import (
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/internal/config/model"
	"rhid/internal/monitoring/report"
)

// RouteRecorder records when routes are read back as announced, withdrawn, refused or repaired.
// The VIPs of a service that change together are one event.
type RouteRecorder struct {
	emit        Emitter
	onWithdrawn func(service string, at time.Time)
	services    map[string]*serviceRoutes // includes removed services until their routes are gone
	owners      map[netip.Prefix]string
}

// serviceRoutes are the VIPs of one service and their last journalled state.
type serviceRoutes struct {
	vips      []announce.VIPStatus // sorted
	announced []string             // the backends that announce the service
	refused   map[string]bool      // by router
	lost      map[string]time.Time // the last removal by another program, by backend
	back      map[string]time.Time // the last repair, by backend
}

// set stores a VIP's status, or removes it if that is nil.
func (s *serviceRoutes) set(vip netip.Prefix, status *announce.VIPStatus) {
	i, found := slices.BinarySearchFunc(s.vips, vip, func(v announce.VIPStatus, p netip.Prefix) int { return v.Prefix.Compare(p) })
	if found {
		s.vips = slices.Delete(s.vips, i, i+1)
	}
	if status != nil {
		s.vips = slices.Insert(s.vips, i, *status)
	}
}

// setEntry sets a key of *m, and makes the map on first use, because most services never need their maps.
func setEntry[V any](m *map[string]V, key string, value V) {
	if *m == nil {
		*m = map[string]V{}
	}
	(*m)[key] = value
}

// NewRouteRecorder returns a recorder that also calls onWithdrawn when the routes of a service are gone.
func NewRouteRecorder(emit Emitter, onWithdrawn func(string, time.Time)) RouteRecorder {
	return RouteRecorder{
		emit:        emit,
		onWithdrawn: onWithdrawn,
		services:    map[string]*serviceRoutes{},
		owners:      map[netip.Prefix]string{},
	}
}

// Update takes the VIPs whose read-back has changed.
func (j *RouteRecorder) Update(changed map[netip.Prefix]announce.VIPStatus, now time.Time) {
	touched := map[string]bool{}
	for vip, status := range changed {
		if old := j.owners[vip]; old != "" && old != status.Service {
			j.services[old].set(vip, nil)
			touched[old] = true
		}
		if status.Service == "" { // the announcer has forgotten the VIP
			delete(j.owners, vip)
			continue
		}
		if j.services[status.Service] == nil {
			j.services[status.Service] = new(serviceRoutes)
		}
		j.owners[vip] = status.Service
		touched[status.Service] = true
		j.services[status.Service].set(vip, &status)
	}
	for _, name := range slices.Sorted(maps.Keys(touched)) {
		j.record(name, j.services[name], now)
		if len(j.services[name].vips) == 0 {
			delete(j.services, name)
		}
	}
}

// record journals what has changed about the routes of a service.
func (j *RouteRecorder) record(service string, routes *serviceRoutes, now time.Time) {
	j.recordAnnouncements(service, routes, now)
	j.recordRefusals(service, routes, now)
	j.recordRepairs(service, routes, now)
}

// recordAnnouncements journals the backends that have begun or ceased to announce the service.
func (j *RouteRecorder) recordAnnouncements(service string, routes *serviceRoutes, now time.Time) {
	for _, target := range [...]string{model.ViaBGP, model.ViaKernel} {
		announced, withdrawn := report.Reached(routes.vips, target)
		wasAnnounced := slices.Contains(routes.announced, target)
		switch {
		case announced && !wasAnnounced:
			routes.announced = append(routes.announced, target)
			j.emit(slog.LevelInfo, report.RoutesChanged(service, target, "announced", routes.vips, now))
		case withdrawn && wasAnnounced:
			routes.announced = slices.DeleteFunc(routes.announced, func(each string) bool { return each == target })
			j.onWithdrawn(service, now)
			j.emit(slog.LevelInfo, report.RoutesChanged(service, target, "withdrawn", routes.vips, now))
		}
	}
}

// recordRefusals journals the routers that have refused a route, and those that have accepted it after a refusal.
func (j *RouteRecorder) recordRefusals(service string, routes *serviceRoutes, now time.Time) {
	refused := report.At(routes.vips, announce.Refused)
	for _, router := range slices.Sorted(maps.Keys(refused)) {
		if !routes.refused[router] {
			setEntry(&routes.refused, router, true)
			j.emit(slog.LevelError, report.RouteRefused(service, router, refused[router], now))
		}
	}
	accepted := report.At(routes.vips, announce.Present)
	for router := range routes.refused {
		if refused[router] == nil && accepted[router] != nil {
			delete(routes.refused, router)
			j.emit(slog.LevelInfo, report.RouteAccepted(service, router, accepted[router], now))
		}
	}
}

// recordRepairs journals the addresses and routes that another program has removed, and their repair.
func (j *RouteRecorder) recordRepairs(service string, routes *serviceRoutes, now time.Time) {
	for _, target := range [...]string{announce.AddressTarget, model.ViaKernel} {
		r := report.RepairsOf(routes.vips, target)
		if r.Lost.After(routes.lost[target]) {
			setEntry(&routes.lost, target, r.Lost)
			j.emit(slog.LevelWarn, report.RouteRemoved(service, target, r, now))
		}
		if r.Back.After(routes.back[target]) && !r.Back.Before(r.Lost) {
			setEntry(&routes.back, target, r.Back)
			j.emit(slog.LevelInfo, report.RouteRestored(service, target, r))
		}
	}
}
