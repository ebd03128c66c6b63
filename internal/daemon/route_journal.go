package daemon

import (
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"time"

	"rhid/announce"
	"rhid/internal/api/report"
	"rhid/internal/config/model"
)

// routeJournal records when routes are read back as announced, withdrawn, refused or repaired.
// The VIPs of a service that change together are one event.
type routeJournal struct {
	journal     *events
	onWithdrawn func(service string, at time.Time)
	services    map[string]*serviceRoutes // includes removed services until their routes are gone
	owners      map[netip.Prefix]string
}

// serviceRoutes are the VIPs of one service and what the journal says about them.
type serviceRoutes struct {
	vips      map[netip.Prefix]announce.VIPStatus
	announced map[string]bool      // by backend
	refused   map[string]bool      // by router
	lost      map[string]time.Time // the last removal by another program, by backend
	back      map[string]time.Time // the last repair, by backend
}

func newRouteJournal(journal *events, onWithdrawn func(string, time.Time)) routeJournal {
	return routeJournal{journal, onWithdrawn, map[string]*serviceRoutes{}, map[netip.Prefix]string{}}
}

func (j *routeJournal) update(changed map[netip.Prefix]announce.VIPStatus, now time.Time) {
	touched := map[string]bool{}
	for vip, status := range changed {
		if old := j.owners[vip]; old != "" && old != status.Service {
			delete(j.services[old].vips, vip)
			touched[old] = true
		}
		if status.Service == "" { // the announcer has forgotten it
			delete(j.owners, vip)
			continue
		}
		if j.services[status.Service] == nil {
			j.services[status.Service] = &serviceRoutes{
				vips: map[netip.Prefix]announce.VIPStatus{}, announced: map[string]bool{}, refused: map[string]bool{},
				lost: map[string]time.Time{}, back: map[string]time.Time{},
			}
		}
		j.owners[vip], j.services[status.Service].vips[vip], touched[status.Service] = status.Service, status, true
	}
	for _, name := range slices.Sorted(maps.Keys(touched)) {
		j.record(name, j.services[name], now)
		if len(j.services[name].vips) == 0 {
			delete(j.services, name)
		}
	}
}

func (j *routeJournal) record(service string, of *serviceRoutes, now time.Time) {
	vips := slices.SortedFunc(maps.Values(of.vips), func(a, b announce.VIPStatus) int { return a.Prefix.Compare(b.Prefix) })
	for _, target := range [...]string{model.ViaBGP, model.ViaKernel} {
		switch out, gone := report.Reached(vips, target); {
		case out && !of.announced[target]:
			of.announced[target] = true
			j.journal.add(report.RoutesChanged(service, target, "announced", vips, now))
		case gone && of.announced[target]:
			delete(of.announced, target)
			j.onWithdrawn(service, now)
			j.journal.add(report.RoutesChanged(service, target, "withdrawn", vips, now))
		}
	}
	refused := report.At(vips, announce.Refused)
	for _, router := range slices.Sorted(maps.Keys(refused)) {
		if !of.refused[router] {
			of.refused[router] = true
			j.journal.record(slog.LevelError, report.RouteRefused(service, router, refused[router], now))
		}
	}
	taken := report.At(vips, announce.Present)
	for router := range of.refused {
		if refused[router] == nil && taken[router] != nil {
			delete(of.refused, router)
			j.journal.add(report.RouteAccepted(service, router, taken[router], now))
		}
	}
	for _, target := range [...]string{announce.AddressTarget, model.ViaKernel} {
		r := report.RepairsOf(vips, target)
		if r.Lost.After(of.lost[target]) {
			of.lost[target] = r.Lost
			j.journal.record(slog.LevelWarn, report.RouteRemoved(service, target, r, now))
		}
		if r.Back.After(of.back[target]) && !r.Back.Before(r.Lost) {
			of.back[target] = r.Back
			j.journal.add(report.RouteRestored(service, target, r))
		}
	}
}
